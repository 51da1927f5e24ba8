using Loom.EntityFrameworkCore.Model;
using Loom.EntityFrameworkCore.Planning;
using Loom.EntityFrameworkCore.Storage;

namespace Loom.EntityFrameworkCore.Ado;

/// <summary>Computes the rows of a query in batches, so that a result of any size needs little memory.</summary>
/// <param name="open">Returns the tables at the query's revision.</param>
/// <param name="query">Computes the rows from them.</param>
/// <param name="limits">The limits. The timeout counts for each batch.</param>
internal sealed class RowBatches(
    Func<QueryMeter, RowView> open,
    Func<RowView, IEnumerable<object?[]>> query,
    CommandLimits limits
) : IDisposable
{
    private const long MaxBatchBytes = 2 << 20;

    /// <summary>The size of a batch while other queries need the memory. An open reader keeps its batch for any time.</summary>
    private const long SmallBatchBytes = 128 << 10;

    private readonly QueryMeter meter = new(limits);
    private IEnumerator<object?[]>? rows;
    private long batchBytes;
    private bool hasFailed;
    private bool isAbandoned;

    /// <summary>Whether no batch follows the last one.</summary>
    public bool HasEnded { get; private set; }

    /// <summary>Returns the next rows, or none at the end.</summary>
    public async ValueTask<List<object?[]>> NextAsync(Plan plan, CancellationToken ct)
    {
        if (HasEnded)
        {
            return [];
        }

        if (isAbandoned)
        {
            throw new InvalidOperationException(
                "The context was disposed of while a query still had rows. Read them first, for example with ToListAsync."
            );
        }

        meter.Token = ct;
        meter.RestartTimeout();
        meter.Release(batchBytes);
        hasFailed = true;

        // Only the first batch can start again, so only that may try the caller's thread.
        bool isFirst = rows is null;
        List<object?[]> batch = isFirst
            ? await MeteredWork.RunInTurnAsync(meter, () => First(plan), plan.WasLong).ConfigureAwait(false)
            : await MeteredWork.RunLongAsync(meter, Fill).ConfigureAwait(false);
        hasFailed = false;
        if (isFirst)
        {
            plan.WasLong = meter.WasLong;
        }

        return batch;
    }

    /// <summary>Frees its memory. A reader that continues gets an error, instead of too few rows.</summary>
    public void Abandon()
    {
        isAbandoned = true;
        Free();
    }

    public void Dispose()
    {
        HasEnded = true;
        Free();
    }

    private void Free()
    {
        // A cancelled call returns before the thread that reads the disk for it. That thread still uses the rows.
        if (!hasFailed)
        {
            rows?.Dispose();
            rows = null;
        }

        meter.Dispose();
    }

    private List<object?[]> First(Plan plan)
    {
        try
        {
            rows = query(open(meter)).GetEnumerator();
            return Fill();
        }
        catch (Exception error)
        {
            // The meter forgets this attempt, so its hash tables must go too, and not wait with it for the next one.
            rows = null;
            plan.WasLong |= error is LongWorkException;
            throw;
        }
    }

    private List<object?[]> Fill()
    {
        List<object?[]> batch = [];
        long maxBytes = Math.Min(meter.HasPlenty ? MaxBatchBytes : SmallBatchBytes, limits.MaxBytes / 4);
        for (batchBytes = 0; batchBytes < maxBytes; )
        {
            if (!rows!.MoveNext())
            {
                HasEnded = true;
                break;
            }

            long bytes = Values.Weigh(rows.Current);
            batchBytes += bytes;
            meter.Hold(bytes);
            batch.Add(rows.Current);
        }

        return batch;
    }
}
