using Loom.Raft;
using Loom.Raft.Host;
using Loom.Raft.Model;
using Loom.Raft.Proposals;
using Loom.Raft.Replica;
using Loom.Raft.Rpc;
using Loom.Raft.Snapshots;
using Loom.Store.Commands;
using Loom.Testing.Clock;

namespace Loom.Testing.Cluster;

/// <summary>
/// What a test store calls in place of <see cref="RaftNode"/>. It passes each call to its member, and runs the
/// <see cref="ConsensusLoop"/> until the call has a result. Calls run one at a time, in the order in which they were
/// made.
/// </summary>
internal sealed class MemoryNode(SteppedMember member, ConsensusLoop loop, WritesInFlight writes, Lock gate) : IRaftNode
{
    /// <summary>
    /// Whether this member is cut off just after it has sent the application's next write, so that the write gets no
    /// response.
    /// </summary>
    public bool CutsDuringNextWrite { get; set; }

    public Configuration Configuration => member.Board.Configuration;

    public MemberRpc Rpc => field ??= new(member.RpcHandlers, () => (member.Id, Configuration), AskPeerAsync);

    public RaftNodeStatus Status
    {
        get
        {
            lock (gate)
            {
                RaftNodeStatus status = member.Board.Status;

                // While both times are equal, the store's background tasks never write an entry that only marks the
                // time.
                return status with
                {
                    ClusterTime = loop.LeaseTime.Now,
                    LogTime = loop.LeaseTime.Now,
                    Peers = [.. Configuration.Voters.Where(id => id != member.Id).Select(id => PeerOf(id, status))],
                };
            }
        }
    }

    public ValueTask<ProposalResult> ProposeAsync(
        ProposalBody body,
        bool isReserved,
        CancellationToken cancellationToken = default
    )
    {
        ReadOnlyMemory<byte> payload = body.Payload;

        // A renewal is applied on the caller's thread. Otherwise the next one would queue behind it while the clock
        // moves on.
        if (CommandWriter.KindOf(payload.Span) == CommandKind.LeaseRenew)
        {
            return new(Call(() => loop.Propose(member, payload, isReserved), cancellationToken));
        }

        return cancellationToken.IsCancellationRequested || TestTimer.KeepsThread()
            ? new(Call(() => Write(payload, isReserved), cancellationToken))
            : new(writes.Send(() => RunIfAlive(() => Write(payload, isReserved))));
    }

    public ValueTask<ProposalResult> ProposeAsync(ProposalBody body, bool isReserved, ClientProposal client)
    {
        return CallAsync(() => loop.Propose(member, body.Payload, isReserved, client), CancellationToken.None);
    }

    public Raft.Sessions.SessionOwner? OwnerOf(long session) => member.Sessions.OwnerOf(session);

    public ValueTask<long> ReadIndexAsync(CancellationToken cancellationToken = default) =>
        CallAsync(
            () =>
            {
                Call<long> call = member.Calls.Reads.Rent();
                return loop.Ask(member, call, new ReadRequested(new ReadRequest(loop.Deadline, call)));
            },
            cancellationToken
        );

    public async ValueTask TransferLeadershipAsync(
        MemberId target = default,
        CancellationToken cancellationToken = default
    ) =>
        await CallAsync(
                () =>
                {
                    Call<bool> call = member.Calls.Transfers.Rent();
                    TransferRequest request = new(target, loop.Deadline, call);
                    return loop.Ask(member, call, new TransferRequested(request));
                },
                cancellationToken
            )
            .ConfigureAwait(false);

    public ValueTask<Configuration> ChangeMembersAsync(
        MembershipChange change,
        CancellationToken cancellationToken = default
    ) =>
        throw new NotSupportedException(
            "The members and the settings of a store in memory cannot change. Nothing was changed. Test this with stores from LoomStore.OpenAsync."
        );

    public ValueTask<RaftSnapshot> CaptureSnapshotAsync(CancellationToken cancellationToken = default) =>
        CallAsync(Capture, cancellationToken);

    public ValueTask DisposeAsync()
    {
        member.Machine.Close();
        return ValueTask.CompletedTask;
    }

    private ProposalResult Write(ReadOnlyMemory<byte> payload, bool isReserved)
    {
        if (!CutsDuringNextWrite)
        {
            return loop.Propose(member, payload, isReserved);
        }

        // A member's first write waits for its session, so it would never be sent. This entry changes nothing, but
        // opens the session.
        _ = loop.Propose(member, CommandWriter.Encode(new LeaseExpireCommand(0, [])), isReserved: true);
        CutsDuringNextWrite = false;
        loop.Network.Deaf = member.Id;
        try
        {
            return loop.Propose(member, payload, isReserved);
        }
        finally
        {
            loop.Network.Deaf = default;
            loop.Network.Cut(member.Id);
            loop.Settle(afterFault: true);
        }
    }

    private Task<RpcResponse> AskPeerAsync(MemberId peer, RpcRequest rpcRequest, CancellationToken cancellationToken)
    {
        lock (gate)
        {
            return loop.Network.IsUp(member.Id, peer)
                ? loop
                    .Network.Members.Single(other => other.Id == peer)
                    .RpcHandlers.ReplyAsync(rpcRequest, cancellationToken)
                : Task.FromResult(RpcResponse.None("is not connected"));
        }
    }

    private RaftSnapshot Capture()
    {
        List<CapturedSnapshot?> response = [];
        loop.Ask(member, new CaptureRequested(response.Add), () => response.Count > 0);
        CapturedSnapshot captured = response[0]
            ?? throw new RaftException(RaftErrorCode.NoQuorum, "This member has no state to capture yet.");
        return new RaftSnapshot(SnapshotManifestCodec.Encode(captured.Manifest), captured.State);
    }

    private async ValueTask<T> CallAsync<T>(Func<T> call, CancellationToken cancellationToken)
    {
        try
        {
            return Call(call, cancellationToken);
        }
        finally
        {
            // A real call yields its thread. Without that, a method that calls the store in a loop would never return
            // its task to its caller.
            if (!TestTimer.KeepsThread())
            {
                await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            }
        }
    }

    private T Call<T>(Func<T> call, CancellationToken cancellationToken)
    {
        lock (gate)
        {
            writes.Execute();
            return cancellationToken.IsCancellationRequested ? throw CallErrors.CancelledBefore() : RunIfAlive(call);
        }
    }

    private T RunIfAlive<T>(Func<T> call) =>
        member.IsDead ? throw CallErrors.Of(RaftErrorCode.Stopped, WriteOutcome.NotApplied)
        : member.Board.Status.Failure is { } failure
            ? throw CallErrors.Of(RaftErrorCode.Failed, WriteOutcome.NotApplied, failure)
        : call();

    private PeerStatus PeerOf(MemberId id, RaftNodeStatus status) =>
        (status.Peers.FirstOrDefault(peer => peer.Id == id) ?? new PeerStatus(id, false, 0, double.NaN)) with
        {
            Connected = loop.Network.IsUp(member.Id, id),
            IsHeard = loop.Network.IsUp(member.Id, id),
            ProtocolVersion = FeatureLevel.Newest,
        };
}
