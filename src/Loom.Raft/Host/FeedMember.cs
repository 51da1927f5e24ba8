using Loom.Raft.Observers;
using Loom.Raft.Replica;
using Loom.Raft.Snapshots;

namespace Loom.Raft.Host;

/// <summary>A member as its feed of observers sees it. Its captures do not take the places of backups.</summary>
internal sealed class FeedMember(ReplicaHost host, RaftNodeOptions options) : IFeedMember
{
    private readonly StateCaptures captures = new(host, options);

    public RaftNodeStatus Status => host.Board.Status;

    public Configuration Configuration => host.Board.Configuration;

    public string Token => host.Token;

    public bool IsBusy => host.IsBusy;

    public ValueTask<long> ReadIndexAsync(bool mayUseLease, CancellationToken token) =>
        mayUseLease && host.TakeReadLease() is { } lease
            ? host.ReadBarrier(lease, token)
            : host.ReadBarrier((0, 0), token);

    public bool TryRelay(RelayRequested request, long bytes) => host.TryWrite(request, bytes);

    public Task<CapturedSnapshot> CaptureAsync(CancellationToken token) => captures.TakeAsync(token);

    public void ReleaseCapture() => captures.Release();
}
