using Loom.Core.Model;
using Loom.Store.Mvcc;

namespace Loom.Store.Rules;

/// <summary>Evaluates a <see cref="MatchCondition"/>: no record that was put since the query matches it now (rule X1).</summary>
/// <remarks>
/// It reads only present values, because an observer may lack the history (rule S10). So other conditions must protect the
/// records that the query has found. Whatever it cannot tell within its bounds fails the condition, and the transaction runs again.
/// </remarks>
internal static class MatchRule
{
    private const int MaxRecords = 8192;

    /// <summary>The work of the whole command at which the condition fails. It lies below the smallest full budget.</summary>
    private const long MaxWork = 12 << 20;

    private const int ParsingPerByte = 16;

    /// <param name="compare">The condition.</param>
    /// <param name="state">A view with a meter.</param>
    public static bool Holds(Compare compare, IReadState state)
    {
        WorkMeter meter = state.Meter!;
        List<RecordKey> newer = [];
        bool areTooMany =
            meter.Used > MaxWork || !state.TryFindNewer(compare.Range, compare.Number - 1, MaxRecords, newer);

        // Each of them may lie in a leaf of its own, whose keys the search has passed.
        meter.Charge((long)WorkMeter.SeekBytes * newer.Count);
        return !areTooMany && (newer.Count == 0 || !AnyMatches(compare, newer, state));
    }

    private static bool AnyMatches(Compare compare, List<RecordKey> places, IReadState state)
    {
        WorkMeter meter = state.Meter!;
        meter.Charge((long)ParsingPerByte * compare.Value.Length);

        // The request was checked, also by apply.
        MatchCondition condition = MatchCondition.Read(compare.Value.Span)!;
        _ = MapKeys.PartOf(compare.Range.Start.Span, out int nameLength);
        MapKeys map = new(compare.Range.Start[..nameLength]);
        Evaluator evaluator = new() { Charge = meter.Charge };
        List<KeyValue> read = [];
        foreach (RecordKey place in places)
        {
            read.Clear();
            state.Read([place], read);
            if (condition.MayMatch(evaluator, map.IdOf(read[0].Key), read[0].Value) || meter.Used > MaxWork)
            {
                return true;
            }
        }

        return false;
    }
}
