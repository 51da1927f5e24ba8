using Loom.Platform;
using Loom.Platform.Tls;
using Loom.Raft.Diagnostics;
using Loom.Raft.Host;
using Loom.Raft.Model;
using Loom.Raft.Platform;
using Loom.Raft.Proposals;
using Loom.Raft.Replica;
using Loom.Raft.Snapshots;
using Loom.Raft.Transport;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Loom.Raft;

/// <summary>
/// Runs one replica of a replicated state machine in this process. It is the entry point to Loom.Raft: propose a
/// payload on any member, and every member applies it to its <see cref="IReplicatedStateMachine"/> in the same order.
/// </summary>
/// <remarks>
/// Any thread may call any method, and the continuations of callers never run on the node's own threads.
/// </remarks>
public sealed class RaftNode : IRaftNode
{
    private readonly RaftHost host;
    private readonly RaftNodeOptions options;
    private readonly FormationWait formation;
    private readonly StateCaptures captures;
    private readonly object closeGate = new();
    private Task? leaving;
    private Task? closing;

    private RaftNode(RaftHost host, RaftNodeOptions options)
    {
        this.host = host;
        this.options = options;
        formation = new FormationWait(host, options);
        captures = new StateCaptures(host, options);
    }

    /// <summary>The wall-clock date on which the members agree (rule T6).</summary>
    internal AgreedDate Date => host.Date;

    /// <summary>
    /// Opens the data directory and the state machine, and starts the replica. The state machine is closed when the
    /// node is disposed.
    /// </summary>
    /// <remarks>
    /// The task completes when the replica runs. A cluster that is not formed yet forms in the background. Use
    /// <see cref="WaitForLeaderAsync"/> to wait for it, and <see cref="RaftNodeStatus.Problem"/> to see what delays it.
    /// </remarks>
    /// <exception cref="RaftException">CannotOpen or Corruption. The message says what is wrong and what to
    /// do.</exception>
    public static Task<RaftNode> OpenAsync(
        RaftNodeOptions options,
        IReplicatedStateMachine machine,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(machine);
        return OpenAsync(SettingsFor(options, RandomId.Next()), machine, cancellationToken);
    }

    /// <summary>
    /// Opens a node with explicit settings, so that tests can supply their own files, clock and seed.
    /// </summary>
    internal static Task<RaftNode> OpenAsync(
        HostSettings settings,
        IReplicatedStateMachine machine,
        CancellationToken cancellationToken = default
    ) =>
        // Loading a large state takes minutes, and the thread pool must serve the application meanwhile.
        ForkedWork.RunAsync(
            () =>
            {
                WarnOutsideLinux(settings.Log);
                try
                {
                    RaftHost host =
                        settings.Options.Seeds.Count > 0
                            ? new ObserverHost(settings, machine)
                            : new ReplicaHost(settings, machine);
                    host.Start(cancellationToken);
                    return new RaftNode(host, settings.Options);
                }
                catch (Exception e) when (e.GetBaseException() is OutOfMemoryException)
                {
                    throw RaftException.CannotOpen($"This member cannot start. {OutOfMemory.Advice}", e);
                }
                catch (Exception e) when (e is IOException or UnauthorizedAccessException)
                {
                    throw RaftException.CannotOpen(DirectoryTrouble.Describe(settings.Options.DataDirectory, e), e);
                }
            },
            cancellationToken
        );

    internal static HostSettings SettingsFor(RaftNodeOptions options, ulong seed)
    {
        RaftNodeOptions copy = RaftNodeOptionsCheck.CopyAndValidate(options);
        return new HostSettings
        {
            Options = copy,
            Seed = seed,
            Log = copy.LoggerFactory is { } host ? new QueuedLog(host.CreateLogger("Loom.Raft")) : NullLogger.Instance,
            Channels = ChannelSettings.For(copy.HeartbeatInterval, copy.ElectionTimeout, copy.MaxProposalBytes),
            Tls = OpenTls(copy),
        };
    }

    private static void WarnOutsideLinux(ILogger log)
    {
        if (!NativeCalls.IsLinux)
        {
            log.LogWarning(
                RaftEvents.NotOnLinux,
                "Loom runs here with portable system calls, for development only. Run production on Linux: only there is durability tested"
            );
        }
    }

