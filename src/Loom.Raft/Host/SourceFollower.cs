using System.Net.Sockets;
using Loom.Raft.Diagnostics;
using Loom.Raft.Model;
using Loom.Raft.Observers;
using Loom.Raft.Platform;
using Loom.Raft.Replica;
using Loom.Raft.Snapshots;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Host;

/// <summary>The threads of an observer that keep it connected: one receives, one sends, and one looks for the way home.</summary>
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

    // Of the state that is in force, if no backup has kept it yet.
    private HistoryPosition unkept;
    private string? obstacle;
    private volatile bool isBetweenHistories;
    private volatile SourceConnection? current;
    private volatile string? problem = "no seed has responded yet";

    /// <param name="context">What the observer's threads share.</param>
    /// <param name="board">Its status.</param>
    /// <param name="machine">Collects snapshots.</param>
    /// <param name="fed">What waits for the applier.</param>
    /// <param name="found">Told the cluster's id before each source sends anything.</param>
    public SourceFollower(
        HostContext context,
        StatusBoard board,
        IReplicatedStateMachine machine,
        FedEntries fed,
        Action<ulong> found
    )
    {
        (this.context, this.board, this.fed, this.found) = (context, board, fed, found);
        receiver = new FeedReceiver(machine, Post);
        Dialler = new(
            board.Status.MemberId,
            context.Options,
            context.Settings.Channels,
            receiver,
            context.Settings.Tls,
            context.Now
        );
        clock = new SourceClock(context.Date, context.Now, context.Log);
        timeout = new SourceTimeout(context.Options.ElectionTimeout.Ticks * 100, context.Now);
        thread = context.NewThread("loom observe", Run);
    }

    public SourceDialler Dialler { get; }

    /// <summary>Why the observer has no source, or null.</summary>
    public string? Problem =>
        problem ?? (isBetweenHistories ? "this observer copies the data of its cluster's new history" : null);

    /// <summary>The observer has left the history of its state, and has no other state yet.</summary>
    public bool IsBetweenHistories => isBetweenHistories;

    /// <inheritdoc cref="SourceClock.SourceLacksData"/>
    public bool SourceLacksData => clock.SourceLacksData;

    public SnapshotProgress? Progress => receiver.Progress;

    // Never disposed of: late threads may wait for it.
    private ManualResetEventSlim Stopped { get; } = new();

    public void Start()
    {
        thread.Start();
        if (context.Options.Datacenter is not null)
        {
            context.NewThread("loom observe home", ReturnHome).Start();
        }
    }

    /// <summary>Without a source the message is dropped. The loop hears of the loss, and sends it again.</summary>
    public void Send(object message) => current?.Send(message);

    /// <inheritdoc cref="FeedReceiver.Switched"/>
    public void Switched()
    {
        isBetweenHistories = false;
        receiver.Switched();
    }

    /// <summary>Hangs up, so that another member is dialled first. A copy of the state that is under way goes on.</summary>
    public void LeaveSource()
    {
        if (Progress is null)
        {
            current?.Dispose();
        }
    }

    /// <summary>Never waits.</summary>
    public void Stop()
    {
        Stopped.Set();
        Dialler.Close();
        current?.Dispose();
    }

    /// <summary>After <see cref="Stop"/>. False: it is stuck in the machine.</summary>
    public bool Join(TimeSpan limit) => thread.ThreadState.HasFlag(ThreadState.Unstarted) || thread.Join(limit);

    private void Run()
    {
        MemberId failed = MemberId.None;
        while (!Stopped.IsSet)
        {
            List<string> problems = [];
            List<NextHistory> offers = [];
            long began = context.Now();
            using SourceConnection? connection = Dialler.Dial(board.Status.Leader, failed, problems, offers);
            if (connection is null && Choose(offers) is { } next && TryLeaveFor(next))
            {
                continue;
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
                // Each try makes a member hold a capture and send it. This disk may be too small for good.
                _ = Stopped.Wait(
                    TimeSpan.FromTicks((new FetchLimits().ProblemPause / 100) << Math.Min(failedInstalls - 1, 5))
                );
            }

            // A source that has served for a while is replaced at once. Observers must not all dial in step.
            if (connection is null || context.Now() - began < RetryMilliseconds * 1_000_000L)
            {
                _ = Stopped.Wait(RetryMilliseconds - (int)Dialler.Draw(RetryMilliseconds / 2));
            }
        }
    }

    /// <summary>
    /// H2. No member of its own history feeds the observer. It leaves for another cluster only once that has lasted longer
    /// than an election: there is no way back.
    /// </summary>
    private NextHistory? Choose(List<NextHistory> offers) =>
        offers.Find(offer => offer.Lineage.Cluster == Dialler.ClusterId)
        ?? (
            board.Status.NoQuorum && offers.Count > 0
                ? offers.Aggregate(
                    (best, offer) => offer.Lineage.Ancestry.Continues(best.Lineage.Ancestry) ? offer : best
                )
                : null
        );

    /// <summary>H3. False: the observer stays as it is, and has paused.</summary>
    private bool TryLeaveFor(NextHistory next)
    {
        unkept = receiver.Received > 0 ? receiver.Lineage.Position : unkept;
        HistoryEnd end = new(HistoryEnd.Why(Dialler.ClusterId, next.Lineage.Cluster), !next.Lineage.Contains(unkept));
        while (board.Status.AppliedIndex < receiver.Received && !Stopped.Wait(5)) { }

        Task before = context.Options.BeforeNewHistory?.Invoke(end) ?? Task.CompletedTask;
        while (!before.IsCompleted && !Stopped.Wait(5)) { }

        if (!before.IsCompletedSuccessfully)
        {
            obstacle = $"{before.Exception?.InnerException?.Message}";
            Report([]);
            _ = Stopped.Wait(TimeSpan.FromTicks(new FetchLimits().ProblemPause / 100));
            return false;
        }

        (unkept, obstacle, isBetweenHistories) = (end.IsNewer ? default : unkept, null, true);
        Dialler.Follow(next);
        context.Turn.Bring(new HistoryLeft());
        context.Log.LogWarning(
            RaftEvents.HistoryLeft,
            "{Reason}. This observer copies the data anew, and its watches, locks and claims end",
            end.Reason
        );
        return true;
    }

    /// <summary>Returns why the connection has ended.</summary>
    private string Follow(SourceConnection connection)
    {
        string name = Dialler.Members?.Find(connection.Source)?.Label ?? $"{connection.Source}";
        found(Dialler.ClusterId);
        (current, problem, obstacle) = (connection, null, null);
        context.NewThread("loom observe send", () => connection.SendAll(clock, context.Options)).Start();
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

            failedInstalls = e is InstallationException ? failedInstalls + 1 : 0;
            return $"{name}: {e.Message.TrimEnd('.')}.";
        }
        finally
        {
            current = null;
            context.Inbox.Post(new SourceChanged(MemberId.None));
        }
    }

    /// <summary>
    /// The observer has hung up on a silent source. If that member responds soon, it was only slow, and the next source
    /// gets more time. A member that has really died must not slow the next failover.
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

    /// <summary>An applier that is behind stops the reading. The source then hangs up, and a snapshot follows.</summary>
    private void Post(ReplicaEvent happened)
    {
        while (happened is FeedBatch && fed.WaitingBytes > MostWaitingBytes && !Stopped.Wait(5)) { }

        context.Turn.Bring(happened);
        ObjectDisposedException.ThrowIf(Stopped.IsSet, this);
    }

    private void Report(List<string> problems)
    {
        problem = $"no member feeds this observer. {obstacle ?? string.Join(" ", problems.Distinct().Take(8))}";
        if (!Stopped.IsSet && problemLine.TryTake(context.Now()))
        {
            context.Log.LogWarning(RaftEvents.SourceLost, "This observer looks for a source: {Problem}", problem);
        }
    }

    private void ReturnHome()
    {
        while (!Stopped.Wait(HomeTimeouts * context.Options.ElectionTimeout))
        {
            // A snapshot would begin again.
            if (current is { } away && Progress is null && Dialler.IsAway(away.Source) && Dialler.ProbeHome())
            {
                away.Dispose();
            }
        }
    }
}
