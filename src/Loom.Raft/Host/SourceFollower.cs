using System.Net.Sockets;
using Loom.Platform;
using Loom.Raft.Diagnostics;
using Loom.Raft.Model;
using Loom.Raft.Observers;
using Loom.Raft.Replica;
using Loom.Raft.Snapshots;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Host;

/// <summary>
/// Keeps an observer connected to a source. One thread finds a source and receives from it, one sends to it, and one
/// moves the observer back to a source in its own datacenter.
/// </summary>
internal sealed class SourceFollower
{
    private const long MostWaitingBytes = 32 << 20;
    private const int RetryMilliseconds = 200;
    private const int HomeTimeouts = 5;

    private readonly HostContext context;
    private readonly FedEntries fed;
    private readonly StatusBoard board;
    private readonly Action<ulong> found;
    private readonly FeedReceiver receiver;
    private readonly SourceClock clock;
    private readonly SourceTimeout timeout;
    private readonly Thread thread;
    private readonly LogThrottle problemLine = new();
    private int failedInstalls;
    private bool isTooLarge;
    private volatile SourceConnection? current;
    private volatile string? problem = "no seed has responded yet";

    /// <summary>
    /// Creates the object that keeps an observer connected to a member that feeds it. It runs after
    /// <see cref="Start"/>.
    /// </summary>
    /// <param name="context">What the observer's threads share.</param>
    /// <param name="board">The observer's status.</param>
    /// <param name="machine">The state machine, which receives snapshots.</param>
    /// <param name="fed">The entries that wait for the applier.</param>
    /// <param name="found">Is called with the cluster's id before each source sends anything.</param>
    public SourceFollower(
        HostContext context,
        StatusBoard board,
        IReplicatedStateMachine machine,
        FedEntries fed,
        Action<ulong> found
    )
    {
        this.context = context;
        this.board = board;
        this.fed = fed;
        this.found = found;
        receiver = new FeedReceiver(machine, Post) { OnCopying = context.Options.OnCopying };
        Dialler = new(
            board.Status.MemberId,
            context.Options,
            context.Settings.Channels,
            receiver,
            LastWriteIndex,
            context.Settings.Tls,
            context.Now
        );
        clock = new SourceClock(context.Date, context.Now, context.Log);
        timeout = new SourceTimeout(context.Options.ElectionTimeout.Ticks * 100, context.Now);
        thread = context.NewThread("loom observe", Run);
    }

    public SourceDialler Dialler { get; }

    /// <summary>The reason why the observer has no source, or null if it has one.</summary>
    public string? Problem => problem;

    /// <inheritdoc cref="SourceClock.SourceLacksData"/>
    public bool SourceLacksData => clock.SourceLacksData;

    public SnapshotProgress? Progress => receiver.Progress;

    // This is never disposed, because threads that end late may still wait on it.
    private ManualResetEventSlim Stopped { get; } = new();

    public void Start()
    {
        thread.Start();
        if (context.Options.Datacenter is not null)
        {
            context.NewThread("loom observe home", ReturnHome).Start();
        }
    }

    /// <summary>
    /// Sends a message to the source. Without a source the message is dropped, and the loop, which learns of the loss,
    /// sends it again.
    /// </summary>
    public void Send(object message) => current?.Send(message);

    /// <inheritdoc cref="SourceConnection.ReportIfWanted"/>
    public void ReportIfWanted() => current?.ReportIfWanted();

    /// <inheritdoc cref="FeedReceiver.Switched"/>
    public void Switched() => receiver.Switched();

    /// <summary>
    /// Disconnects from the source, so that another member is dialled first. It does nothing while a snapshot is being
    /// copied.
    /// </summary>
    public void LeaveSource()
    {
        if (Progress is null)
        {
            current?.Dispose();
        }
    }

    /// <summary>Tells the threads to end, without waiting for them.</summary>
    public void Stop()
    {
        Stopped.Set();
        Dialler.Close();
        current?.Dispose();
    }

    /// <summary>
    /// Waits for the receiving thread to end after <see cref="Stop"/>. Returns false if it is stuck in the state
    /// machine.
    /// </summary>
    public bool Join(TimeSpan limit) => thread.ThreadState.HasFlag(ThreadState.Unstarted) || thread.Join(limit);

    private void Run()
    {
        MemberId failed = MemberId.None;
        while (!Stopped.IsSet)
        {
            List<string> problems = [];
            List<ulong> successors = [];
            long began = context.Now();
            using SourceConnection? connection = Dialler.Dial(board.Status.Leader, failed, problems, successors);

            // There is no way back, so the observer must have lacked a source for longer than an election takes.
            if (connection is null && successors is [var successor, ..] && board.Status.NoQuorum)
            {
                End(successor);
                return;
            }

            // This copy does not know that authentication is enabled, so it would serve callers without a login.
            if (
                connection is null
                && Dialler.LoginProblem is { } rejection
                && context.Options.Logins?.Need == LoginNeed.None
            )
            {
                EndWithoutLogin(rejection);
                return;
            }

            if (connection is not null)
            {
                problems = [Follow(connection)];
                failed = connection.Source;
            }

            Report(problems);
            while (receiver.AwaitsSwitch && !Stopped.Wait(5)) { }

            if (connection is not null && failedInstalls > 0)
            {
                _ = Stopped.Wait(TimeSpan.FromTicks(new FetchLimits().PauseAfter(failedInstalls) / 100));
            }

            // A source that has served for a while is replaced at once. Otherwise wait, with jitter, so that observers
            // do not all dial at the same time.
            if (connection is null || context.Now() - began < RetryMilliseconds * 1_000_000L)
            {
                _ = Stopped.Wait(RetryMilliseconds - (int)Dialler.Draw(RetryMilliseconds / 2));
            }
        }
    }

