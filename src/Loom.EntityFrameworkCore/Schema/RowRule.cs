using System.Globalization;
using Loom.Core.Shapes;
using Loom.EntityFrameworkCore.Storage;
using Loom.EntityFrameworkCore.Tables;

namespace Loom.EntityFrameworkCore.Schema;

/// <summary>A rule of a model that the rows from before that model may break.</summary>
/// <param name="Name">The rule in words. The table's shape stores it once the rows have been checked.</param>
/// <param name="Holds">Tests one row.</param>
internal sealed record RowRule(string Name, Func<TableRow, RowView, bool> Holds)
{
    /// <summary>What to do about the rows that break it.</summary>
    public string Advice { get; private init; } = "Change or delete them with the present release";

    /// <summary>Returns the rule under which a column may get another default.</summary>
    public static RowRule IsStored(TableColumn column) =>
        new($"{column.Name} is stored in each row before its default or its nullability changes", (row, _) =>
            row.Has(column)
        )
        {
            Advice = $"Set {column.Name} in all rows with ExecuteUpdateInStepsAsync in the present release",
        };

    public static IEnumerable<RowRule> AllOf(Table table)
    {
        foreach (TableColumn column in table.Columns.Except(table.Key.Columns))
        {
            if (!column.IsNullable)
            {
                yield return new(column.Name + TableShape.IsRequired, (row, _) => row[column] is not null);
            }

            if (column.Limits.MaxLength is { } length)
            {
                yield return new(
                    string.Create(CultureInfo.InvariantCulture, $"{column.Name} has a length of up to {length}"),
                    (row, _) => Fits(column, row)
                );
            }

            if (column.Limits.WholeDigits is { } digits)
            {
                yield return new(
                    string.Create(
                        CultureInfo.InvariantCulture,
                        $"{column.Name} has up to {digits} digits before the point"
                    ),
                    (row, _) => Fits(column, row)
                );
            }
        }

        foreach (Reference reference in table.Parents)
        {
            yield return new(
                $"{string.Join(", ", reference.Columns.Select(one => one.Name))} refers to a row of {reference.Parent.Name}",
                (row, view) =>
                    row.ValuesOf(reference.Columns) is var key
                    && (key.Contains(null) || view.Find(reference.ParentIndex, key).Any())
            );
        }
    }

    private static bool Fits(TableColumn column, TableRow row)
    {
        try
        {
            return row[column] is not { } value || column.Limits.Fit(value) is not null;
        }
        catch (LoomDbException)
        {
            return false;
        }
    }
}