    /// <summary>
    /// Loads the certificate files for peers, if there are any. It runs first, so that a bad file leaves the data
    /// directory untouched.
    /// </summary>
    private static TlsFiles? OpenTls(RaftNodeOptions options)
    {
        if (options.PeerTls is null)
        {
            return null;
        }
        try
        {
            return new TlsFiles(
                options.PeerTls,
                static () => MonotonicClock.Nanoseconds,
                (options.LoggerFactory ?? NullLoggerFactory.Instance).CreateLogger("Loom.Platform.Tls")
            );
        }
        catch (TlsFileException e)
        {
            throw RaftException.CannotOpen($"The certificate for members cannot be used: {e.Message}; {e.Fix}.", e);
        }
    }

    /// <summary>Returns a random id for a new member, for use with <see cref="MemberStep.Add"/>.</summary>
    public static MemberId NewMemberId() => new(RandomId.Next() | 1);

    /// <summary>A consistent snapshot of this replica's status. It is cheap to read.</summary>
    public RaftNodeStatus Status => host.Status();

    /// <summary>
    /// The index up to which the log was known to be committed when this node was opened. No earlier process has shown
    /// anything beyond it here. It is 0 if the directory was new, or is being replaced.
    /// </summary>
    /// <remarks>
    /// The value never changes. <see cref="Status"/> has what the node has learned from its peers since.
    /// </remarks>
    public long RecoveredCommitIndex => host.RecoveredCommit;

    /// <summary>The cluster token that is stored in the data directory. The options need not name one.</summary>
    public string ClusterToken => host.Token;

    /// <summary>The configuration (the members and their roles) that is in force on this replica.</summary>
    public Configuration Configuration => host.Board.Configuration;

    /// <inheritdoc/>
    MemberRpc IRaftNode.Rpc => Rpc;

    internal MemberRpc Rpc => host.Rpc;

    /// <summary>The entries that this member has applied. An observer has no log, and must not ask.</summary>
    internal CommittedLog Committed => ((ReplicaHost)host).Committed;

    /// <inheritdoc/>
    Lineage IRaftNode.Lineage => host.Lineage;

    /// <summary>
    /// Proposes a payload, and completes when this replica has applied it, so the caller can read its own write here.
    /// By then the payload is flushed on a majority.
    /// </summary>
    /// <remarks>
    /// The payload is applied exactly once, because the node's session deduplicates its own retries after a change of
    /// leader. Cancelling stops the wait, but not the write.
    /// </remarks>
    /// <exception cref="RaftException">The call failed. Its Outcome is NotApplied if the write will never be applied,
    /// and Unknown if it may be.</exception>
    public ValueTask<ProposalResult> ProposeAsync(
        ReadOnlyMemory<byte> payload,
        CancellationToken cancellationToken = default
    ) => ProposeAsync(payload, isReserved: false, cancellationToken);

    /// <summary>
    /// Proposes a payload like <see cref="ProposeAsync(ReadOnlyMemory{byte}, CancellationToken)"/>, and can admit
    /// it even when the queues are full.
    /// </summary>
    /// <param name="payload">The bytes for the state machine.</param>
    /// <param name="isReserved">True to let the write use the reserve of full queues. Use it for writes that free
    /// space, and for writes that must not starve.</param>
    /// <param name="cancellationToken">Stops the wait, but not the write.</param>
    /// <exception cref="RaftException">The call failed. Its Outcome is NotApplied if the write will never be applied,
    /// and Unknown if it may be.</exception>
    public ValueTask<ProposalResult> ProposeAsync(
        ReadOnlyMemory<byte> payload,
        bool isReserved,
        CancellationToken cancellationToken = default
    ) => ProposeAsync(new ProposalBody(payload.Span), isReserved, null, cancellationToken);

    /// <inheritdoc/>
    ValueTask<ProposalResult> IRaftNode.ProposeAsync(
        ProposalBody body,
        bool isReserved,
        CancellationToken cancellationToken
    ) => ProposeAsync(body, isReserved, null, cancellationToken);

    /// <inheritdoc/>
    ValueTask<ProposalResult> IRaftNode.ProposeAsync(ProposalBody body, bool isReserved, ClientProposal client) =>
        ProposeAsync(body, isReserved, client, CancellationToken.None);

    /// <inheritdoc/>
    ValueTask<ProposalResult> IRaftNode.ShareAsync(
        ReadOnlySpan<byte> write,
        bool isReserved,
        CancellationToken cancellationToken
    ) =>
        host.IsFormed && write.Length <= SharedWrites.MaxWriteBytes
            ? host.Share(write, isReserved, cancellationToken)
            : ProposeAsync(new ProposalBody(write), isReserved, null, cancellationToken);

