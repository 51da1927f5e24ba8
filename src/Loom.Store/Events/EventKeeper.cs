using Loom.Core.Diagnostics;
using Loom.Raft;
using Loom.Raft.Platform;
using Loom.Store.Model;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Loom.Store.Events;

/// <summary>
/// Maintains the event journal of an open member: it polls the member's status for changes, and saves new events to the
/// file. It has its own thread, so a hanging disk delays nothing else. Create it after the data directory is locked,
/// and dispose of it before the lock is released.
/// </summary>
internal sealed class EventKeeper : IAsyncDisposable
{
    private const long PauseNanoseconds = 200_000_000;

    // How long closing waits for the last write. After that the member closes without it.
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    private readonly EventJournal journal;
    private readonly IRaftNode node;
    private readonly JournalFile file;
    private readonly ILogger log;
    private readonly StatusChanges changes;

    // This is not a task, because each wait for a task would spin and yield first, five times a second.
    private readonly Signal stopping = new();
    private readonly Task running;
    private volatile bool isAbandoned;
    private bool hasComplained;

    public EventKeeper(EventJournal journal, IRaftNode node, LoomOptions options)
    {
        this.journal = journal;
        this.node = node;
        file = new JournalFile(options.DataDirectory);
        log = LogOf(journal);
        changes = new StatusChanges(log, options);
        Cluster = new ClusterEvents(journal, node, options);
        Restore();
        TickChanges();
        Save();
        running = Task.Factory.StartNew(
            Run,
            CancellationToken.None,
            TaskCreationOptions.LongRunning | TaskCreationOptions.RunContinuationsAsynchronously,
            TaskScheduler.Default
        );
    }

    /// <summary>Gathers the events of all members.</summary>
    public ClusterEvents Cluster { get; }

    /// <summary>
    /// Creates the journal for a member that is starting. The journal stays in memory until the member is open.
    /// </summary>
    public static EventJournal Begin()
    {
        EventJournal journal = new(TimeProvider.System);
        LogOf(journal).LogInformation(JournalEvents.MemberStarted, "This member starts");
        return journal;
    }

    /// <summary>
    /// Records who asked for a change of the members or of a setting, because the replicated log does not say that.
    /// </summary>
    public void ChangeAsked(string caller, string what, string steps) =>
        log.LogInformation(
            JournalEvents.MemberChangeAsked,
            "{Caller} asks this member to change {What}: {Steps}",
            caller,
            what,
            steps
        );

    /// <summary>
    /// Records who reads a backup. The audit feed records that too, but only while there is a quorum.
    /// </summary>
    public void BackupOpened(string caller, Revision revision) =>
        log.LogInformation(
            JournalEvents.BackupOpened,
            "{Caller} reads a backup of revision {Revision} from this member",
            caller,
            revision.Number
        );

    public bool HasGivenBackupSince(DateTimeOffset time) =>
        journal.Since(time).Exists(kept => kept.Id == JournalEvents.BackupOpened);

    public async ValueTask DisposeAsync()
    {
        Cluster.Dispose();
        stopping.Set();
        await new DroppedErrors(log)
            .AwaitAsync(running.WaitAsync(Timeout), "keep the events of this member")
            .ConfigureAwait(false);
        isAbandoned = true;
    }

    private static ILogger LogOf(EventJournal journal)
    {
        using JournalLog logs = new(journal, NullLoggerFactory.Instance);
        return logs.CreateLogger("Loom.Store");
    }

    private void Restore()
    {
        KeptEvent?[] saved = [];
        Try(() => saved = file.Read());
        journal.Restore(saved);
        KeptEvent[] before = [.. saved.OfType<KeptEvent>().OrderBy(kept => kept.Number)];
        if (
            before.LastOrDefault(kept => kept.Id == JournalEvents.MemberStarted || kept.Id == JournalEvents.MemberStops)
                is { } last
            && last.Id != JournalEvents.MemberStops
        )
        {
            log.LogWarning(
                JournalEvents.StopNotRecorded,
                "The process before this one recorded no stop: it was killed, or its machine or disk failed"
            );
        }
    }

    private void Run()
    {
        using (file)
        {
            while (!stopping.Wait(PauseNanoseconds))
            {
                TickChanges();
                Save();
            }

            TickChanges();
            log.LogInformation(JournalEvents.MemberStops, "This member stops");
            Save();
        }
    }

    /// <summary>
    /// Writes the member's new events to the journal's file. Events that a failure leaves unsaved are retried at the
    /// next poll of the member's status.
    /// </summary>
    private void Save() =>
        Try(() =>
        {
            // Once closing has given up on this thread, the directory may belong to another process.
            foreach ((int slot, KeptEvent kept) in journal.Unsaved().TakeWhile(_ => !isAbandoned))
            {
                file.Write(slot, kept);
                journal.Saved(slot, kept);
            }
        });

    private void Try(Action use)
    {
        try
        {
            use();
        }
        catch (Exception exception) when (DiskFailure.Is(exception))
        {
            if (!hasComplained)
            {
                hasComplained = true;
                log.LogWarning(
                    JournalEvents.JournalNotKept,
                    "The file of events cannot be used, so a restart may lose events: {Reason}",
                    exception.Message
                );
            }
        }
    }

    private void TickChanges()
    {
        RaftNodeStatus status = node.Status;
        changes.Tick(status, status.Listed ?? node.Configuration);
    }
}
