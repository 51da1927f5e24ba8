using System.Net.Sockets;
using Loom.Raft.Diagnostics;
using Loom.Raft.Platform;
using Loom.Raft.Transport;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Snapshots;

/// <summary>
/// Gets a snapshot while the replica needs one (S4): chooses the source, dials it, lets <see cref="SnapshotDownload"/>
/// collect the chunks beside the present state, dials again when the connection breaks, turns to the next source when
/// one has nothing or sends damage, and hands the whole over. It never gives up while the need lasts.
/// A thread of the host runs it; the loop tells it what is needed.
/// </summary>
internal sealed class SnapshotReceiver
{
    private readonly ISnapshotNeed need;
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
    private volatile bool stopping;
    private volatile bool isExhausted;

    public SnapshotReceiver(MemberId self, ISnapshotNeed need, FetchLimits limits, Func<long> now, ILogger log)
    {
        this.need = need;
        this.limits = limits;
        this.now = now;
        this.log = log;
        choice = new SourceChoice(self);
        download = new SnapshotDownload(need, limits, choice, now, log);
    }

    /// <summary>What is on its way in, or null.</summary>
    public SnapshotProgress? Progress => download.Progress;

    /// <inheritdoc cref="SourceChoice.IsExhausted"/>
    public bool LacksSource => isExhausted && Progress is null;

    /// <summary>The replica needs a state of this index or later; null: none any more.</summary>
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
            need.HangUp();
        }
    }

    /// <summary>
    /// The replica has installed what was handed over, or does not want it: this thread disposes of it.
    /// </summary>
    public void Settled(IStateInstallation installation)
    {
        lock (gate)
        {
            (handedOver, beginAnew) = (false, true);
            settled.Add(installation);
        }
        changed.Set();
    }

    /// <summary>Ends <see cref="Run"/>, whatever it waits for, unless it is stuck in the machine.</summary>
    public void Stop()
    {
        stopping = true;
        changed.Set();
        need.HangUp();
    }

    /// <summary>The thread's work, until <see cref="Stop"/>.</summary>
    public void Run()
    {
        try
        {
            while (!stopping)
            {
                DisposeSettled();
                if (Need() is { } minIndex)
                {
                    isExhausted = choice.IsExhausted(now(), need.Candidates());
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
        // If it was discarded, the next one shall not follow in the same breath: whatever was wrong with it needs a
        // moment to pass.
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

    /// <summary>The need ended, or what is being collected does not meet it any more.</summary>
    private bool IsOff()
    {
        lock (gate)
        {
            return stopping || wanted is null || download.IsBelow(wanted.Value);
        }
    }

    /// <summary>Asks one source until it has given all, or nothing comes from it any more.</summary>
    private void FetchOnce(long minIndex)
    {
        if (download.IsBelow(minIndex))
        {
            download.Drop();
        }
        if ((download.Source ?? choice.Next(now(), need.Candidates())) is not { } source)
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

    private void AskRepeatedly(MemberId source, long minIndex)
    {
        for (int fruitless = 0; !IsOff(); )
        {
            long before = download.Position.Chunks;
            try
            {
                using BulkConnection connection = need.Dial(source);
                if (download.Ask(connection, source, minIndex, IsOff) is { } whole)
                {
                    HandOver(whole);
                }
                return;
            }
            catch (Exception e) when (e is IOException or SocketException or ObjectDisposedException)
            {
                if (IsOff())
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
                for (long until = now() + pause; !IsOff() && now() is var at && at < until; )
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
            (handedOver, isExhausted) = (true, false);
        }
        download.Drop();
        log.LogInformation(
            RaftEvents.SnapshotReceived,
            "The snapshot of entry {Index} is here and whole: {Bytes} bytes",
            whole.Manifest.At.Index,
            whole.Position.Bytes
        );
        need.Collected(whole.Manifest, installation);
    }
}
