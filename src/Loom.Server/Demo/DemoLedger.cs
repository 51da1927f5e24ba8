using System.Diagnostics;

namespace Loom.Server.Demo;

/// <summary>One acknowledged write: the revision that the response named, and what was written there.</summary>
/// <param name="Key">The key.</param>
/// <param name="Revision">Revision of the response.</param>
/// <param name="ValueHash">Hash of the value.</param>
internal readonly record struct AcknowledgedWrite(string Key, long Revision, ulong ValueHash);

/// <summary>
/// What the applications were promised, kept outside of every node: the audit holds the replicas to it. Safe from any
/// thread.
/// </summary>
internal sealed class DemoLedger
{
    private readonly Lock gate = new();
    private readonly List<AcknowledgedWrite> writes = [];
    private readonly Dictionary<string, TimeSpan> slowest = [];
    private AcknowledgedWrite? newest;
    private long lastAcknowledged;
    private double longestPause;
    private long unknown;
    private long localReads;
    private long checkedReads;
    private long staleReads;

    /// <summary>Acknowledged transactions: one per response, however many keys it wrote.</summary>
    public long Acknowledged { get; private set; }

    public long Unknown => Interlocked.Read(ref unknown);

    public long LocalReads => Interlocked.Read(ref localReads);

    /// <summary>Linearizable reads of a key that had just been written, and those that missed the write.</summary>
    public (long Checked, long Stale) LinearizableReads =>
        (Interlocked.Read(ref checkedReads), Interlocked.Read(ref staleReads));

    /// <summary>The first key of the last transaction that was acknowledged in any datacenter. No job deletes such a key.</summary>
    public AcknowledgedWrite? Newest
    {
        get
        {
            lock (gate)
            {
                return newest;
            }
        }
    }

    public double LongestPauseMilliseconds
    {
        get
        {
            lock (gate)
            {
                return longestPause;
            }
        }
    }

    public void Acknowledge(IReadOnlyList<AcknowledgedWrite> batch)
    {
        lock (gate)
        {
            NotePause();
            Acknowledged++;
            writes.AddRange(batch);
            newest = batch[0];
        }
    }

    /// <summary>A write of this datacenter's application has ended, in any way.</summary>
    public void NoteWait(string datacenter, TimeSpan wait)
    {
        lock (gate)
        {
            slowest[datacenter] =
                wait > slowest.GetValueOrDefault(datacenter) ? wait : slowest.GetValueOrDefault(datacenter);
        }
    }

    /// <summary>The longest wait of a write outside of one datacenter, in ms, since the last call.</summary>
    public double TakeSlowest(string except)
    {
        lock (gate)
        {
            double longest = slowest.Where(one => one.Key != except).Max(one => (double?)one.Value.TotalMilliseconds)
                ?? 0;
            slowest.Clear();
            return longest;
        }
    }

    /// <summary>An error that does not say what happened to the write. It is neither acknowledged nor lost.</summary>
    public void CountUnknown() => Interlocked.Increment(ref unknown);

    public void CountRead() => Interlocked.Increment(ref localReads);

    /// <summary>A linearizable read began after this write was acknowledged, and found its key at this revision.</summary>
    public void CheckRead(AcknowledgedWrite write, long found)
    {
        Interlocked.Increment(ref checkedReads);
        Interlocked.Add(ref staleReads, found < write.Revision ? 1 : 0);
    }

    /// <summary>
    /// Traffic stands still on purpose (start, pause key): the time until the next response is not a pause of the
    /// cluster.
    /// </summary>
    public void ForgetPause()
    {
        lock (gate)
        {
            lastAcknowledged = 0;
        }
    }

    /// <summary>
    /// Counts the time since the last acknowledgement too: a cluster that never responds again must not look good.
    /// </summary>
    public void CloseLastPause()
    {
        lock (gate)
        {
            NotePause();
        }
    }

    public IReadOnlyList<AcknowledgedWrite> Writes()
    {
        lock (gate)
        {
            return [.. writes];
        }
    }

    private void NotePause()
    {
        long now = Stopwatch.GetTimestamp();
        if (lastAcknowledged != 0)
        {
            longestPause = Math.Max(longestPause, Stopwatch.GetElapsedTime(lastAcknowledged, now).TotalMilliseconds);
        }

        lastAcknowledged = now;
    }
}
