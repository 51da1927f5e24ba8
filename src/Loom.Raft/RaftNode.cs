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
/// A replica of a replicated state machine in this process: the facade over consensus, log and transport. It only
/// wires; what it promises is on <see cref="IRaftNode"/>.
/// </summary>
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

    /// <summary>The date that the members agree on (T6).</summary>
    internal AgreedDate Date => host.Date;

    /// <summary>
    /// Opens the data directory and starts the replica. Returns when it runs; a cluster that is not formed yet forms in
    /// the background (see <see cref="WaitForLeaderAsync"/> and <see cref="RaftNodeStatus.Problem"/>). The machine is
    /// opened, and closed when the node is disposed.
    /// </summary>
    /// <exception cref="RaftException">CannotOpen or Corruption: the message names what is wrong and what to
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

    /// <summary>For tests: with files, clock and seed of their own.</summary>
    internal static Task<RaftNode> OpenAsync(
        HostSettings settings,
        IReplicatedStateMachine machine,
        CancellationToken cancellationToken = default
    ) =>
        Task.Run(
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

    /// <summary>Before the directory is touched.</summary>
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

    /// <summary>A random id for a new member, for <see cref="MemberStep.Add"/>.</summary>
    public static MemberId NewMemberId() => new(RandomId.Next() | 1);

    /// <summary>A consistent picture of this replica, cheap to read.</summary>
    public RaftNodeStatus Status => host.Status();

    /// <summary>
    /// How far the log was known to be committed when this node was opened: nothing beyond it was shown here by an
    /// earlier process. 0: the directory was new, or another one takes its place.
    /// It does not change; what peers say since is in <see cref="Status"/>.
    /// </summary>
    public long RecoveredCommitIndex => host.RecoveredCommit;

    /// <summary>The token of the cluster, as the data directory has it. The options may have none.</summary>
    public string ClusterToken => host.Token;

    /// <summary>The configuration in force here.</summary>
    public Configuration Configuration => host.Board.Configuration;

    /// <inheritdoc/>
    MemberRpc IRaftNode.Rpc => Rpc;

    internal MemberRpc Rpc => host.Rpc;

    /// <inheritdoc/>
    Lineage? IRaftNode.Lineage => host.Lineage;

    /// <summary>
    /// Proposes a payload and completes when THIS replica has applied it, so the caller reads its own write here.
    /// It is then flushed on a majority.
    /// Exactly once: retries across leader changes are deduplicated by the node's session.
    /// Cancelling stops the waiting, not the write.
    /// </summary>
    /// <exception cref="RaftException">Outcome says NotApplied or Unknown.</exception>
    public ValueTask<ProposalResult> ProposeAsync(
        ReadOnlyMemory<byte> payload,
        CancellationToken cancellationToken = default
    ) => ProposeAsync(payload, isReserved: false, cancellationToken);

    /// <summary>As <see cref="ProposeAsync(ReadOnlyMemory{byte}, CancellationToken)"/>.</summary>
    /// <param name="payload">The machine's bytes.</param>
    /// <param name="isReserved">Where queues are full it is admitted into their reserve: for what gives space
    /// back, and for what must not starve.</param>
    /// <param name="cancellationToken">Stops the waiting.</param>
    /// <exception cref="RaftException">Outcome says NotApplied or Unknown.</exception>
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
        int history,
        CancellationToken cancellationToken
    ) =>
        host.IsFormed && write.Length <= SharedWrites.MaxWriteBytes
            ? host.Share(write, isReserved, history, cancellationToken)
            : ProposeAsync(new ProposalBody(write) { History = history }, isReserved, null, cancellationToken);

    /// <inheritdoc/>
    Sessions.SessionOwner? IRaftNode.OwnerOf(long session) => host.OwnerOf(session);

    /// <summary>
    /// Linearizable barrier: completes once this replica has applied everything that was committed before the call.
    /// Returns the read index. With a read lease (<see cref="Configuration.ReadLeaseDuration"/>) it sends no packet.
    /// </summary>
    /// <exception cref="RaftException">NoQuorum, DeadlineExceeded, Stopped, Failed.</exception>
    public ValueTask<long> ReadBarrierAsync(CancellationToken cancellationToken = default) =>
        host.TakeReadLease() is { } lease
            ? host.ReadBarrier(lease, cancellationToken)
            : ReadIndexAsync(cancellationToken);

    /// <inheritdoc/>
    ValueTask<long> IRaftNode.ReadIndexAsync(CancellationToken cancellationToken) => ReadIndexAsync(cancellationToken);

    /// <inheritdoc/>
    ReadLease? IRaftNode.TakeReadLease(string scope) => host.TakeReadLease(scope);

    /// <inheritdoc/>
    ValueTask<long> IRaftNode.WaitForAsync(ReadLease lease, long index, CancellationToken cancellationToken) =>
        host.ReadBarrier((lease.Term, index), cancellationToken);

    /// <summary>
    /// Hands leadership to a voter: the named one, or the best one when none is named. Completes when another member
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
    /// Changes the members of the running cluster. Any member takes the call. Completes when the change is committed and
    /// in force here, and returns the configuration then. A new member does not vote before it has the data.
    /// </summary>
    /// <exception cref="MembershipRefusedException">The change contradicts the members as they are; nothing was
    /// changed.</exception>
    /// <exception cref="RaftException">Outcome Unknown: the change may still be made; ask for it again, which changes
    /// nothing where it is made already.</exception>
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

        // The change is checked by the members as this replica knows them, so it must know the newest.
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
        return new RaftSnapshot(SnapshotManifestCodec.Encode(captured.Manifest), captured.State, captures.Release);
    }

    /// <summary>
    /// When the entry with this index and term passed this member. The member remembers its last 8,192 batches, in
    /// memory. The call takes no lock and does not hold writes up.
    /// </summary>
    internal EntryTimes TimesOf(long index, long term) => host.History?.Of(index, term) ?? new EntryTimes();

    /// <summary>Completes once this replica knows a leader: the cluster is formed and has a quorum.</summary>
    /// <exception cref="RaftException">Failed or Stopped.</exception>
    /// <exception cref="OperationCanceledException">The token fired first.</exception>
    public Task WaitForLeaderAsync(CancellationToken cancellationToken = default) =>
        WaitAsync(static status => !status.Leader.IsNone, cancellationToken);

    /// <summary>Completes once the status satisfies a condition, looked at whenever it changes.</summary>
    /// <exception cref="RaftException">Failed or Stopped.</exception>
    /// <exception cref="OperationCanceledException">The token fired first.</exception>
    public Task WaitAsync(Func<RaftNodeStatus, bool> condition, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(condition);
        return host.Board.WaitAsync(condition, cancellationToken);
    }

    /// <summary>
    /// Stops new calls, hands leadership over, lets running calls end, flushes and closes; within five seconds.
    /// <see cref="RaftNodeOptions.LeaveOnStop"/> comes before that, and has its own timeout.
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
    /// A leader takes no writes during a transfer. So a target that is far behind gets its time to catch up before the
    /// transfer begins, and not during it.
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
