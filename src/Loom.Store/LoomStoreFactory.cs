using System.Numerics;
using Loom.Core.Diagnostics;
using Loom.Core.Model;
using Loom.Platform;
using Loom.Platform.Tls;
using Loom.Raft;
using Loom.Raft.Platform;
using Loom.Raft.Rpc;
using Loom.Store.Access;
using Loom.Store.Apply;
using Loom.Store.Audit;
using Loom.Store.Backups;
using Loom.Store.Diagnostics;
using Loom.Store.Events;
using Loom.Store.Inspection;
using Loom.Store.Maintenance;
using Loom.Store.Model;
using Loom.Store.Mvcc;
using Loom.Store.Reads;
using Loom.Store.Repair;
using Loom.Store.Replica;
using Loom.Store.Storage;
using Loom.Store.Tracing;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Loom;

/// <summary>
/// Opens the replica of a store: the state machine, its records in <c>DataDirectory/records</c>, and the Raft node.
/// </summary>
/// <remarks>
/// The records are opened at their newest checkpoint, and later entries are replayed from the log. The node first locks
/// the directory, and only then opens the machine and with it the records, so that a second process never touches the
/// files of the first.
/// </remarks>
internal static class LoomStoreFactory
{
    // How long an open waits for a paused applier. After a shorter pause, the applier has found space or applies fewer
    // entries at a time.
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(1);

