using System.Collections;
using Loom.Core.Model;
using Loom.EntityFrameworkCore.Model;
using Loom.EntityFrameworkCore.Tables;

namespace Loom.EntityFrameworkCore.Execution;

/// <summary>The ways to read a table other than a <see cref="Seek"/>.</summary>
internal static class Sources
{
    /// <summary>Reads a source once into a hash table, and then returns the rows whose values may equal those of the outer row.</summary>
    /// <param name="all">All rows. They must not depend on an outer row.</param>
    /// <param name="slot">Their slot.</param>
    /// <param name="own">The values of such a row.</param>
    /// <param name="outer">The values of the outer row.</param>
    /// <param name="memo">The memo for the hash table.</param>
    public static Source Hashed(Source all, int slot, Eval[] own, Eval[] outer, int memo)
    {
        return run => ((RowHash)(run.Memos[memo] ??= Build(run))).Find(RowHash.KeyOf(run.Evaluate(outer)));

        RowHash Build(PlanRun run)
        {
            RowHash table = RowHash.Build(run, all, slot, one => RowHash.KeyOf(one.Evaluate(own)), Hold)!;
            run.RowsRead[slot] += table.Count;
            return table;

            bool Hold(long bytes)
            {
                run.Meter.Hold(bytes);
                return true;
            }
        }
    }

    /// <summary>Reads the <see cref="PlanRun.Targets"/> that still exist.</summary>
    public static Source Targets(Table table) =>
        run => run.Targets!.Select(id => run.View.Get(table, id)).OfType<object>();

    /// <summary>Reads a JSON array as a table.</summary>
    public static Source Elements(Eval json) =>
        run =>
            JsonPaths
                .Elements(JsonPaths.Parse(json(run)))
                .Select(static (value, index) => new ArrayElement(index, value));

    /// <summary>Reads a collection of the application as a table. Each row has a position and an element.</summary>
    public static Source Items(Eval list) =>
        run => (((IEnumerable?)list(run))?.Cast<object?>() ?? []).Select(static (item, index) => new[] { index, item });

    /// <summary>Returns each row once.</summary>
    public static IEnumerable<object?[]> Distinct(PlanRun run, IEnumerable<object?[]> rows)
    {
        using Holding memory = new(run.Meter);
        HashSet<object?> seen = new(ValueEquality.Instance);
        foreach (object?[] row in rows.Where(seen.Add))
        {
            memory.Add(32 + Values.Weigh(row));
            yield return row;
        }
    }

    /// <summary>Returns each row once that the other rows have too, or that they lack.</summary>
    public static IEnumerable<object?[]> Compared(PlanRun run, Query rows, Query others, bool isShared)
    {
        using Holding memory = new(run.Meter);
        HashSet<object?> set = new(ValueEquality.Instance);
        foreach (object?[] row in others(run).Where(set.Add))
        {
            memory.Add(32 + Values.Weigh(row));
        }

        foreach (object?[] row in Distinct(run, rows(run).Where(one => set.Contains(one) == isShared)))
        {
            yield return row;
        }
    }
}

/// <summary>An element of a JSON array, as the row of a table.</summary>
internal sealed record ArrayElement(int Index, Scalar Json) : IHasWeight
{
    public long Bytes => 64 + Json.Length;
}
