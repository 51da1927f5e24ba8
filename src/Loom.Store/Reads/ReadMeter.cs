using Loom.Store.Model;
using Loom.Store.Mvcc;
using Loom.Store.State;

namespace Loom.Store.Reads;

/// <summary>
/// The meter of one read. It also ends the read when its caller has left, and moves a long asynchronous read off the
/// thread pool, which all other calls need.
/// </summary>
/// <param name="budget">The max work in bytes.</param>
/// <param name="responseBytes">The size of response that the caller is prepared for. Reading that is not long.</param>
/// <param name="cancellationToken">Is cancelled when the caller has left.</param>
internal sealed class ReadMeter(long budget, long responseBytes, CancellationToken cancellationToken)
    : WorkMeter(budget)
{
    /// <summary>The work after which a read counts as long. It takes about ten milliseconds.</summary>
    private const long LongBytes = 16 << 20;

    /// <summary>The work after which a long read lets others have its core.</summary>
    private const long SliceBytes = 2 * LongBytes;

    /// <summary>
    /// The charge for passing one key. A read's budget grows with the store, so at apply's charge one request could walk
    /// all keys dozens of times. The budget for each key still covers three visits and two reads of its record.
    /// </summary>
    private const int ReadVisitBytes = 4 * VisitBytes;

    private long slice;

    /// <summary>
    /// Creates the meter for a read of a state. It allows any single query, even one that sorts the whole store at an
    /// old revision and so reads each record twice.
    /// </summary>
    public static ReadMeter For(StateGeneration state, long responseBytes, CancellationToken cancellationToken)
    {
        long onePass = state.StateBytes + (Math.Max(state.Versions, state.Index.KeyCount) * RecordBytes);

        // Index entries are packed, and decoding them is charged at several times their size.
        onePass += 4 * state.Index.Secondary.Bytes;

        // A listing of the catalog writes each definition as JSON.
        onePass += 8 * state.Catalog.Bytes;
        return new((4 * WorkBudget.DefaultBytes) + (3 * onePass), responseBytes, cancellationToken)
        {
            BytesPerVisit = ReadVisitBytes,
        };
    }

    protected override void OnProgress()
    {
        cancellationToken.ThrowIfCancellationRequested();
        if (Used / SliceBytes != slice)
        {
            slice = Used / SliceBytes;
            LongReads.YieldToFew();
        }

        if (Used - LongBytes > responseBytes)
        {
            ColdReads.ThrowIfAsynchronous(LongReads.Post);
        }
    }
}
