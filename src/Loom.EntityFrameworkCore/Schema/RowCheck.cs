using System.IO.Hashing;
using Loom.Core.Model;
using Loom.EntityFrameworkCore.Model;
using Loom.EntityFrameworkCore.Storage;
using Loom.EntityFrameworkCore.Tables;
using Loom.EntityFrameworkCore.Writes;

namespace Loom.EntityFrameworkCore.Schema;

/// <summary>Reads all rows of a table, and finds the new rules and unique indexes that some of them break. It writes nothing.</summary>
internal sealed class RowCheck(Table table, RowRule[] rules, TableIndex[] uniques)
{
    /// <summary>The max number of values that it remembers, in about 100 MB. The build of an index finds any other duplicate.</summary>
    private const int MaxValues = 2_000_000;

    public static string Duplicates(long count, Table table, TableIndex index) =>
        $"{count} rows of {table} repeat the value of another in the new unique index {index.Name}. Change or delete them with the present release, and then deploy this one. If its column is new, fill it with {RowRule.BackfillOf(index.Columns[^1])}.";

    /// <summary>Returns a reason for each rule that is broken.</summary>
    /// <param name="rows">The revision to read, and the rows that the model will add.</param>
    /// <param name="limits">The limits of the call.</param>
    public async Task<string[]> RunAsync(RowView rows, CommandLimits limits)
    {
        if (rules.Length + uniques.Length == 0)
        {
            return [];
        }

        // The time of this scan is bounded by the table, and a server cannot start without it.
        using QueryMeter meter = new(limits with { Timeout = CommandLimits.TimeoutOf(0) });
        return await MeteredWork
            .RunAsync(meter, () => Run(rows with { Stored = new(rows.Stored.Database, rows.Stored.Revision, meter) }))
            .ConfigureAwait(false);
    }

    private string[] Run(RowView view)
    {
        long[] broken = new long[rules.Length];
        long[] repeated = new long[uniques.Length];
        HashSet<UInt128> seen = [];
        foreach (TableRow row in view.Scan(table.Key, PositionRange.All))
        {
            for (int i = 0; i < rules.Length; i++)
            {
                // The write of a backfill checks the rules for its value.
                bool passes = rules[i].Holds(row, view) || rules[i].Columns.Any(column => Backfill.IsDue(row, column));
                broken[i] += passes ? 0 : 1;
            }

            for (int i = 0; i < uniques.Length; i++)
            {
                if (uniques[i].ValueOf(row) is { } value && !MapKeys.HasNull(value.Span))
                {
                    UInt128 hash = XxHash128.HashToUInt128(value.Span, seed: i);
                    repeated[i] += (seen.Count < MaxValues ? !seen.Add(hash) : seen.Contains(hash)) ? 1 : 0;
                }
            }
        }

        return
        [
            .. from one in rules.Zip(broken)
            where one.Second > 0
            select $"{one.Second} rows of {table} break the new rule that {one.First.Name}. {one.First.Advice}.",
            .. from one in uniques.Zip(repeated) where one.Second > 0 select Duplicates(one.Second, table, one.First),
        ];
    }
}
