using Loom.Raft.Model;
using Loom.Raft.Replica;
using Loom.Raft.Snapshots;
using Loom.Raft.Transport;

namespace Loom.Raft.Observers;

/// <summary>
/// What the feed of observers needs of its member. No call waits. Each callback comes later, on the feed's thread, and
/// at most once. A member that hangs or has stopped does not call back.
/// </summary>
internal interface IFeedMember
{
    /// <summary>Without what the connections know, so it costs nothing.</summary>
    RaftNodeStatus Status { get; }

    Configuration Configuration { get; }

    Lineage Lineage { get; }

    /// <summary>Replication has work now, so snapshots give way.</summary>
    bool IsBusy { get; }

    /// <summary>Why this caller may not observe, by the members as they are now. Null: it may.</summary>
    string? RefusalOf(PeerHello observer, PolledConnection connection);

    /// <summary>A linearizable barrier. It reports the read index once this member has applied it, or -1.</summary>
    void ReadIndex(bool mayUseLease, Action<long> done);

    void Relay(RelayRequested request, long bytes);

    /// <summary>Reports null if the member gives no state now.</summary>
    void Capture(Action<CapturedSnapshot?> done);
}
