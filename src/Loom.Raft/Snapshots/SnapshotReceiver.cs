using System.Net.Sockets;
using Loom.Raft.Diagnostics;
using Loom.Raft.Platform;
using Loom.Raft.Transport;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Snapshots;

/// <summary>
/// Downloads a snapshot from another member whenever the replica needs one, and never gives up while that need lasts
/// (rule S4).
/// </summary>
/// <remarks>
/// <para>It chooses a source, connects to it, and lets <see cref="SnapshotDownload"/> write the chunks beside the
/// present state. If the connection breaks, it reconnects with backoff and resumes. If the source has no snapshot or
/// sends damaged data, it asks the next one. At the end it hands the complete snapshot to the replica.</para>
/// <para>A thread of the host calls <see cref="Run"/>, and the consensus loop says through <see cref="Want"/> what is
/// needed.</para>
/// </remarks>
internal sealed class SnapshotReceiver
{
    private readonly IReceivingReplica replica;
    private readonly FetchLimits limits;
    private readonly Func<long> now;
    private readonly ILogger log;
    private readonly object gate = new();
    private readonly Signal changed = new();
    private readonly SourceChoice choice;
    private readonly SnapshotDownload download;
    private readonly List<IStateInstallation> settled = [];
    private long? wanted;
    private long unwantedSince;
    private bool handedOver;
    private bool beginAnew;
    private int refusals;
    private volatile string? tooLarge;
    private volatile bool stopping;
    private volatile bool isExhausted;

    public SnapshotReceiver(MemberId self, IReceivingReplica replica, FetchLimits limits, Func<long> now, ILogger log)
    {
        this.replica = replica;
        this.limits = limits;
        this.now = now;
        this.log = log;
        choice = new SourceChoice(self);
        download = new SnapshotDownload(replica, limits, choice, now, log);
    }

    /// <summary>The progress of the download, or null if there is none.</summary>
    public SnapshotProgress? Progress => download.Progress;

    /// <inheritdoc cref="SourceChoice.IsExhausted"/>
    public bool LacksSource => isExhausted && Progress is null && tooLarge is null;

    /// <summary>
    /// A text with the memory that is needed, while the offered state cannot fit into this process. Otherwise it is null.
    /// </summary>
    public string? TooLarge => Progress is null ? tooLarge : null;

    /// <summary>
    /// Says that the replica needs a state at <paramref name="minIndex"/> or later. Null says that it no longer needs
    /// one.
    /// </summary>
    public void Want(long? minIndex)
    {
        lock (gate)
        {
            if (wanted == minIndex)
            {
                return;
            }
            if (minIndex is null)
            {
                unwantedSince = now();
            }
            else
            {
                beginAnew |= wanted is null;
            }
            wanted = minIndex;
        }
        changed.Set();
        if (minIndex is null)
        {
            replica.HangUp();
        }
    }

    /// <summary>
    /// Says that the replica has installed the snapshot that was handed over, or does not want it. The receiver's
    /// thread then disposes of the installation.
    /// </summary>
    public void Settled(IStateInstallation installation)
    {
        lock (gate)
        {
            handedOver = false;
            beginAnew = true;
            settled.Add(installation);
        }
        changed.Set();
    }

    /// <summary>
    /// Makes <see cref="Run"/> return, whatever it is waiting for, unless it is stuck in a call of the state machine.
    /// </summary>
    public void Stop()
    {
        stopping = true;
        changed.Set();
        replica.HangUp();
    }

    /// <summary>
    /// Downloads snapshots as they are needed, until <see cref="Stop"/> is called. It blocks the calling thread.
    /// </summary>
    public void Run()
    {
        try
        {
            while (!stopping)
            {
                DisposeSettled();
                if (Need() is { } minIndex)
                {
                    isExhausted = choice.IsExhausted(now(), replica.Candidates());
                    FetchOnce(minIndex);
                }
                else
                {
                    isExhausted = false;
                    Idle();
                }
            }
        }
        finally
        {
            download.Drop();
            DisposeSettled();
        }
    }

    private void DisposeSettled()
    {
        IStateInstallation[] done;
        lock (gate)
        {
            if (settled.Count == 0)
            {
                return;
            }
            done = [.. settled];
            settled.Clear();
        }
        foreach (IStateInstallation one in done)
        {
            one.Dispose();
        }
        // If the snapshot was discarded, do not fetch the next one at once. The cause may need a moment to pass.
        if (!stopping)
        {
            _ = changed.Wait(limits.Pause);
        }
    }

