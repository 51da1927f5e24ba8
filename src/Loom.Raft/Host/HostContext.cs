using Loom.Platform;
using Loom.Raft.Diagnostics;
using Loom.Raft.Platform;
using Loom.Raft.Replica;
using Loom.Raft.Sessions;
using Loom.Raft.Transport;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Host;

/// <summary>
/// What all threads of a member share for its whole life: the settings, the clock, the loggers and the loop's inbox.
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
        Runner = new LoopRunner(Wake, Inbox);
        Writes = new CallQueue(Wake, Inbox);
        Reads = new CallQueue(Wake, Inbox);
        Metrics = new RaftMetrics(settings.Options.Name, settings.Options.DataDirectory);
        Metrics.Observe(Date);
    }

    public HostSettings Settings { get; }

    public RaftNodeOptions Options => Settings.Options;

    public Func<long> Now { get; }

    public AgreedDate Date { get; }

    /// <summary>
    /// Finds the cluster's agreed date on a member. An observer gets that date from its source instead.
    /// </summary>
    public MemberDates Dates { get; }

    public ILogger Log => Settings.Log;

    /// <summary>A rate-limited logger, for lines that peers can cause.</summary>
    public ILogger PeerLog { get; }

    /// <summary>The signal that wakes the loop's thread.</summary>
    public Signal Wake { get; } = new();

    public Inbox Inbox { get; }

    /// <summary>Decides which thread runs the loop.</summary>
    public LoopRunner Runner { get; }

    public CallQueue Writes { get; }

    public CallQueue Reads { get; }

    public RaftMetrics Metrics { get; }

    /// <summary>
    /// The table of sessions. It belongs to the applier, and other threads only ask it for the owner of a session.
    /// </summary>
    public SessionTable Sessions { get; } = new();

    /// <summary>
    /// True while checkpoints must follow each other without a pause, because a <see cref="LogRenewal"/> waits for
    /// them.
    /// </summary>
    public bool WantsCheckpoints
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>
    /// Returns false if the data directory is gone. A checkpoint would then fail and end the member, whose memory may
    /// be the last copy of the data (rule L12).
    /// </summary>
    public Func<bool> MayCheckpoint { get; set; } = static () => true;

    /// <summary>True once the member is closing. The loop ends as soon as it sees this.</summary>
    public bool IsStopping => isStopping;

    public void Stop()
    {
        isStopping = true;
        Wake.Set();
    }

    /// <summary>Creates a background thread whose exception fails the member, and never ends the process.</summary>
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

    /// <summary>Runs a closing action. If it throws, this logs the error and returns false.</summary>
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
