using Loom.Raft.Replica;
using Loom.Raft.Snapshots;

namespace Loom.Raft.Observers;

/// <summary>What the feed of observers needs of its member. All of it is safe from any thread.</summary>
internal interface IFeedMember
{
    /// <summary>Without what the connections know, so it costs nothing.</summary>
    RaftNodeStatus Status { get; }

    Configuration Configuration { get; }

    string Token { get; }

    /// <summary>Replication has work now, so snapshots give way.</summary>
    bool IsBusy { get; }

    /// <summary>A linearizable barrier. Returns the read index once this member has applied it.</summary>
    ValueTask<long> ReadIndexAsync(bool mayUseLease, CancellationToken token);

    /// <summary>False: the member's inbox is full, or closed.</summary>
    bool TryRelay(RelayRequested request, long bytes);

    /// <summary>The caller owes a <see cref="ReleaseCapture"/>.</summary>
    Task<CapturedSnapshot> CaptureAsync(CancellationToken token);

    void ReleaseCapture();
}
