using Loom.Core.Shapes;
using Loom.EntityFrameworkCore.Tables;
using Loom.EntityFrameworkCore.Writes;

namespace Loom.EntityFrameworkCore.Schema;

/// <summary>Compares a table of a model with its stored shape, and finds each way in which it would misread or lose rows.</summary>
internal sealed class TableChange(Table table, string context, MapShape stored)
{
    private readonly MapShape own = TableShapes.Describe(table, context);
    private readonly ValueShape rows = stored.Versions[TableShapes.Version];
    private readonly Dictionary<string, MemberShape> known = MembersOf(stored).ToDictionary(one => one.Name);

    public Table Table => table;

    /// <summary>The rules of the model against which the stored rows have not been checked.</summary>
    public IEnumerable<RowRule> NewRules =>
        RowRule
            .AllOf(table)
            .Concat(LostSubclasses)
            .ExceptBy(stored.Table!.Checked ?? [], rule => rule.Name)
            .Concat(ChangedDefaults.Except(FormerDefaults).Select(RowRule.IsStored));

    /// <summary>The columns that get another default, and can hold the former one. A required column cannot hold a null.</summary>
    public IEnumerable<TableColumn> FormerDefaults =>
        ChangedDefaults.Where(column => column.IsNullable || known[column.Name].Default != "null");

    /// <summary>The rules that no row is of a class which the model has removed.</summary>
    /// <remarks>
    /// A model that only lacks a later class may be a rollback, which must start. Its reads of such a row fail in EF Core.
    /// </remarks>
    public IEnumerable<RowRule> LostSubclasses =>
        from path in stored.Table!.Paths ?? []
        where path.Value == TableShapes.Subclass && !own.Table!.Paths!.ContainsKey(path.Key)
        let column = table.Find(ColumnOf(path.Key))
        where column?.HierarchyOfDiscriminator?.GetIsDiscriminatorMappingComplete() == true
        where
            table.RemovedColumns.Contains(path.Key)
            || (
                stored.Table!.Contexts is [var only]
                && only == context
                && (IsNewer || stored.Table.Added?.Contains(path.Key) != true)
            )
        select RowRule.HasNoSubclass(column, path.Key);

    /// <summary>Whether the model has a column or a path that no earlier one had.</summary>
    private bool IsNewer =>
        Added is not null || own.Table!.Paths!.Keys.Any(path => stored.Table!.Paths?.ContainsKey(path) != true);

    /// <summary>The columns whose value in rows from before the column would change. A backfill gives those rows their own.</summary>
    private IEnumerable<TableColumn> ChangedDefaults =>
        from member in MembersOf(own)
        where
            known.GetValueOrDefault(member.Name) is { MayBeMissing: true } before
            && DefaultValues.Differ(before, member)
            && table[member.Name].Backfill is null
            && !TableShapes.KeptBackfills(table, stored.Table!).Any(one => one.Column == member.Name)
        select table[member.Name];

    /// <summary>The first column that the stored table lacks, or null.</summary>
    public TableColumn? Added => Array.Find(table.Columns, column => !known.ContainsKey(column.Name));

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
                $"The rows of {table} are stored under the key ({string.Join(", ", stored.Table.Key)}), of the types ({keyForm}). Keep that key, with HasColumnName for another name and HasConversion for another type. Or give the entity another table with ToTable, keep {table} under a second entity with the old key, and copy the rows from that.",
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

    public static MemberShape[] MembersOf(MapShape shape) => shape.Versions[TableShapes.Version].Types[0].Members!;

    private static bool Reads(string form, string[] storedForms) =>
        storedForms.Contains(form) || Array.TrueForAll(storedForms, one => Holds(form, one));

    /// <summary>An older release fails at a fraction in a former integer, and never reads another number than its type can hold.</summary>
    private static bool Holds(string wide, string narrow) =>
        ShapeForms.Holds(wide, narrow)
        || (wide == nameof(Decimal) && ShapeForms.IsInteger(narrow))
        || (
            wide == nameof(Double)
            && (narrow is nameof(Single) or nameof(UInt32) || ShapeForms.Holds(nameof(Int32), narrow))
        );

    private static string ColumnOf(string path) => path.Split('.', '[', '=')[0];

    private string[] FormsOf(string column) =>
        Array.ConvertAll(rows.Types[known[column].Type!.Value].Forms, one => one.TrimEnd('?'));

    /// <summary>Returns whether a column of the model can read the values of a stored one.</summary>
    private bool CanRead(TableColumn column, string storedColumn)
    {
        string form = TableShapes.FormOf(column).TrimEnd('?');
        return column.IsJson ? FormsOf(storedColumn).Contains(form) : Reads(form, FormsOf(storedColumn));
    }

    private IEnumerable<string> OfNames(Table[] extensions)
    {
        foreach (string lost in known.Keys.Except(TableShapes.NamesOf(table.Columns)).Except(table.RemovedColumns))
        {
            string declare =
                $"If {lost} is no longer needed, or an earlier release has removed it, say so with HasRemovedColumns(\"{lost}\") on the entity.";
            if (Added is { } added)
            {
                // A column of another type cannot take over the stored one.
                TableColumn? heir = Array.Find(table.Columns, one =>
                    !known.ContainsKey(one.Name) && CanRead(one, lost)
                );
                string rename = heir is null
                    ? ""
                    : $" If that is a rename, keep the stored name with HasColumnName(\"{lost}\").";
                yield return $"{table} loses the column {lost} and gains {(heir ?? added).Name}.{rename} If its values move to another column, keep it as a shadow property, and fill that column with HasBackfill. {declare}";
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
            if (
                column is
                { Backfill: null, Default.Kind: DefaultKind.Time or DefaultKind.NewGuid or DefaultKind.Counter }
            )
            {
                yield return $"The new column {column} has a generated value, which the stored rows lack. Give them one with {RowRule.BackfillOf(column)}, or make it nullable.";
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
            string[] forms = FormsOf(column.Name);
            if (!CanRead(column, column.Name))
            {
                string former = rows.Types[known[column.Name].Type!.Value].Forms[^1];
                string advice =
                    !column.IsJson && Holds(forms[^1], form)
                        ? $"The stored type can hold each value, so keep it with HasConversion<{former}>() on the property."
                        : $"Keep that column under another property, as in Property<{former}>(\"Old{column.Name}\").HasColumnName(\"{column.Name}\"). Then give this property a new column with HasColumnName, and fill that with {RowRule.BackfillOf(column)}. If the stored type can hold each value, you can keep it with HasConversion instead.";
                yield return $"The column {column} is stored as {forms[^1]}, and the model has {form}. {advice}";
            }
        }
    }

    private IEnumerable<string> OfDocuments()
    {
        Dictionary<string, string> before = stored.Table!.Paths ?? [];
        Dictionary<string, string> now = own.Table!.Paths!;
        ILookup<string, string> added = now.Keys.Except(before.Keys).ToLookup(ColumnOf);
        foreach ((string path, string form) in before.ExceptBy(table.RemovedColumns, one => one.Key))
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