    /// <inheritdoc/>
    Sessions.SessionOwner? IRaftNode.OwnerOf(long session) => host.OwnerOf(session);

    /// <summary>
    /// Completes when this replica has applied all that was committed before the call, so that a read of the local
    /// state afterwards is linearizable. With a read lease (<see cref="Configuration.ReadLeaseDuration"/>), it sends no
    /// message.
    /// </summary>
    /// <returns>The read index, up to which the log is now applied.</returns>
    /// <exception cref="RaftException">The code is NoQuorum, DeadlineExceeded, Stopped or Failed.</exception>
    public ValueTask<long> ReadBarrierAsync(CancellationToken cancellationToken = default) =>
        host.TakeReadLease() is { } lease
            ? host.ReadBarrier(lease, cancellationToken)
            : ReadIndexAsync(cancellationToken);

    /// <inheritdoc/>
    ValueTask<long> IRaftNode.ReadIndexAsync(CancellationToken cancellationToken) => ReadIndexAsync(cancellationToken);

    /// <inheritdoc/>
    ValueTask<TimeSpan> IRaftNode.AskPaceAsync(CancellationToken cancellationToken) =>
        host.AskPaceAsync(cancellationToken);

    /// <inheritdoc/>
    ReadLease? IRaftNode.TakeReadLease(string scope) => host.TakeReadLease(scope);

    /// <inheritdoc/>
    ValueTask<long> IRaftNode.WaitForAsync(ReadLease lease, long index, CancellationToken cancellationToken) =>
        host.ReadBarrier((lease.Term, index), cancellationToken);

    /// <summary>
    /// Transfers leadership to the named voter, or to the best one if none is named. It completes when another member
    /// leads.
    /// </summary>
    public async ValueTask TransferLeadershipAsync(
        MemberId target = default,
        CancellationToken cancellationToken = default
    )
    {
        if (host is ObserverHost)
        {
            throw ObserverRefusal.OfTransfer(Configuration, Status);
        }

        await formation.WaitAsync(cancellationToken).ConfigureAwait(false);
        await AwaitTargetAsync(target, cancellationToken).ConfigureAwait(false);
        Call<bool> call = host.Calls.Transfers.TryRent() ?? throw Overloaded();
        if (!host.TryPost(new TransferRequested(new TransferRequest(target, host.Deadline, call))))
        {
            call.Fail(host.Refusal());
        }
        _ = await call.Task.AsTask().WaitAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Changes the members of the running cluster. Any member takes the call. It completes when the change is committed
    /// and in force here, and returns the configuration at that time. A new member does not vote until it has the data.
    /// </summary>
    /// <exception cref="MembershipRefusedException">The change does not fit the current members. Nothing was
    /// changed.</exception>
    /// <exception cref="RaftException">If its Outcome is Unknown, the change may still be made. It is safe to retry,
    /// because a change that is already made has no effect.</exception>
    public async ValueTask<Configuration> ChangeMembersAsync(
        MembershipChange change,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(change);
        if (host is ObserverHost)
        {
            throw ObserverRefusal.OfChange(Configuration, Status);
        }

        // The change is checked against this replica's configuration, so that must be the newest one.
        _ = await ReadIndexAsync(cancellationToken).ConfigureAwait(false);
        Call<bool> call = host.Calls.Changes.TryRent() ?? throw Overloaded();
        if (!host.TryPost(new MembershipRequested(new MembershipRequest(change, host.Deadline, call))))
        {
            call.Fail(host.Refusal());
        }
        _ = await call.Task.AsTask().WaitAsync(cancellationToken).ConfigureAwait(false);
        return Configuration;
    }

    /// <inheritdoc/>
    ValueTask<RaftSnapshot> IRaftNode.CaptureSnapshotAsync(CancellationToken cancellationToken) =>
        CaptureSnapshotAsync(cancellationToken);

    internal async ValueTask<RaftSnapshot> CaptureSnapshotAsync(CancellationToken cancellationToken = default)
    {
        await formation.WaitAsync(cancellationToken).ConfigureAwait(false);
        CapturedSnapshot captured = await captures.TakeAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            return new RaftSnapshot(SnapshotManifestCodec.Encode(captured.Manifest), captured.State, captures.Release);
        }
        catch
        {
            // An open capture would keep compaction waiting, and take the place of the next backup.
            new RaftSnapshot(default, captured.State, captures.Release).Dispose();
            throw;
        }
    }

