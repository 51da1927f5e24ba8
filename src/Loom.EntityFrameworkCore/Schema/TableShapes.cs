using System.Text;
using Loom.Core.Shapes;
using Loom.EntityFrameworkCore.Tables;

namespace Loom.EntityFrameworkCore.Schema;

/// <summary>Describes a table as the shape of a map, and compares that with the stored shape (rule X8).</summary>
/// <remarks>The stored shape is the union of all models that have used the table. So a rollback is never rejected.</remarks>
internal static class TableShapes
{
    /// <summary>The annotation of an entity type with the names of the columns that it has given up.</summary>
    public const string RemovedColumns = "Loom:RemovedColumns";

    private const int Version = 1;

    public static MapShape Describe(Table table)
    {
        TypeShape row = new([ShapeForms.Object])
        {
            Members =
            [
                .. table.Columns.Select(column => new MemberShape(column.Name)
                {
                    Type = column.Ordinal + 1,
                    Default = Encoding.UTF8.GetString(column.JsonOf(column.Missing)),
                }),
            ],
        };
        ValueShape key = new(
            ValueShape.KeyText,
            [new([string.Join(", ", table.Key.Columns.Select(column => column.Form))]) { Members = [] }]
        );
        ValueShape rows = new(
            ValueShape.Json,
            [row, .. table.Columns.Select(column => new TypeShape([FormOf(column)]))]
        );
        return new(key, new() { [Version] = rows })
        {
            WrittenVersion = Version,
            Table = new(NamesOf(table.Key.Columns))
            {
                References =
                [
                    .. table.Parents.Select(one => new ReferenceShape(
                        one.Name,
                        NamesOf(one.Columns),
                        one.Parent.Name,
                        NamesOf(one.ParentIndex.Columns)
                    )),
                ],
                Checked = [.. RowRule.AllOf(table).Select(rule => rule.Name)],
            },
        };
    }

    /// <summary>Returns the shape that the table has once this model has used it too, or null if that is the stored one.</summary>
    public static MapShape? Merge(MapShape own, MapShape? stored)
    {
        TableShape? before = stored?.Table;
        TableShape united = own.Table! with
        {
            References =
            [
                .. (before?.References ?? []).UnionBy(own.Table.References!, one =>
                    (string.Join('\0', one.Columns), one.Parent)
                ),
            ],
            Checked = [.. (before?.Checked ?? []).Union(own.Table.Checked!)],
        };
        bool hasNewRule = united.Checked.Length != before?.Checked?.Length;
        return (own.MergeInto(stored) ?? (hasNewRule ? stored : null)) is { } next
            ? next with
            {
                Table = united,
            }
            : null;
    }

    /// <summary>Returns each reason why the model would misread or lose stored rows, with what to do.</summary>
    public static IEnumerable<string> Refusals(Table table, MapShape own, MapShape stored)
    {
        if (
            !stored.Table!.Key.SequenceEqual(own.Table!.Key)
            || !stored.Key.Types[0].Forms.Contains(own.Key.Types[0].Forms[0])
        )
        {
            yield return $"The rows of {table} are stored under the key ({string.Join(", ", stored.Table.Key)}), of the types ({stored.Key.Types[0].Forms[0]}). Keep that key, or give the entity another table with ToTable, and copy the rows.";
            yield break;
        }

        ValueShape rows = stored.Versions[Version];
        Dictionary<string, MemberShape> known = rows.Types[0].Members!.ToDictionary(one => one.Name);
        TableColumn[] added = Array.FindAll(table.Columns, column => !known.ContainsKey(column.Name));
        IEnumerable<string> removed = table.Source.EntityTypeMappings.SelectMany(one =>
            one.TypeBase.FindAnnotation(RemovedColumns)?.Value is string names ? names.Split('\n') : []
        );
        foreach (string lost in added.Length == 0 ? [] : known.Keys.Except(NamesOf(table.Columns)).Except(removed))
        {
            yield return $"{table} loses the column {lost} and gains {added[0].Name}. If that is a rename, keep the stored name with HasColumnName(\"{lost}\"). If {lost} is no longer needed, say so with HasRemovedColumns(\"{lost}\") on the entity.";
        }

        foreach (
            TableColumn column in added.Where(one =>
                one.Default.Kind is DefaultKind.Time or DefaultKind.NewGuid or DefaultKind.Counter && !one.IsNullable
            )
        )
        {
            yield return $"The new column {column} has a generated value, which the stored rows lack. Make it nullable, and fill it with ExecuteUpdateInStepsAsync.";
        }

        foreach (
            MemberShape member in own.Versions[Version].Types[0].Members!.Where(one => known.ContainsKey(one.Name))
        )
        {
            MemberShape before = known[member.Name];
            TableColumn column = table[member.Name];
            string form = FormOf(column).TrimEnd('?');
            string[] forms = Array.ConvertAll(rows.Types[before.Type!.Value].Forms, one => one.TrimEnd('?'));
            if (!forms.Contains(form) && !Array.TrueForAll(forms, one => ShapeForms.Holds(form, one)))
            {
                yield return $"The column {column} is stored as {forms[^1]}, and the model has {form}. Keep the stored type with HasConversion, or add a column with another name, and fill it with ExecuteUpdateInStepsAsync.";
            }
            else if (before.MayBeMissing && DefaultValues.Differ(before, member))
            {
                yield return $"Rows that are older than the column {column} read it as {before.Default}, and this model would read {member.Default}. Keep the column's default and nullability, and set the value for new rows in the entity's class.";
            }
        }
    }

    private static string[] NamesOf(TableColumn[] columns) => Array.ConvertAll(columns, column => column.Name);

    private static string FormOf(TableColumn column) =>
        column.IsJson
            ? ShapeForms.Any
            : ShapeForms.OfValue(column.Type) + (column.IsNullable && column.Type.IsValueType ? "?" : "");
}
