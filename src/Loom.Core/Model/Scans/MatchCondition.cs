using System.Text.Json;

namespace Loom.Core.Model;

/// <summary>
/// Says which records take part in the result of a query, so that its transaction conflicts only with a change of those
/// (rule X1). Its JSON is the value of a condition on <see cref="RangeSource.Matches"/>, so it is a stored format.
/// </summary>
/// <param name="Filter">The conditions that such a record meets.</param>
/// <param name="Order">The order of the results.</param>
/// <param name="Version">The version of the caller's map. A record of any other version counts as a match.</param>
internal sealed record MatchCondition(Term[] Filter, RowOrder Order, int Version)
{
    /// <summary>The max size of the JSON, which each member parses for each commit.</summary>
    public const int MaxBytes = 512 << 10;

    /// <summary>Only records behind this place take part, or all if it is null.</summary>
    public RowPlace? After { get; init; }

    /// <summary>Only records up to this place take part, or all if it is null.</summary>
    public RowPlace? Last { get; init; }

    /// <summary>Parses what any caller may have sent. It returns null if that is malformed or too large.</summary>
    public static MatchCondition? Read(ReadOnlySpan<byte> json)
    {
        try
        {
            MatchCondition? read =
                json.Length > MaxBytes ? null : JsonSerializer.Deserialize(json, ScanJson.Default.MatchCondition);
            return read?.IsComplete() == true ? read : null;
        }
        catch (Exception malformed) when (Evaluator.IsCausedByInput(malformed))
        {
            return null;
        }
    }

    /// <summary>Returns the condition that no record of a range matches that was put after a revision.</summary>
    /// <param name="read">The revision.</param>
    /// <param name="records">The range.</param>
    /// <param name="maxBytes">The size beyond which it leaves out parts of the filter, and at last the order.</param>
    public Compare Since(Revision read, KeyRange records, int maxBytes = MaxBytes)
    {
        // A condition that says less conflicts more often, and is just as safe.
        MatchCondition sent = this;
        byte[] json;
        MatchCondition anyChange = new([], RowOrder.OfKeys, Version);
        while (
            (json = JsonSerializer.SerializeToUtf8Bytes(sent, ScanJson.Default.MatchCondition)).Length > maxBytes
            && !ReferenceEquals(sent, anyChange)
        )
        {
            sent = sent.Filter is [] ? anyChange : sent.WithoutLargest();
        }

        return new(records, CompareTarget.Mod, CompareOperator.Less, read.Number + 1, json)
        {
            Source = RangeSource.Matches,
        };
    }

    /// <summary>Returns false only if a stored record certainly takes no part in the result.</summary>
    public bool MayMatch(Evaluator evaluator, ReadOnlyMemory<byte> id, ReadOnlyMemory<byte> value)
    {
        (int version, ReadOnlyMemory<byte> json) = RecordVersion.Split(value);
        evaluator.Load(id, json);
        evaluator.Failure = ArithmeticFailure.None;
        try
        {
            return version != Version
                || (Array.TrueForAll(Filter, evaluator.Holds) && IsBetweenPlaces(evaluator, id.Span))
                || evaluator.NeedsApplication
                || evaluator.Failure != ArithmeticFailure.None;
        }
        catch (Exception misfit) when (Evaluator.IsCausedByInput(misfit))
        {
            return true;
        }
    }

    private MatchCondition WithoutLargest()
    {
        Term largest = Filter.MaxBy(static one =>
            JsonSerializer.SerializeToUtf8Bytes(one, ScanJson.Default.Term).Length
        )!;
        return this with { Filter = Array.FindAll(Filter, one => !ReferenceEquals(one, largest)) };
    }

    private bool IsComplete() =>
        this is { Filter: not null, Order: not null }
        && Array.TrueForAll(Filter, Term.IsComplete)
        && Order.IsCompleteWith(After, Last);

    private bool IsBetweenPlaces(Evaluator evaluator, ReadOnlySpan<byte> id)
    {
        Scalar[] values = Array.ConvertAll(Order.Keys, key => evaluator.Evaluate(key.Term));
        return (After is null || Order.Compare(values, id, After) > 0)
            && (Last is null || Order.Compare(values, id, Last) <= 0);
    }
}