    /// <summary>Opens a replica.</summary>
    /// <param name="options">The options, which are copied.</param>
    /// <param name="progress">Is told each step.</param>
    /// <param name="history">The history of the replica, which callers that wait for it already hold.</param>
    /// <param name="cancellationToken">Cancels the opening.</param>
    public static async ValueTask<StoreReplica> OpenAsync(
        LoomOptions options,
        OpenProgress progress,
        StoreHistory history,
        CancellationToken cancellationToken
    )
    {
        if (options.TestReplica is StoreReplica lent)
        {
            return lent;
        }

        LoomOptions copy = options.Copy();
        Check(copy);
        ObserverDirectory? scratch = ScratchOf(copy);
        if (scratch is not null)
        {
            copy.DataDirectory = scratch.Folder;
        }

        EventJournal journal = EventKeeper.Begin();
        copy.LoggerFactory = new JournalLog(journal, copy.LoggerFactory ?? NullLoggerFactory.Instance);
        RaftNode? node = null;

        LoomStateMachine machine = new(new KeyIndex(), Records(copy, () => RecordRpc.Sources(Volatile.Read(ref node))))
        {
            History = history,
            Audit = Audit(copy),
            Room = new SnapshotRoom(scratch is not null, PowerOfTwo(copy.EffectiveRecordMemoryBytes), Log(copy)),
            Trimming = { Now = static () => MonotonicClock.Nanoseconds },
        };
        RaftNodeOptions raft = copy.ToRaft();
        PeerLogins logins = new(machine, copy.PasswordCost, TimeProvider.System);
        raft.Logins = logins;
        raft.OnLockedOut = machine.LockOut;
        raft.OnReplaced = machine.EndHistory;
        raft.OnCopying = lineage => scratch?.DeleteLeftovers(lineage);
        raft.KeepsState = () => scratch?.IsKept == true;
        raft.LastWriteIndex = () => machine.LastWriteIndex;
        raft.LacksData = () => machine.Records is IStoredRecords { Repair.LacksCopies: true };
        raft.AppliedCommands = () => machine.AppliedCommands;
        raft.ParseLeaseScope = static prefixes => new LeasedKeys(prefixes);
        raft.ErasedRevision = () => machine.Directory.ErasedRevision;
        copy.ShowRestore ??= step => progress.Begin(() => $"It {step ?? "opens the restored files"}");
        EventKeeper? events = null;
        try
        {
            raft.FormationCheck = await StartRestore
                .RunAsync(copy, copy.LoggerFactory.CreateLogger(BackupEvents.Category), cancellationToken)
                .ConfigureAwait(false);

            // This logger bypasses the journal, where lines of progress would push out notable events.
            using LoadMonitor load = new(progress, Log(options), cancellationToken);
            machine.FollowLoad = load.Follow;
            machine.Stored = new StoredStore(copy.DataDirectory) { FollowLoad = load.Follow };
            node = await RaftNode.OpenAsync(raft, machine, cancellationToken).ConfigureAwait(false);
            RecordRpc.Serve(node.Rpc, machine);

            // Only now is the directory locked and final, because a damaged one has been moved aside.
            events = new EventKeeper(journal, node, copy);
            progress.Begin(() => ReplayStep(node.Status, node.RecoveredCommitIndex));
            await WaitUntilReplayedAsync(node, cancellationToken).ConfigureAwait(false);
            if (scratch is null && copy.InitialCluster.Count <= 1 && IsAlone(node))
            {
                await WaitUntilReadyAsync(node, cancellationToken).ConfigureAwait(false);
            }
            else
            {
                RaftNode opened = node;
                machine.HasState = () => HasState(opened.Status);
            }

            logins.MarkLoaded();
            WarnAtStart(copy, node);
            StoreMetrics metrics = new(copy.Name, copy.DataDirectory);
            StoreReplica replica = new(node, machine, copy, () => Posix.FreeBytes(copy.DataDirectory), metrics: metrics)
            {
                Observer = new WriteObserver(node, copy.Name, Log(copy)),
                Events = events,
                Scratch = scratch is null ? null : new ObserverCopy(scratch, node, machine, Log(copy)),
                Certificates = MonitorCertificates(copy),
                ClusterToken = () => node.ClusterToken,
            };
            machine.Audit?.DateBy(replica.Time);
            new DashboardRpcHandlers(replica).Register(node.Rpc);
            replica.Inspector = new MemberInspector(node, replica, metrics);
            EraseProgress.Serve(replica, () => BackupSettings.HavePlace(copy) ? BackupSettings.StorageOf(copy) : null);
            LostWritesNotice.Serve(node.Rpc, replica.RaiseLostWritesAsync);
            replica.Backups = BackupSettings.HavePlace(copy) ? new Archiver(replica, node) : null;
            load.NoteOpen();
            return replica;
        }
        catch (Exception exception)
        {
            if (events is not null)
            {
                await events.DisposeAsync().ConfigureAwait(false);
            }

            if (node is not null)
            {
                await node.DisposeAsync().ConfigureAwait(false);
            }

            // The node does not close a machine that never opened, so close its audit files here.
            machine.Audit?.Files.Dispose();
            scratch?.Dispose();

            // The node has closed the machine and its records. If the applier hangs, the records stay open.
            if (FileFailure(exception) is { } cause)
            {
                throw new LoomException(
                    LoomErrorCode.CannotOpen,
                    DirectoryTrouble.Describe(copy.DataDirectory, cause),
                    WriteOutcome.NotApplied,
                    exception
                );
            }

            if (exception is RaftException error)
            {
                // The applier's thread refuses a replay that differs. To the caller, the store cannot be opened.
                if (
                    error is
                    {
                        Code: RaftErrorCode.Failed,
                        InnerException: RaftException { Code: RaftErrorCode.CannotOpen } refusal
                    }
                )
                {
                    error = refusal;
                }

                throw NodeErrors.Translate(error, isWrite: false, cancellationToken);
            }

            throw;
        }
    }

    /// <summary>Validates the options.</summary>
    /// <exception cref="LoomException">CannotOpen, with a message that names all faults of the options.</exception>
    public static void Check(LoomOptions options)
    {
        List<string> errors = [.. options.Errors(), .. BackupSettings.Errors(options)];
        if (errors.Count > 0)
        {
            throw new LoomException(
                LoomErrorCode.CannotOpen,
                "the options cannot be used. Nothing was opened. " + string.Join(" ", errors)
            );
        }
    }

    /// <summary>Creates the temporary folder of an observer. Returns null if this replica is a member.</summary>
    private static ObserverDirectory? ScratchOf(LoomOptions options)
    {
        try
        {
            return options.Seeds.Count == 0 ? null : new ObserverDirectory(options.DataDirectory);
        }
        catch (RaftException exception)
        {
            throw NodeErrors.Translate(exception, isWrite: false, CancellationToken.None);
        }
    }

