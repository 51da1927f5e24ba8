using Loom.Raft;
using Loom.Raft.Model;
using Loom.Raft.Replica;
using Loom.Raft.Rpc;
using Loom.Raft.Sessions;
using Loom.Raft.Snapshots;
using Loom.Raft.Topology;
using Loom.Store.Apply;
using Loom.Store.Mvcc;
using Loom.Store.Replica;
using Loom.Testing.Storage;

namespace Loom.TestSupport;

/// <summary>
/// A node of one member that applies each proposal at once, in memory: for tests of the store and of the server that
/// are not about consensus.
/// <see cref="Fault"/> makes the next calls fail as a real node would.
/// </summary>
internal sealed class ImmediateNode : IRaftNode
{
    private const ulong Cluster = 0xC1;
    private static readonly MemberId Self = new(0x1001);
    private readonly Lock gate = new();
    private readonly IReplicatedStateMachine machine;
    private readonly CommittedEntry[] entry = new CommittedEntry[1];
    private readonly ApplyResult[] result = new ApplyResult[1];
    private long index;
    private long lastStamp;
    private UInt128 applyHash;
    private bool closed;

    /// <summary>A node over a machine.</summary>
    public ImmediateNode(IReplicatedStateMachine machine)
    {
        ArgumentNullException.ThrowIfNull(machine);
        this.machine = machine;
        Rpc = new MemberRpc(
            new RpcHandlers(),
            () => (Self, Configuration),
            static (_, _, _) => Task.FromResult(RpcResponse.None("is not connected"))
        );
        index = machine.Open(default)?.At.Index ?? 0;
    }

    /// <inheritdoc/>
    public MemberRpc Rpc { get; }

    /// <summary>Called before each proposal (true) and barrier (false); what it returns is thrown.</summary>
    public Func<bool, RaftException?>? Fault { get; set; }

    /// <summary>Called after each proposal was applied; what it returns is thrown in place of the response.</summary>
    public Func<RaftException?>? LostResponse { get; set; }

    /// <summary>Asked at each write: it is applied when the task has completed. Null: at once.</summary>
    public Func<Task>? Delay { get; set; }

    /// <summary>Answer proposals as a deduplicated retry: the outcome without the result.</summary>
    public bool Deduplicates { get; set; }

    /// <summary>Cluster time, ns, but for a microsecond that each entry adds; a test moves it forward.</summary>
    public long ClusterTime { get; set; }

    /// <summary>Returns the elapsed time that is added to <see cref="ClusterTime"/>. By default none passes.</summary>
    public Func<TimeSpan> Elapsed { get; init; } = static () => TimeSpan.Zero;

    /// <summary>Who leads; a test may let it be somebody else, or nobody.</summary>
    public MemberId Leader { get; set; } = Self;

    /// <summary>No leader was heard for three election timeouts; a test says so.</summary>
    public bool NoQuorum { get; set; }

    /// <summary>The read lease that a test has given it. A read that must wait by it is a barrier.</summary>
    public ReadLease? Lease { get; set; }

    /// <summary>Gets the payload of each proposal that was applied.</summary>
    public Action<ReadOnlyMemory<byte>>? Applied { get; set; }

    /// <summary>Gets the index that a read waits for; a barrier waits for all. With it, a wait by a lease is no barrier.</summary>
    public Action<long>? Awaited { get; set; }

    /// <summary>How many proposals were applied.</summary>
    public long Proposals => Volatile.Read(ref index);

    /// <summary>The bytes of the command that was applied last.</summary>
    public ReadOnlyMemory<byte> LastPayload => entry[0].Payload;

    /// <summary>The level that the status reports, or null if the configuration counts as committed.</summary>
    public int? CommittedLevel { get; set; }

    /// <summary>How many of them asked for the reserve (S6).</summary>
    public long Reserved { get; private set; }

    /// <inheritdoc/>
    public Configuration Configuration { get; set; } =
        new(
            PlacementGoal.Majority,
            [new Member(Self, 1, "default", "default", MemberRole.Voter, [], ["http://127.0.0.1:2379"])],
            []
        )
        { };

    /// <inheritdoc/>
    public RaftNodeStatus Status
    {
        get
        {
            lock (gate)
            {
                return new RaftNodeStatus
                {
                    ClusterId = Cluster,
                    MemberId = Self,
                    Role =
                        closed ? ReplicaRole.Stopped
                        : Leader == Self ? ReplicaRole.Leader
                        : ReplicaRole.Follower,
                    Term = 2,
                    Leader = Leader,
                    NoQuorum = NoQuorum,
                    LastIndex = index,
                    CommitIndex = index,
                    FeatureLevel = CommittedLevel ?? Configuration.FeatureLevel,
                    AppliedIndex = index,
                    ClusterTime = lastStamp,
                    LogTime = Stamp,
                    ApplyHash = applyHash,
                    Placement = "One member: losing it loses the service.",
                };
            }
        }
    }

    /// <summary>A store of the product over such a node, with records in memory.</summary>
    public static LoomStore OpenStore() => OpenStore(out _);

    /// <summary>As above, with the node to make it fail.</summary>
    /// <param name="node">The node under the store.</param>
    /// <param name="options">The store's options, or null for the defaults.</param>
    /// <param name="time">
    /// The clock of the store's background tasks, or null for the real one. These tasks write entries of their own, so a
    /// test that counts entries or microseconds while a lease exists needs a clock that stands still.
    /// </param>
    public static LoomStore OpenStore(out ImmediateNode node, LoomOptions? options = null, TimeProvider? time = null)
    {
        LoomStateMachine machine = new(new KeyIndex(), new MemoryRecordStore());
        node = new ImmediateNode(machine);
        return new LoomStore(new StoreReplica(node, machine, options ?? new LoomOptions(), time: time));
    }

