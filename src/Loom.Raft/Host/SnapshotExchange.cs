using Loom.Raft.DataDirectory;
using Loom.Raft.Replica;
using Loom.Raft.Snapshots;
using Loom.Raft.Transport;

namespace Loom.Raft.Host;

/// <summary>
/// Connects a replica to the code that sends and fetches snapshots (rule S4). It sends this replica's state to each
/// peer that opens a bulk channel, on that connection's thread. It fetches a snapshot on a thread of its own while the
/// loop needs one. Its requests to the loop go through the inbox.
/// </summary>
internal sealed class SnapshotExchange : ISnapshotOrigin, IReceivingReplica
{
    private readonly HostContext context;
    private readonly string datacenter;
    private readonly PeerTransport transport;
    private readonly IReplicatedStateMachine machine;
    private readonly StatusBoard board;
    private readonly SnapshotSender source;
    private readonly SnapshotReceiver fetcher;
    private readonly Thread thread;
    private volatile bool needed;

    public SnapshotExchange(
        HostContext context,
        MemberIdentity self,
        MemberPeers peers,
        IReplicatedStateMachine machine,
        StatusBoard board,
        ReplicationLoad load
    )
    {
        this.context = context;
        this.machine = machine;
        this.board = board;
        datacenter = peers.Datacenter;
        transport = peers.Transport;
        ClusterId = self.ClusterId;
        SnapshotPace pace = new(context.Options.SnapshotBytesPerSecond, () => load.IsHigh);
        source = new SnapshotSender(this, pace, new SourceLimits(), context.Now, context.Log);
        fetcher = new SnapshotReceiver(self.Id, this, new FetchLimits(), context.Now, context.Log);
        thread = context.NewThread("loom snapshot", fetcher.Run);
    }

    /// <summary>The progress of the snapshot that is being fetched, or null if there is none.</summary>
    public SnapshotProgress? Progress => fetcher.Progress;

    /// <inheritdoc cref="SourceChoice.IsExhausted"/>
    public bool LacksSource => fetcher.LacksSource;

    /// <inheritdoc cref="SnapshotReceiver.TooLarge"/>
    public string? TooLarge => fetcher.TooLarge;

    public ulong ClusterId { get; }

    public void Start() => thread.Start();

    /// <summary>Sends a snapshot to the peer, on the connection's own thread.</summary>
    public void Serve(BulkConnection connection) => source.Serve(connection);

    /// <summary>
    /// Says that the replica needs a snapshot at this index or a later one, or none if the index is null. The loop
    /// calls it.
    /// </summary>
    public void Want(long? minIndex)
    {
        needed = minIndex is not null;
        fetcher.Want(minIndex);
    }

    /// <summary>
    /// Reports that the replica has installed or discarded a fetched snapshot. The fetching thread then disposes it,
    /// because the loop must not spend time on deleting gigabytes.
    /// </summary>
    public void Settled(IStateInstallation installation) => fetcher.Settled(installation);

    /// <summary>
    /// Ends all transfers of snapshots, and waits at most <paramref name="limit"/> for that. Returns true if none of
    /// them still uses the state machine.
    /// </summary>
    public bool Stop(TimeSpan limit)
    {
        long until = context.Now() + limit.Ticks * 100;
        fetcher.Stop();
        bool givenBack = source.Close(until);
        bool ended =
            thread.ThreadState.HasFlag(ThreadState.Unstarted)
            || thread.Join((int)Math.Max(1, (until - context.Now()) / 1_000_000));
        return givenBack && ended;
    }

    SnapshotRefusal? ISnapshotOrigin.Refuse(long minIndex)
    {
        RaftNodeStatus status = board.Status;
        if (status.Failure is { } failure)
        {
            return new SnapshotRefusal(RefusalReason.Failed, $"it has failed: {failure}");
        }
        if (status.QuarantinedAt > 0)
        {
            return new SnapshotRefusal(
                RefusalReason.Failed,
                $"its data is wrong since entry {status.QuarantinedAt} at the latest"
            );
        }
        if (status.StatesDifferAt > 0)
        {
            return new SnapshotRefusal(
                RefusalReason.Failed,
                $"the members' data differs at entry {status.StatesDifferAt}, and no majority agrees"
            );
        }
        if (needed)
        {
            return new SnapshotRefusal(
                RefusalReason.Fetching,
                "it needs a snapshot itself",
                fetcher.Progress?.ReceivedBytes ?? 0
            );
        }
        if (status.AppliedIndex >= minIndex)
        {
            return null;
        }
        context.Inbox.Post(new LaterStateNeeded(minIndex));
        return new SnapshotRefusal(
            RefusalReason.TooOld,
            $"it has applied entry {status.AppliedIndex}, entry {minIndex} or later is needed"
        );
    }

    void ISnapshotOrigin.Capture(Action<CapturedSnapshot?> captured) =>
        context.Inbox.Post(new CaptureRequested(captured));

    IReadOnlyList<SourceCandidate> IReceivingReplica.Candidates()
    {
        // Take the candidates from the connections, because a member with an empty log knows only an old configuration.
        MemberId leader = board.Status.Leader;
        return [.. transport.Targets.Select(Candidate)];

        SourceCandidate Candidate(PeerTarget peer)
        {
            (bool connected, double rtt) = transport.StatusOf(peer.Id);
            return new SourceCandidate(peer.Id, peer.Datacenter == datacenter, peer.Id == leader, connected, rtt);
        }
    }

    BulkConnection IReceivingReplica.Dial(MemberId member) => transport.Bulk.Dial(member);

    void IReceivingReplica.HangUp() => transport.Bulk.HangUp();

    IStateInstallation IReceivingReplica.BeginInstall(SnapshotManifest manifest, LoadMemory memory) =>
        machine.BeginInstall(manifest.At, manifest.Header, memory);

    void IReceivingReplica.Collected(SnapshotManifest manifest, IStateInstallation installation) =>
        context.Inbox.Post(new SnapshotCollected(manifest, installation));
}
