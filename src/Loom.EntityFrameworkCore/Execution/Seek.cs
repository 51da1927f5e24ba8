using System.Text;
using Loom.Core.Model;
using Loom.EntityFrameworkCore.Model;
using Loom.EntityFrameworkCore.Storage;
using Loom.EntityFrameworkCore.Tables;

namespace Loom.EntityFrameworkCore.Execution;

/// <summary>Reads the part of a key or an index in which the wanted rows lie. It may return more, so each is tested again.</summary>
/// <param name="Table">What the statement needs of the table.</param>
/// <param name="Index">The key or the index.</param>
/// <param name="Equal">The values of its first columns.</param>
/// <param name="MatchesNull">For each of those, whether a null finds the rows that have a null, and not none.</param>
internal sealed record Seek(TableRead Table, TableIndex Index, Eval[] Equal, bool[] MatchesNull)
{
    /// <summary>Each value that is not null sorts at or behind this byte.</summary>
    private const byte BehindNull = 2;

    /// <summary>The values of the next column, as a set, or null.</summary>
    public Eval? List { get; init; }

    /// <summary>The least value of the next column, or null.</summary>
    public Eval? Low { get; init; }

    /// <summary>The greatest value of the next column, or null.</summary>
    public Eval? High { get; init; }

    /// <summary>Whether <see cref="Low"/> itself is left out, which many rows may have.</summary>
    public bool ExcludesLow { get; init; }

    /// <summary>The same for <see cref="High"/>.</summary>
    public bool ExcludesHigh { get; init; }

    /// <summary>The text with which the next column starts, or null.</summary>
    public Eval? Start { get; init; }

    /// <summary>The next columns, if the rows must come in their order.</summary>
    public SortedColumn[] Order { get; init; } = [];

    /// <summary>How many rows the query will probably take, or null if it takes all.</summary>
    public Func<PlanRun, long>? Wanted { get; init; }

    /// <summary>Returns the rows. Each is valid until the next.</summary>
    public IEnumerable<object> Rows(PlanRun run)
    {
        object?[] equal = run.Evaluate(Equal);
        return FindsNothing(equal) ? [] : TryCover(run, equal) ?? Read(run, equal);
    }

    public bool FindsNothing(object?[] equal)
    {
        for (int i = 0; i < equal.Length; i++)
        {
            if (equal[i] is null && (!MatchesNull[i] || Index.IsKey))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Only counts the rows, if the statement reads no other columns than those whose values it seeks.</summary>
    public IEnumerable<object>? TryCover(PlanRun run, object?[] equal)
    {
        if (equal.Length == 0 || Table.IsTarget || (Index.IsKey && equal.Length == Index.Columns.Length))
        {
            return null;
        }

        foreach (TableColumn column in Table.Columns)
        {
            if (Array.IndexOf(Index.Columns, column, 0, equal.Length) < 0)
            {
                return null;
            }
        }

        // Equal values of other types can differ, as 1.0 and 1.00 do.
        for (int i = 0; i < equal.Length; i++)
        {
            if (equal[i] is not (int or long or short or Guid) || !Index.Columns[i].IsIdentifier)
            {
                return null;
            }
        }

        return run.View.TryCount(Index, Index.RangeOf(equal)) switch
        {
            null => null,
            0 => [],
            long count => Enumerable.Repeat(
                TableRow.OfValues(Table.Table, Index.Columns, Table.Columns.Length == 0 ? [] : equal),
                checked((int)count)
            ),
        };
    }

    /// <summary>Reads the rows that have these values in the first columns.</summary>
    public IEnumerable<object> Read(PlanRun run, object?[] equal)
    {
        if (List is null)
        {
            return ReadOne(run, equal, Order);
        }

        IEnumerable<object?> listed = ((HashSet<object?>)List(run)!)
            .Where(value => value is not null)
            .Order(Values.Order);
        SortedColumn[] rest = [.. Order.Skip(1)];
        return (Order is [{ IsDescending: true }, ..] ? listed.Reverse() : listed).SelectMany(value =>
            ReadOne(run, [.. equal, value], rest)
        );
    }

    private IEnumerable<object> ReadOne(PlanRun run, object?[] equal, SortedColumn[] order)
    {
        if (Index.IsKey && equal.Length == Index.Columns.Length)
        {
            return run.View.Find(Index, equal);
        }

        // One more row shows a sort that no tie follows.
        int first = Wanted is null ? 4 * ScanOrder.UsualRows : (int)Math.Min(Wanted(run), 1 << 20) + 1;
        if (Narrow(run, Index.RangeOf(equal), equal.Length) is not { } range)
        {
            return [];
        }

        return order is []
            ? run.View.Lend(Index, range, new(IsDescending: false, Table.IsAnyOrder, first))
            : new TurningScan(run.View, Index, first).Lend(range, order);
    }

    /// <summary>Applies the bounds of the next column. It returns null if one is null, with which no value compares.</summary>
    private PositionRange? Narrow(PlanRun run, PositionRange range, int next)
    {
        byte[] prefix = range.Start;
        if (Start is not null)
        {
            if (Start(run) is not { } start)
            {
                return null;
            }

            // A text may start with the first half of a surrogate pair, which has no UTF-8.
            string text = Values.AsText(start);
            byte[] folded = TextOrder.EncodePrefix(
                Encoding.UTF8.GetBytes(text is [.. var whole, var last] && char.IsHighSurrogate(last) ? whole : text)
            );
            return new([.. prefix, .. folded], [.. prefix, .. folded, 0xFF]);
        }

        object? low = Low?.Invoke(run);
        object? high = High?.Invoke(run);
        if ((Low is not null && low is null) || (High is not null && high is null))
        {
            return null;
        }

        if (high is not null)
        {
            range = new([.. prefix, BehindNull], PositionOf(high, isBehind: !ExcludesHigh));
        }

        return low is null ? range : range with { Start = PositionOf(low, isBehind: ExcludesLow) };

        byte[] PositionOf(object value, bool isBehind)
        {
            byte[] first = [.. prefix, .. Index.Columns[next].Encode(value, !Index.IsKey)];
            return isBehind ? [.. first, 1] : first;
        }
    }
}
