using Loom.Platform;
using Loom.Raft.Diagnostics;
using Loom.Raft.Platform;
using Loom.Raft.Replica;
using Loom.Raft.Sessions;
using Loom.Raft.Transport;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Host;

/// <summary>
/// What all threads of a member share from the first moment to the last: settings, clock, logs, and the loop's inbox.
/// </summary>
internal sealed class HostContext
{
    private volatile bool isStopping;

    public HostContext(HostSettings settings)
    {
        Settings = settings;
        Now = settings.Now;
        Date = new AgreedDate(settings.Now, settings.Date);
        Dates = new MemberDates(Date, settings.Seed | 1, settings.Channels.SilenceLimit);
        PeerLog = new BoundedLog(settings.Log, settings.Now, burst: 50, pause: 2_000_000_000);
        Inbox = new Inbox(Wake);
        Turn = new LoopTurn(Wake, Inbox);
        Writes = new CallQueue(Wake, Inbox);
        Reads = new CallQueue(Wake, Inbox);
        Metrics = new RaftMetrics(settings.Options.Name, settings.Options.DataDirectory);
        Metrics.Observe(Date);
    }

    public HostSettings Settings { get; }

    public RaftNodeOptions Options => Settings.Options;

    public Func<long> Now { get; }

    public AgreedDate Date { get; }

    /// <summary>Finds the agreed date on a member. An observer has it from its source.</summary>
    public MemberDates Dates { get; }

    public ILogger Log => Settings.Log;

    /// <summary>For what peers say and cause.</summary>
    public ILogger PeerLog { get; }

    /// <summary>Wakes the loop.</summary>
    public Signal Wake { get; } = new();

    public Inbox Inbox { get; }

    /// <summary>Who runs the loop.</summary>
    public LoopTurn Turn { get; }

    public CallQueue Writes { get; }

    public CallQueue Reads { get; }

    public RaftMetrics Metrics { get; }

    /// <summary>The applier's. Other threads only ask it for owners.</summary>
    public SessionTable Sessions { get; } = new();

    /// <summary>Checkpoints are to follow each other without a pause, because a <see cref="LogRenewal"/> waits for them.</summary>
    public bool WantsCheckpoints
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>It is false if the data directory is gone. A checkpoint would then fail, and end what may be the last copy (L12).</summary>
    public Func<bool> MayCheckpoint { get; set; } = static () => true;

    /// <summary>The loop ends as soon as it sees this.</summary>
    public bool IsStopping => isStopping;

    public void Stop()
    {
        isStopping = true;
        Wake.Set();
    }

    /// <summary>A thread whose failure ends the member, never the process.</summary>
    public Thread NewThread(string name, Action run) =>
        new(() =>
        {
            try
            {
                run();
            }
            catch (Exception e)
            {
                Inbox.Post(new HostFailed(e));
            }
        })
        {
            IsBackground = true,
            Name = name,
        };

    /// <summary>False: it failed, and the log says why.</summary>
    public bool TryClose(string what, Action close)
    {
        try
        {
            close();
            return true;
        }
        catch (Exception e)
        {
            Log.LogError(RaftEvents.CloseFailed, e, "Closing the {What} failed", what);
            return false;
        }
    }
}