    /// <inheritdoc/>
    public ValueTask<ProposalResult> ProposeAsync(
        Raft.Proposals.ProposalBody body,
        bool isReserved,
        Raft.Proposals.ClientProposal client
    ) => throw new NotSupportedException("This node has no sessions. Give a client a real store.");

    /// <inheritdoc/>
    public SessionOwner? OwnerOf(long session) => null;

    /// <inheritdoc/>
    public ValueTask<ProposalResult> ProposeAsync(
        ReadOnlyMemory<byte> payload,
        CancellationToken cancellationToken = default
    ) => ProposeAsync(payload, isReserved: false, cancellationToken);

    /// <inheritdoc/>
    public ValueTask<ProposalResult> ProposeAsync(
        Raft.Proposals.ProposalBody body,
        bool isReserved,
        CancellationToken cancellationToken = default
    ) => ProposeAsync(body.Payload, isReserved, cancellationToken);

    public ValueTask<ProposalResult> ProposeAsync(
        ReadOnlyMemory<byte> payload,
        bool isReserved,
        CancellationToken cancellationToken = default
    ) =>
        Delay is { } delay
            ? ApplyAfterAsync(delay(), payload, isReserved)
            : Apply(payload, isReserved, cancellationToken);

    private async ValueTask<ProposalResult> ApplyAfterAsync(Task delay, ReadOnlyMemory<byte> payload, bool isReserved)
    {
        await delay.ConfigureAwait(false);
        return await Apply(payload, isReserved, CancellationToken.None).ConfigureAwait(false);
    }

    private ValueTask<ProposalResult> Apply(
        ReadOnlyMemory<byte> payload,
        bool isReserved,
        CancellationToken cancellationToken
    )
    {
        cancellationToken.ThrowIfCancellationRequested();
        lock (gate)
        {
            ThrowIfInvalid(write: true);
            index++;
            Reserved += isReserved ? 1 : 0;
            entry[0] = new CommittedEntry(index, 2, lastStamp = Stamp, EntryKind.Command, payload, WantsResult: true);
            machine.ApplyBatch(entry, result);
            applyHash = unchecked((applyHash * 31) + result[0].Hash);
            Applied?.Invoke(payload);
            if (LostResponse?.Invoke() is { } lost)
            {
                throw lost;
            }

            return new ValueTask<ProposalResult>(
                new ProposalResult(index, result[0].Outcome, Deduplicates ? null : result[0].Result, Deduplicates)
            );
        }
    }

    /// <inheritdoc/>
    public ValueTask<long> ReadIndexAsync(CancellationToken cancellationToken = default)
    {
        cancellationToken.ThrowIfCancellationRequested();
        Awaited?.Invoke(long.MaxValue);
        lock (gate)
        {
            ThrowIfInvalid(write: false);
            return new ValueTask<long>(index);
        }
    }

    /// <inheritdoc/>
    public ValueTask<long> WaitForAsync(ReadLease lease, long index, CancellationToken cancellationToken)
    {
        Awaited?.Invoke(index);
        return Awaited is null ? ReadIndexAsync(cancellationToken) : new(index);
    }

    /// <inheritdoc/>
    public ReadLease? TakeReadLease(string scope = "") => Lease?.Scope == scope ? Lease : null;

    /// <inheritdoc/>
    public ValueTask TransferLeadershipAsync(
        MemberId target = default,
        CancellationToken cancellationToken = default
    ) => throw new RaftException(RaftErrorCode.BadTransferTarget, "there is no other member");

    /// <inheritdoc/>
    public ValueTask<Configuration> ChangeMembersAsync(
        MembershipChange change,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(change);
        lock (gate)
        {
            PlannedChange planned = MembershipPlan.UnknownOf(Configuration, change)
                ?? new MembershipPlan(Configuration, _ => true).Apply(change);
            Configuration = planned.Wanted ?? throw new MembershipRefusedException(planned.Refusal, planned.Reason);
            return ValueTask.FromResult(Configuration);
        }
    }

    /// <inheritdoc/>
    public ValueTask<RaftSnapshot> CaptureSnapshotAsync(CancellationToken cancellationToken = default)
    {
        lock (gate)
        {
            ThrowIfInvalid(write: false);
            IStateSnapshot state = machine.CaptureSnapshot(
                new StatePosition(index, 2, AppliedSection.Encode(applyHash, lastStamp, new SessionTable()))
            );
            SnapshotManifest manifest = new(
                (ulong)index + 1,
                Cluster,
                Self,
                2,
                state.At,
                new ConfigurationAt(0, Configuration),
                state.Header
            );
            return new ValueTask<RaftSnapshot>(new RaftSnapshot(SnapshotManifestCodec.Encode(manifest), state));
        }
    }

    /// <summary>
    /// The state is found to be wrong (S5): as in a real node, barriers and proposals are refused, and the machine
    /// serves nothing.
    /// </summary>
    public void Condemn()
    {
        Fault = _ => new RaftException(
            RaftErrorCode.Corruption,
            "the state of this member differs from that of the majority"
        );
        machine.Condemn();
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync()
    {
        lock (gate)
        {
            if (!closed)
            {
                closed = true;
                machine.Close();
            }
        }

        return ValueTask.CompletedTask;
    }

    private long Stamp => Math.Max(lastStamp, ClusterTime + (long)Elapsed().TotalNanoseconds + (index * 1000));

    private void ThrowIfInvalid(bool write)
    {
        if (closed)
        {
            throw new RaftException(RaftErrorCode.Stopped, "the node is stopped");
        }

        if (Fault?.Invoke(write) is { } fault)
        {
            throw fault;
        }
    }
}