    private void Idle()
    {
        bool forgotten;
        lock (gate)
        {
            forgotten = wanted is null && now() - unwantedSince > limits.KeptTime;
        }
        if (forgotten)
        {
            tooLarge = null;
            refusals = 0;
            download.Drop();
        }
        _ = changed.Wait(1_000_000_000);
    }

    private long? Need()
    {
        lock (gate)
        {
            if (handedOver || wanted is null)
            {
                return null;
            }
            if (beginAnew)
            {
                choice.Begin(now());
            }
            beginAnew = false;
            return wanted;
        }
    }

    /// <summary>
    /// Returns whether to abandon the download: the receiver is stopping, no snapshot is needed any more, or a newer
    /// one is needed.
    /// </summary>
    private bool IsCancelled()
    {
        lock (gate)
        {
            return stopping || wanted is null || download.IsBelow(wanted.Value);
        }
    }

    /// <summary>
    /// Downloads from one source until the snapshot is complete, or that source delivers nothing more.
    /// </summary>
    private void FetchOnce(long minIndex)
    {
        if (download.IsBelow(minIndex))
        {
            download.Drop();
        }
        if ((download.Source ?? choice.Next(now(), replica.Candidates())) is not { } source)
        {
            _ = changed.Wait(limits.Pause);
            return;
        }
        try
        {
            AskRepeatedly(source, minIndex);
        }
        catch (InstallationException e)
        {
            download.Drop();
            if (e.IsTooLarge)
            {
                WaitForSmallerState(e.Message);
                return;
            }
            if (e.IsDamage)
            {
                log.LogError(
                    RaftEvents.SnapshotDamaged,
                    "The snapshot that member {Source} sent is damaged ({Error}); another member is asked",
                    source,
                    e.Message
                );
                choice.Damaged(now(), source);
                return;
            }
            log.LogError(
                RaftEvents.SnapshotIntakeFailed,
                e.InnerException,
                "Collecting a snapshot failed on this side; it is begun anew"
            );
            choice.Unreachable(now(), source);
            _ = changed.Wait(limits.ProblemPause);
        }
    }

    /// <summary>
    /// Logs once that the state does not fit, and pauses. The member asks again later, because the state may shrink, or
    /// its application may free memory (rule S13).
    /// </summary>
    private void WaitForSmallerState(string why)
    {
        if (tooLarge is null)
        {
            log.LogError(RaftEvents.StateTooLarge, "This member cannot catch up: {Reason}", why);
        }
        tooLarge = why;
        long until = now() + limits.PauseAfter(++refusals);
        while (!IsCancelled() && now() is var at && at < until)
        {
            _ = changed.Wait(until - at);
        }
    }

    private void AskRepeatedly(MemberId source, long minIndex)
    {
        for (int fruitless = 0; !IsCancelled(); )
        {
            long before = download.Position.Chunks;
            try
            {
                using BulkConnection connection = replica.Dial(source);
                if (download.Request(connection, source, minIndex, IsCancelled) is { } whole)
                {
                    HandOver(whole);
                }
                return;
            }
            catch (Exception e) when (e is IOException or SocketException or ObjectDisposedException)
            {
                if (IsCancelled())
                {
                    return;
                }
                fruitless = download.Position.Chunks > before ? 0 : fruitless + 1;
                if (fruitless >= limits.Attempts || (fruitless > 0 && download.Source is null))
                {
                    log.LogWarning(
                        RaftEvents.SnapshotSourceGivenUp,
                        "Member {Source} does not give its snapshot ({Reason}); another member is asked",
                        source,
                        e.Message
                    );
                    download.Drop();
                    choice.Unreachable(now(), source);
                    return;
                }
                log.LogInformation(
                    RaftEvents.SnapshotResumed,
                    "The snapshot connection to {Source} broke at {Bytes} bytes ({Reason}); it is resumed",
                    source,
                    download.Position.Bytes,
                    e.Message
                );
                long pause = Math.Min(limits.BackOffMost, limits.BackOffFirst << fruitless);
                for (long until = now() + pause; !IsCancelled() && now() is var at && at < until; )
                {
                    _ = changed.Wait(until - at);
                }
            }
        }
    }

    private void HandOver(InboundSnapshot whole)
    {
        IStateInstallation installation = whole.HandOver();
        lock (gate)
        {
            handedOver = true;
            isExhausted = false;
        }
        tooLarge = null;
        refusals = 0;
        download.Drop();
        log.LogInformation(
            RaftEvents.SnapshotReceived,
            "The snapshot of entry {Index} is here and whole: {Bytes} bytes",
            whole.Manifest.At.Index,
            whole.Position.Bytes
        );
        replica.Collected(whole.Manifest, installation);
    }
}