    /// <summary>
    /// Starts to monitor the certificates of the peer port, or returns null if that has no TLS. It needs no logger for
    /// the files, because the node has opened them too and logs their renewals.
    /// </summary>
    private static CertificateMonitor? MonitorCertificates(LoomOptions options)
    {
        if (options.PeerTls is not { } tls)
        {
            return null;
        }

        try
        {
            TlsFiles files = new(tls, static () => MonotonicClock.Nanoseconds, NullLogger.Instance);
            return new CertificateMonitor(
                "peer",
                () => CertificateReport.InUse("peer", files),
                StoreMetrics.MeterOf(options.Name, options.DataDirectory),
                Log(options),
                TimeProvider.System
            );
        }
        catch (TlsFileException exception)
        {
            throw new LoomException(LoomErrorCode.CannotOpen, $"{exception.Message}; {exception.Fix}.");
        }
    }

    /// <summary>
    /// Returns whether this node is the only member of a formed cluster. The options cannot tell: a first member whose
    /// directory was emptied has no cluster yet, or is not in the one that it joins.
    /// </summary>
    private static bool IsAlone(RaftNode node) =>
        node.Status is { ClusterId: not 0 } status
        && node.Configuration.Members is [var only]
        && only.Id == status.MemberId;

    /// <summary>
    /// Returns the file error that made an open fail, also if one of the member's threads has met it, or null if the
    /// cause was another.
    /// </summary>
    private static Exception? FileFailure(Exception? failure) =>
        failure switch
        {
            IOException or UnauthorizedAccessException => failure,
            RaftException { Code: RaftErrorCode.Failed } or LoomException { Code: LoomErrorCode.MemberFailed } =>
                FileFailure(failure.InnerException),
            _ => null,
        };

    private static void WarnAtStart(LoomOptions options, RaftNode node)
    {
        ILogger log = Log(options);

        // These checks need the cluster's configuration. Before its cluster has formed, a member knows only its own
        // list.
        if (
            options.Seeds.Count > 0
            || node.Status.ClusterId == 0
            || node.Configuration is not { Members.Count: > 0 } cluster
        )
        {
            return;
        }

        if (ListedMembers.Contradiction(options, cluster) is { } contradiction)
        {
            log.LogWarning(StoreEvents.MembersDiffer, "{Contradiction}", contradiction);
        }

        if (ListedMembers.FormsAlone(options, cluster) is { } alone)
        {
            log.LogWarning(StoreEvents.MembersDiffer, "{FirstFlags}", alone);
        }

        if (PreferredDatacenterCheck.Unknown(SharedSetting.InForce(cluster, options), cluster) is { } unknown)
        {
            log.LogWarning(StoreEvents.UnknownDatacenter, "{Unknown}", unknown);
        }
    }

    /// <summary>
    /// Returns whether the member has applied something, and is not a learner that is still copying data. It is asked
    /// only until it is true once: a member that later falls behind, or stops on a full disk, serves what it has,
    /// however stale.
    /// </summary>
    private static bool HasState(RaftNodeStatus status) =>
        status.AppliedIndex > 0 && status.Role != ReplicaRole.Learner;

    private static string ReplayStep(RaftNodeStatus status, long committed) =>
        status.Problem is { } problem
            ? $"It waits: {problem.TrimEnd('.')}"
            : FormattableString.Invariant(
                $"It has applied {status.AppliedIndex:N0} of {Math.Max(committed, status.CommitIndex):N0} entries of its log"
            );