    /// <summary>
    /// Returns the index of the last entry that must not be lost. Each entry that is not applied yet may be such a one.
    /// </summary>
    private long LastWriteIndex() =>
        board.Status.AppliedIndex < receiver.Received ? receiver.Received : context.Options.LastWriteIndex();

    /// <summary>
    /// Ends the observer for good, because another history has replaced its own (rule H2). That history has all of the
    /// observer's writes, so nothing is lost when the process stops and the observer deletes its copy.
    /// </summary>
    private void End(ulong successor)
    {
        string reason =
            successor == Dialler.ClusterId
                ? $"The cluster {successor:x} has lost entries that it had committed: its members run on older copies of their disks"
                : $"The cluster {Dialler.ClusterId:x} was restored or recovered, and {successor:x} takes its place";
        problem = reason;
        context.Options.OnReplaced?.Invoke(reason);
        context.Runner.Bring(
            new HostFailed(new RaftException(RaftErrorCode.NewHistory, $"{reason}. Start this process again."))
        );
    }

    /// <summary>Ends an observer that was connected before authentication was enabled, and cannot log in (rule N9).</summary>
    private void EndWithoutLogin(string rejection)
    {
        problem = rejection;
        string reason = $"The cluster rejects this observer: {rejection}. Then start it again.";
        context.Options.OnLockedOut?.Invoke(reason);
        context.Runner.Bring(new HostFailed(new RaftException(RaftErrorCode.Failed, reason)));
    }

    /// <summary>
    /// Receives entries and snapshots from the member that feeds this observer until the connection ends. Returns a
    /// text that says why it ended.
    /// </summary>
    private string Follow(SourceConnection connection)
    {
        string name = Dialler.Members?.Find(connection.Source)?.Label ?? $"{connection.Source}";
        found(Dialler.ClusterId);
        current = connection;
        problem = null;
        context.NewThread("loom observe send", () => connection.SendAll(clock, context.Options, Applied)).Start();
        context.Log.LogInformation(RaftEvents.SourceFound, "The member {Source} feeds this observer", name);
        try
        {
            Post(new SourceChanged(connection.Source));
            receiver.ReceiveAll(connection, Dialler.ClusterId, clock, timeout);
            return "";
        }
        catch (Exception e)
            when (e is IOException or SocketException or ObjectDisposedException or InstallationException)
        {
            if (e.GetBaseException() is SocketException { SocketErrorCode: SocketError.TimedOut })
            {
                CheckSuspicion(connection.Source);
                Dialler.Suspect(connection.Source);
            }

            NoteTooLarge(e);
            failedInstalls = e is InstallationException ? failedInstalls + 1 : 0;
            return $"{name}: {e.Message.TrimEnd('.')}.";
        }
        finally
        {
            current = null;
            context.Inbox.Post(new SourceChanged(MemberId.None));
        }
    }

    /// <summary>Logs once that the cluster's state cannot fit into this process (rule S13).</summary>
    private void NoteTooLarge(Exception end)
    {
        bool wasTooLarge = isTooLarge;
        isTooLarge = end is InstallationException { IsTooLarge: true };
        if (isTooLarge && !wasTooLarge)
        {
            context.Log.LogError(RaftEvents.StateTooLarge, "This observer cannot catch up: {Reason}", end.Message);
        }
    }

    /// <summary>
    /// Probes a source that the observer has left because it was silent. If that member responds soon, it was only
    /// slow, and the next source gets a longer timeout. A member that has really died must not slow down the next
    /// failover.
    /// </summary>
    private void CheckSuspicion(MemberId source)
    {
        long silence = timeout.Current;
        long until = context.Now() + timeout.Longest;
        context
            .NewThread("loom observe probe", () =>
            {
                if (Dialler.Responds(source) && context.Now() <= until)
                {
                    timeout.NoteFalseAlarm(silence);
                }
            })
            .Start();
    }

    /// <summary>
    /// Passes an event to the loop, and blocks while the applier is too far behind. Reading then stops, so the source
    /// disconnects, and a snapshot follows.
    /// </summary>
    private void Post(ReplicaEvent happened)
    {
        while (happened is FeedBatch && fed.WaitingBytes > MostWaitingBytes && !Stopped.Wait(5)) { }

        context.Runner.Bring(happened);
        ObjectDisposedException.ThrowIf(Stopped.IsSet, this);
    }

    /// <summary>
    /// Returns how far this observer has come. A snapshot counts as activity, because bulk work would otherwise outrun
    /// the entries that the source keeps meanwhile, and the copy would start again.
    /// </summary>
    private AppliedReport Applied() =>
        new(board.Status.AppliedIndex, Progress is null ? context.Options.AppliedCommands() : context.Now());

    private void Report(List<string> problems)
    {
        // Each member gives the same long advice to an observer that is ahead, and nothing else matters then.
        string? ahead = problems.Find(one => one.Contains(ObserverVisits.Advice, StringComparison.Ordinal));
        problem = $"no member feeds this observer. {ahead ?? string.Join(" ", problems.Distinct().Take(8))}";
        if (!Stopped.IsSet && !isTooLarge && problemLine.TryTake(context.Now()))
        {
            context.Log.LogWarning(RaftEvents.SourceLost, "This observer looks for a source: {Problem}", problem);
        }
    }

    private void ReturnHome()
    {
        while (!Stopped.Wait(HomeTimeouts * context.Options.ElectionTimeout))
        {
            // Do not switch during a snapshot, which would have to start again.
            if (current is { } away && Progress is null && Dialler.IsAway(away.Source) && Dialler.ProbeHome())
            {
                away.Dispose();
            }
        }
    }
}