    /// <summary>
    /// Returns the times at which the entry with this index and term passed through this member. The member remembers
    /// its last 8,192 batches in memory. The call takes no lock, and does not delay writes.
    /// </summary>
    internal EntryTimes TimesOf(long index, long term) => host.History?.Of(index, term) ?? new EntryTimes();

    /// <summary>
    /// Completes when this replica knows a leader, which means that the cluster is formed and has a quorum.
    /// </summary>
    /// <exception cref="RaftException">The node has failed or stopped.</exception>
    /// <exception cref="OperationCanceledException">The token was cancelled first.</exception>
    public Task WaitForLeaderAsync(CancellationToken cancellationToken = default) =>
        WaitAsync(static status => !status.Leader.IsNone, cancellationToken);

    /// <summary>Completes when the status meets a condition, which is tested at once and after each change.</summary>
    /// <exception cref="RaftException">The node has failed or stopped.</exception>
    /// <exception cref="OperationCanceledException">The token was cancelled first.</exception>
    public Task WaitAsync(Func<RaftNodeStatus, bool> condition, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(condition);
        return host.Board.WaitAsync(condition, cancellationToken);
    }

    /// <summary>
    /// Closes the node within five seconds. It stops accepting calls, transfers leadership, lets running calls finish,
    /// and flushes and closes the files. If <see cref="RaftNodeOptions.LeaveOnStop"/> is set, that step comes first,
    /// and has its own timeout.
    /// </summary>
    public ValueTask DisposeAsync()
    {
        lock (closeGate)
        {
            return new ValueTask(closing ??= Task.Run(CloseAsync));
        }
    }

    /// <inheritdoc/>
    Task IRaftNode.LeaveAsync() => LeaveAsync();

    private Task LeaveAsync()
    {
        lock (closeGate)
        {
            return leaving ??= host.LeaveAsync();
        }
    }

    /// <inheritdoc/>
    Task IRaftNode.RenewLogAsync() => host.RenewLogAsync();

    /// <summary>
    /// Waits for a target that is far behind to catch up. That must happen before the transfer starts, because a leader
    /// takes no writes during a transfer.
    /// </summary>
    private async Task AwaitTargetAsync(MemberId target, CancellationToken cancellationToken)
    {
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(2 * options.ElectionTimeout);
        try
        {
            await WaitAsync(now => now.Role != ReplicaRole.Leader || !now.MissingVoters.Contains(target), limit.Token)
                .ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw CallErrors.Of(RaftErrorCode.BadTransferTarget, WriteOutcome.NotApplied);
        }
    }

    private async Task CloseAsync()
    {
        await LeaveAsync().ConfigureAwait(false);
        await host.DrainAsync().ConfigureAwait(false);
        host.Dispose();
    }

    private ValueTask<ProposalResult> ProposeAsync(
        ProposalBody body,
        bool isReserved,
        ClientProposal? client,
        CancellationToken cancellationToken
    ) =>
        host.IsFormed
            ? host.Propose(body, isReserved, client, cancellationToken)
            : ProposeOnceFormedAsync(body, isReserved, client, cancellationToken);

    private ValueTask<long> ReadIndexAsync(CancellationToken cancellationToken) =>
        host.IsFormed ? host.ReadBarrier((0, 0), cancellationToken) : ReadBarrierOnceFormedAsync(cancellationToken);

    private async ValueTask<ProposalResult> ProposeOnceFormedAsync(
        ProposalBody body,
        bool isReserved,
        ClientProposal? client,
        CancellationToken cancellationToken
    )
    {
        await formation.WaitAsync(cancellationToken).ConfigureAwait(false);
        return await host.Propose(body, isReserved, client, cancellationToken).ConfigureAwait(false);
    }

    private async ValueTask<long> ReadBarrierOnceFormedAsync(CancellationToken cancellationToken)
    {
        await formation.WaitAsync(cancellationToken).ConfigureAwait(false);
        return await host.ReadBarrier((0, 0), cancellationToken).ConfigureAwait(false);
    }

    private static RaftException Overloaded() => CallErrors.Of(RaftErrorCode.Overloaded, WriteOutcome.NotApplied);
}
