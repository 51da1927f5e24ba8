using System.Runtime.InteropServices;
using Loom.Core.Model;
using Loom.Core.Runtime;

namespace Loom.Core.Records;

/// <summary>Keeps the rows of a pass until the caller takes them, and gives their memory back as it does.</summary>
/// <remarks>
/// The rows of an open list are only a cache, because a further pass finds them again at the same revision. So while the
/// application does not read on, or reads slowly, another query may drop the last of them and take their memory.
/// </remarks>
internal sealed class HeldRows : IReclaimable, IDisposable
{
    /// <summary>The max number of records that one request fetches.</summary>
    private const int MaxFetched = 500;

    /// <summary>How long a list that is being read keeps all its rows. Finding them again costs a scan.</summary>
    private const int SafeMilliseconds = 5000;

    private readonly Lock gate = new();
    private readonly MemoryShare share;
    private readonly bool isOffered;
    private readonly bool mayGrow;
    private readonly long createdAt = Environment.TickCount64;
    private List<Row?> rows;
    private int next;
    private long rowBytes;
    private long readAt = Environment.TickCount64;

    /// <param name="rows">The rows, in their order.</param>
    /// <param name="skipped">How many of the first rows to drop.</param>
    /// <param name="share">The memory of the pass.</param>
    /// <param name="isOpenList">Whether the application decides when the next row is taken.</param>
    public HeldRows(List<Row> rows, int skipped, MemoryShare share, bool isOpenList)
    {
        this.rows = rows!;
        this.share = share;
        next = skipped;
        KeepNext(rows.Count - skipped);
        isOffered = isOpenList && share.Bytes > 0;

        // Nothing could make an open list shrink again that the other queries do not know.
        mayGrow = isOffered || !isOpenList;
        if (isOffered)
        {
            share.Memory.Offer(this);
        }
    }

    /// <summary>Whether another query has dropped rows, so that more follow the last one.</summary>
    public bool IsCut { get; private set; }

    public long ReclaimableBytes =>
        Environment.TickCount64 is var now
        && (now - readAt >= share.Memory.IdleTime.TotalMilliseconds || now - createdAt >= SafeMilliseconds)
            ? share.Bytes
            : 0;

    /// <summary>Returns the next row, or null at the end.</summary>
    public Row? Take()
    {
        lock (gate)
        {
            if (next == rows.Count)
            {
                return null;
            }

            readAt = Environment.TickCount64;
            Row row = rows[next]!;
            rows[next++] = null;
            if (next > rows.Count / 2 && share.Bytes > 0)
            {
                KeepNext(rows.Count - next);
            }

            return row;
        }
    }

    /// <summary>Returns the rows to fetch together with the one that was just taken, and takes the memory for their records.</summary>
    public List<Row> BatchWith(Row taken)
    {
        lock (gate)
        {
            long room = QueryPass.BatchBytesOf(share.Memory);
            room = mayGrow && share.TryCover(rowBytes + room, MemoryClaim.Spare) ? room : share.Memory.FreeBytes;
            List<Row> batch = [taken];
            room -= Row.OverheadBytes + taken.Stored.Bytes;
            for (int i = next; i < rows.Count && batch.Count < MaxFetched && rows[i] is { HasContent: false } row; i++)
            {
                room -= Row.OverheadBytes + row.Stored.Bytes;
                if (room < 0)
                {
                    break;
                }

                batch.Add(row);
            }

            return batch;
        }
    }

    public bool TryHalve()
    {
        if (!gate.TryEnter())
        {
            return false;
        }

        try
        {
            IsCut |= next < rows.Count;
            KeepNext((rows.Count - next) / 2);
            return true;
        }
        finally
        {
            gate.Exit();
        }
    }

    public void Dispose()
    {
        if (isOffered)
        {
            share.Memory.Withdraw(this);
        }

        lock (gate)
        {
            KeepNext(0);
        }
    }

    /// <summary>Drops all but the next rows, and shrinks the share to those.</summary>
    private void KeepNext(int count)
    {
        rows = count == rows.Count ? rows : rows.GetRange(next, count);
        (next, rowBytes) = (0, 0);
        foreach (Row? row in share.Bytes == 0 ? [] : CollectionsMarshal.AsSpan(rows))
        {
            rowBytes += row!.Bytes;
        }

        share.ShrinkTo(rowBytes);
    }
}
