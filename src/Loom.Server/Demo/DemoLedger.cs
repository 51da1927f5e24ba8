using System.Diagnostics;

namespace Loom.Server.Demo;

/// <summary>One acknowledged write: the revision that the response named, and what was written there.</summary>
/// <param name="Key">The key.</param>
/// <param name="Revision">Revision of the response.</param>
/// <param name="ValueHash">Hash of the value.</param>
internal readonly record struct AcknowledgedWrite(string Key, long Revision, ulong ValueHash);

/// <summary>
/// Records what the store has acknowledged to the applications. It is kept outside every node, so that the audit can
/// check the replicas against it. It is thread-safe.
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

    /// <summary>The number of acknowledged transactions. Each counts once, however many keys it wrote.</summary>
    public long Acknowledged { get; private set; }

    public long Unknown => Interlocked.Read(ref unknown);

    public long LocalReads => Interlocked.Read(ref localReads);

    /// <summary>
    /// The number of linearizable reads of a key that had just been written, and how many of them missed that write.
    /// </summary>
    public (long Checked, long Stale) LinearizableReads =>
        (Interlocked.Read(ref checkedReads), Interlocked.Read(ref staleReads));

    /// <summary>
    /// The first put of the demo's last acknowledged transaction, from any datacenter, or null if there was none. No
    /// job deletes the key of such a put.
    /// </summary>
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

    /// <summary>Records how long a write of this datacenter's application took, whatever its outcome.</summary>
    public void NoteWait(string datacenter, TimeSpan wait)
    {
        lock (gate)
        {
            slowest[datacenter] =
                wait > slowest.GetValueOrDefault(datacenter) ? wait : slowest.GetValueOrDefault(datacenter);
        }
    }

    /// <summary>
    /// Returns the longest time in ms that a write of the demo has taken since the last call, in any datacenter other
    /// than <paramref name="except"/>, and resets the times.
    /// </summary>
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

    /// <summary>
    /// Counts a write whose error does not say whether it was applied. It is neither acknowledged nor lost.
    /// </summary>
    public void CountUnknown() => Interlocked.Increment(ref unknown);

    public void CountRead() => Interlocked.Increment(ref localReads);

    /// <summary>
    /// Counts a linearizable read that started after this write was acknowledged. The read is stale if the revision
    /// that it <paramref name="found"/> is older than the write's.
    /// </summary>
    public void CheckRead(AcknowledgedWrite write, long found)
    {
        Interlocked.Increment(ref checkedReads);
        Interlocked.Add(ref staleReads, found < write.Revision ? 1 : 0);
    }

    /// <summary>
    /// Keeps the time until the next acknowledged write out of the longest pause between writes, which the demo
    /// reports. Call it when the traffic stops on purpose, as with the pause key, because that is no pause of the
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
    /// Counts the time since the last acknowledged write towards the longest pause that the demo reports, so that a
    /// cluster that never responds again does not look good.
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
