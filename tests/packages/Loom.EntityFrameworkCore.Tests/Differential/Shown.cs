using System.Collections;
using System.Data.Common;
using System.Globalization;
using Microsoft.EntityFrameworkCore;

namespace Loom.EntityFrameworkCore.Tests.Differential;

/// <summary>Turns results into texts, which are equal if the results are.</summary>
internal static class Shown
{
    public static string Rows<T>(IEnumerable<T> rows, bool isSorted)
    {
        IEnumerable<string> lines = rows.Select(row => Value(row));
        return string.Join('\n', isSorted ? lines : lines.Order(StringComparer.Ordinal));
    }

    public static string Value(object? value) =>
        value switch
        {
            null => "null",
            string text => $"'{text}'",
            decimal number => number.ToString("G29", CultureInfo.InvariantCulture),

            // PostgreSQL computes the mean of integers as a decimal.
            double number => number.ToString("G14", CultureInfo.InvariantCulture),
            DateTime time => time.ToString("O", CultureInfo.InvariantCulture),
            IConvertible or IFormattable => Convert.ToString(value, CultureInfo.InvariantCulture)!,
            Row row => Columns(row)
                + Related("^", [row.Parent, row.Owner])
                + Related("v", [.. row.Children, .. row.Owned]),
            IEnumerable list => $"[{string.Join(", ", list.Cast<object?>().Select(Value))}]",
            _ => $"({string.Join(", ", value.GetType().GetProperties().Select(one => Value(one.GetValue(value))))})",
        };

    /// <summary>Returns what an application can tell of a database's error, or null if the database has not caused it.</summary>
    public static string? Error(Exception? error) =>
        error switch
        {
            null => null,
            DbUpdateConcurrencyException { InnerException: null } => "error stale",
            DbException { SqlState: { } state } => $"error {state}",
            _ => Error(error.InnerException),
        };

    private static string Columns(Row row) =>
        $"{{{string.Join(" ", row.Values.Select(one => $"{one.Key}={Value(one.Value)}"))}}}";

    private static string Related(string mark, Row?[] rows) =>
        string.Concat(rows.OfType<Row>().Select(row => $" {mark}{Columns(row)}").Order(StringComparer.Ordinal));
}
