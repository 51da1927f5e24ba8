using System.Text.Json;

namespace Loom.Core.Model;

/// <summary>What one step of a query has found, beside its records.</summary>
/// <remarks>
/// It is the value of the first pair of the step's <see cref="RangeResult"/>. The next pairs may have <see cref="PackedRows"/>.
/// Each further pair is a stored record. That is one of the step's best rows, or a record that only the application can evaluate.
/// </remarks>
/// <param name="Next">Where the next step goes on.</param>
/// <param name="RecordsRead">How many records the step has read.</param>
/// <param name="RecordsMatched">How many of those have passed the filter.</param>
/// <param name="Skipped">How many rows of <see cref="ScanRequest.Skip"/> it has dropped.</param>
/// <param name="Groups">The state of each group, over the records of this step.</param>
internal sealed record ScanResponse(
    ScanPosition Next,
    long RecordsRead,
    long RecordsMatched,
    long Skipped,
    GroupState[] Groups
)
{
    /// <summary>
    /// Whether the request has arithmetic that can fail, and the step has returned each record on which it does. A server of
    /// version 0.9 computes on with null instead, and never sets this.
    /// </summary>
    public bool ChecksArithmetic { get; init; }

    /// <summary>Whether the step has followed <see cref="ScanRequest.Except"/>, and the cluster takes a <see cref="MatchCondition"/>.</summary>
    public bool ServesTransaction { get; init; }

    /// <summary>Whether the step has ended because of <see cref="ScanRequest.EndsInTies"/>.</summary>
    public bool IsInTies { get; init; }

    /// <summary>How many pairs after the first have <see cref="PackedRows"/>.</summary>
    public int PackedPairs { get; init; }

    public static ScanResponse Read(RangeResult step) =>
        JsonSerializer.Deserialize(step.KeyValues[0].Value.Span, ScanJson.Default.ScanResponse)!;

    /// <summary>Returns the pairs of a step with these rows.</summary>
    public List<KeyValue> ToPairs(IEnumerable<Row> rows)
    {
        List<byte[]> packed = PackedRows.Write([.. rows.Where(static row => row.Record is null)]);
        ScanResponse response = this with { PackedPairs = packed.Count };
        List<KeyValue> pairs = [PairOf(JsonSerializer.SerializeToUtf8Bytes(response, ScanJson.Default.ScanResponse))];
        pairs.AddRange(packed.Select(PairOf));
        pairs.AddRange(rows.Select(static row => row.Record).OfType<KeyValue>());
        return pairs;
    }

    private static KeyValue PairOf(byte[] value) => new("scan"u8.ToArray(), value, default, default, 0, LeaseId.None);
}

/// <summary>One group, in the form in which a step returns it.</summary>
/// <param name="Keys">The values of its keys.</param>
/// <param name="First">The place of its first record.</param>
/// <param name="Aggregates">The <see cref="Accumulator.State"/> of each aggregate.</param>
internal sealed record GroupState(Scalar[] Keys, RowPlace First, Scalar[][] Aggregates);
