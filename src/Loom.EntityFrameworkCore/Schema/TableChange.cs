using Loom.Core.Shapes;
using Loom.EntityFrameworkCore.Tables;

namespace Loom.EntityFrameworkCore.Schema;

/// <summary>Compares a table of a model with its stored shape, and finds each way in which it would misread or lose rows.</summary>
internal sealed class TableChange(Table table, MapShape own, MapShape stored)
{
    /// <summary>The annotation of an entity type with the names of the columns that it has given up.</summary>
    public const string RemovedColumns = "Loom:RemovedColumns";

    private readonly ValueShape rows = stored.Versions[TableShapes.Version];
    private readonly Dictionary<string, MemberShape> known = MembersOf(stored).ToDictionary(one => one.Name);

    /// <summary>The columns whose value in rows from before the column would change.</summary>
    public IEnumerable<TableColumn> ChangedDefaults =>
        from member in MembersOf(own)
        where
            known.GetValueOrDefault(member.Name) is { MayBeMissing: true } before
            && DefaultValues.Differ(before, member)
        select table[member.Name];

    /// <summary>The first column that the stored table lacks, or null.</summary>
    public TableColumn? Added => Array.Find(table.Columns, column => !known.ContainsKey(column.Name));

    private IEnumerable<string> Removed =>
        table.Source.EntityTypeMappings.SelectMany(one =>
            one.TypeBase.FindAnnotation(RemovedColumns)?.Value is string names ? names.Split('\n') : []
        );

    /// <summary>Returns the reasons why the model must not use the table, each with what to do.</summary>
    /// <param name="newTables">The tables of the model that are not stored yet.</param>
    /// <param name="grown">Those, and the tables that gain a column.</param>
    /// <param name="hasRows">Whether this table has rows.</param>
    public IEnumerable<string> Refusals(Table[] newTables, Table[] grown, bool hasRows)
    {
        string keyForm = stored.Key.Types[0].Forms[0];
        if (
            !stored.Table!.Key.SequenceEqual(own.Table!.Key)
            || !stored.Key.Types[0].Forms.Contains(own.Key.Types[0].Forms[0])
        )
        {
            return
            [
                $"The rows of {table} are stored under the key ({string.Join(", ", stored.Table.Key)}), of the types ({keyForm}). Keep that key, with HasColumnName if you have renamed it, or give the entity another table with ToTable, and copy the rows.",
            ];
        }

        Table[] neighbors = Array.FindAll(grown, one => hasRows && (Continues(one, table) || Continues(table, one)));
        return
        [
            .. OfNames(neighbors),
            .. OfSplits([.. neighbors.Intersect(newTables)]),
            .. OfNewColumns(hasRows),
            .. OfTypes(),
            .. OfDocuments(),
        ];
    }

    /// <summary>Returns whether a table has further columns of another's rows: for a subclass, an owned type, or a split entity.</summary>
    private static bool Continues(Table next, Table first) =>
        next.Parents.Any(key => key.Parent == first && key.Columns.SequenceEqual(next.Key.Columns));

    private static MemberShape[] MembersOf(MapShape shape) => shape.Versions[TableShapes.Version].Types[0].Members!;

    private static bool Reads(string form, string[] storedForms) =>
        storedForms.Contains(form) || Array.TrueForAll(storedForms, one => ShapeForms.Holds(form, one));

    private static string ColumnOf(string path) => path.Split('.', '[', '=')[0];

    private IEnumerable<string> OfNames(Table[] extensions)
    {
        foreach (string lost in known.Keys.Except(TableShapes.NamesOf(table.Columns)).Except(Removed))
        {
            string declare = $"If {lost} is no longer needed, say so with HasRemovedColumns(\"{lost}\") on the entity.";
            if (Added is { } added)
            {
                yield return $"{table} loses the column {lost} and gains {added.Name}. If that is a rename, keep the stored name with HasColumnName(\"{lost}\"). {declare}";
            }
            else if (extensions is [var next, ..])
            {
                yield return $"{table} loses the column {lost}, and the table {next} gains columns for the same rows. Loom moves no values between tables, so keep the mapping. {declare}";
            }
        }
    }

    private IEnumerable<string> OfSplits(Table[] extensions) =>
        from next in extensions
        where next.Source.EntityTypeMappings.Any(one => one.IsSplitEntityTypePrincipal == false)
        select $"The stored rows of {table} have no part in the new table {next}, so no query would find them. Remove SplitToTable, or make that part an optional entity of its own.";

    private IEnumerable<string> OfNewColumns(bool hasRows)
    {
        foreach (TableColumn column in table.Columns.Where(one => !known.ContainsKey(one.Name) && !one.IsNullable))
        {
            if (column.Default.Kind is DefaultKind.Time or DefaultKind.NewGuid or DefaultKind.Counter)
            {
                yield return $"The new column {column} has a generated value, which the stored rows lack. Make it nullable, and fill it with ExecuteUpdateInStepsAsync.";
            }
            else if (hasRows && column is { HierarchyOfDiscriminator: not null, Default.Constant: null })
            {
                yield return $"The stored rows lack the new discriminator {column}. Give it the value of their class with Property(\"{column.Name}\").HasDefaultValue(...).";
            }
        }
    }

    private IEnumerable<string> OfTypes()
    {
        foreach (TableColumn column in table.Columns.Where(one => known.ContainsKey(one.Name)))
        {
            string form = TableShapes.FormOf(column).TrimEnd('?');
            string[] forms = Array.ConvertAll(rows.Types[known[column.Name].Type!.Value].Forms, one =>
                one.TrimEnd('?')
            );
            if (!Reads(form, forms) || (column.IsJson && !forms.Contains(form)))
            {
                yield return $"The column {column} is stored as {forms[^1]}, and the model has {form}. Add a column with another name, and fill it with ExecuteUpdateInStepsAsync. If the stored type can hold each value, you can keep it with HasConversion instead.";
            }
        }
    }

    private IEnumerable<string> OfDocuments()
    {
        Dictionary<string, string> before = stored.Table!.Paths ?? [];
        Dictionary<string, string> now = own.Table!.Paths!;
        ILookup<string, string> added = now.Keys.Except(before.Keys).ToLookup(ColumnOf);
        foreach ((string path, string form) in before.ExceptBy(Removed, one => one.Key))
        {
            if (now.TryGetValue(path, out string? next) && !Reads(next, [form]))
            {
                yield return path == TableShapes.Strategy
                    ? $"The hierarchy in {table} is stored as {form}, and the model has {next}. Loom moves no rows between tables, so keep the strategy."
                    : $"{table}.{path} is stored as {form}, and the model has {next}. Keep the stored type, and add a property with another name.";
            }
            else if (next is null && added[ColumnOf(path)].FirstOrDefault() is { } other)
            {
                (string keep, string first) =
                    form == TableShapes.Subclass
                        ? ("HasDiscriminator().HasValue", "delete its rows with the present release, and ")
                        : ("HasJsonPropertyName", "");
                yield return $"{table} loses {path} and gains {other}. If that is a rename, keep the stored name with {keep}. If {path} is no longer needed, {first}say so with HasRemovedColumns(\"{path}\") on the entity.";
            }
        }
    }
}