    /// <summary>
    /// Waits until a restarted member has replayed all that it knew to be committed, so that a local read never sees a
    /// half-replayed log. It does not wait for later entries, which a leader will send or has sent already.
    /// </summary>
    /// <remarks>
    /// On a full disk the member opens with as much as fits, once the applier has made no progress for a second
    /// (rule S6). The space of what the previous process had applied is still reserved, and the status says why no more
    /// is applied.
    /// </remarks>
    private static async Task WaitUntilReplayedAsync(RaftNode node, CancellationToken cancellationToken)
    {
        long known = node.RecoveredCommitIndex;
        long stoodAt = -1;
        using CancellationTokenSource waiting = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        while (true)
        {
            Task replayed = node.WaitAsync(
                status => status.AppliedIndex >= known || status.ApplyPause is not null,
                waiting.Token
            );

            // If no member can supply a state, or it cannot fit, this wait would never end. So open anyway, and let the
            // member say what to do.
            while (
                await Task.WhenAny(replayed, Task.Delay(Timeout, CancellationToken.None)).ConfigureAwait(false)
                != replayed
            )
            {
                if (node.Status is { LacksSource: true, AppliedIndex: 0 } or { StateTooLarge: not null })
                {
                    await waiting.CancelAsync().ConfigureAwait(false);
                    return;
                }
            }

            await replayed.ConfigureAwait(false);
            RaftNodeStatus status = node.Status;
            if (status.AppliedIndex >= known || (status.ApplyPause is not null && status.AppliedIndex == stoodAt))
            {
                return;
            }

            stoodAt = status.AppliedIndex;
            await Task.Delay(Timeout, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Waits until a cluster of one member leads and has applied its whole log, so that every call works and reads miss
    /// nothing. On a full disk it opens without that, as a member of a larger cluster does.
    /// </summary>
    private static async Task WaitUntilReadyAsync(RaftNode node, CancellationToken cancellationToken)
    {
        // A paused log cannot store this member's vote for itself, so no leader would come.
        await node.WaitAsync(static status => !status.Leader.IsNone || status.LogPause is not null, cancellationToken)
            .ConfigureAwait(false);
        while (node.Status.LogPause is null)
        {
            try
            {
                await ((IRaftNode)node).ReadIndexAsync(cancellationToken).ConfigureAwait(false);
                return;
            }
            catch (RaftException error) when (error.Code == RaftErrorCode.Failed && node.Status.Failure is not null)
            {
                // This call throws with the cause of the failure, which the error of a read does not name.
                await node.WaitAsync(static _ => false, cancellationToken).ConfigureAwait(false);
            }
            catch (RaftException error)
                when (error.Code == RaftErrorCode.DeadlineExceeded && !cancellationToken.IsCancellationRequested)
            {
                // A long replay takes longer than a read may wait, so try again. Only the caller's token limits an
                // open.
                if (node.Status.ApplyPause is not null || node.Status.LogPause is not null)
                {
                    return;
                }
            }
        }
    }

    /// <summary>Creates the directory of a member's records.</summary>
    /// <param name="options">The member's options.</param>
    /// <param name="sources">Returns the other members, from which a damaged record can be fetched.</param>
    internal static RecordDirectory Records(LoomOptions options, Func<IReadOnlyList<CopySource>?> sources)
    {
        ILogger log = Log(options);
        return new RecordDirectory(
            Path.Combine(options.DataDirectory, "records"),
            new RecordStoreOptions
            {
                MemoryBytes = PowerOfTwo(options.EffectiveRecordMemoryBytes),
                BeforeAllocate = options.BeforeAllocateRecords,
                Sources = sources,
                Log = log,
            },
            error =>
                log.LogCritical(
                    StoreEvents.RecordStoreFailed,
                    error,
                    "The record store has failed; this member serves nothing more. {Advice}",
                    error.GetBaseException() is OutOfMemoryException
                        ? Raft.Model.OutOfMemory.Advice
                        : "Fix the disk and restart it: it goes on from its last checkpoint and the log."
                ),
            log
        );
    }

    private static AuditFeed? Audit(LoomOptions options) =>
        options.AuditRetentionBytes == 0
            ? null
            : new AuditFeed(new AuditFiles(options.DataDirectory, options.AuditRetentionBytes), Log(options));

    private static ILogger Log(LoomOptions options) =>
        (options.LoggerFactory ?? NullLoggerFactory.Instance).CreateLogger("Loom.Store");

    private static long PowerOfTwo(long bytes) => 1L << BitOperations.Log2((ulong)bytes);
}
