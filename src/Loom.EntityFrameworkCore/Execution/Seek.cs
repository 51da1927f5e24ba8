using System.Text;
using Loom.Core.Model;
using Loom.EntityFrameworkCore.Model;
using Loom.EntityFrameworkCore.Tables;

namespace Loom.EntityFrameworkCore.Execution;

/// <summary>Reads the part of a key or an index in which the wanted rows lie. It may return more, so each is tested again.</summary>
/// <param name="Index">The key or the index.</param>
/// <param name="Equal">The values of its first columns.</param>
/// <param name="MatchesNull">For each of those, whether a null finds the rows that have a null, and not none.</param>
internal sealed record Seek(TableIndex Index, Eval[] Equal, bool[] MatchesNull)
{
    /// <summary>Each value that is not null sorts at or behind this byte.</summary>
    private const byte BehindNull = 2;

    /// <summary>The values of the next column, as a set, or null.</summary>
    public Eval? List { get; init; }

    /// <summary>The least value of the next column, or null.</summary>
    public Eval? Low { get; init; }

    /// <summary>The greatest value of the next column, or null.</summary>
    public Eval? High { get; init; }

    /// <summary>The text with which the next column starts, or null.</summary>
    public Eval? Start { get; init; }

    public bool IsDescending { get; init; }

    public IEnumerable<object> Rows(PlanRun run)
    {
        object?[] equal = run.Evaluate(Equal);
        for (int i = 0; i < equal.Length; i++)
        {
            if (equal[i] is null && (!MatchesNull[i] || Index.IsKey))
            {
                return [];
            }
        }

        if (List is not null)
        {
            IEnumerable<object> listed = ((HashSet<object?>)List(run)!)
                .OfType<object>()
                .Order(Values.Order)
                .OfType<object>();
            return listed.SelectMany(value => run.View.Find(Index, [.. equal, value]));
        }

        if (Index.IsKey && equal.Length == Index.Columns.Length)
        {
            return run.View.Find(Index, equal);
        }

        return Narrow(run, Index.RangeOf(equal), equal.Length) is { } range
            ? run.View.Scan(Index, range, IsDescending)
            : [];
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
            range = new([.. prefix, BehindNull], [.. prefix, .. Index.Columns[next].Encode(high, !Index.IsKey), 1]);
        }

        return low is null
            ? range
            : range with
            {
                Start = [.. prefix, .. Index.Columns[next].Encode(low, !Index.IsKey)],
            };
    }
}
