using Loom.Raft.Model;
using Loom.Raft.Replica;
using Loom.Raft.Snapshots;
using Loom.Raft.Transport;

namespace Loom.Raft.Observers;

/// <summary>
/// What a <see cref="FeedSource"/> needs from its member. No call blocks. Each callback comes later, on the feed's
/// thread, and at most once. A member that hangs or has stopped does not call back.
/// </summary>
internal interface IFeedMember
{
    /// <summary>The member's status, without the details of its connections, so that it is cheap to read.</summary>
    RaftNodeStatus Status { get; }

    Configuration Configuration { get; }

    Lineage Lineage { get; }

    /// <summary>True if replication has work now, so that snapshots should slow down.</summary>
    bool IsBusy { get; }

    /// <inheritdoc cref="RaftNodeOptions.Logins"/>
    IPeerLogins? Logins => null;

    /// <summary>Returns why this caller may not observe under the current configuration, or null if it may.</summary>
    string? RefusalOf(PeerHello observer, PolledConnection connection);

    /// <summary>
    /// Waits until this member is up to date enough for a linearizable read, for an observer. It calls
    /// <paramref name="done"/> with the read index once this member has applied that index, or with -1 if that fails.
    /// </summary>
    void ReadIndex(bool mayUseLease, Action<long> done);

    void Relay(RelayRequested request, long bytes);

    /// <summary>
    /// Captures the member's state. It calls <paramref name="done"/> with the capture, or with null if the member
    /// cannot provide one now.
    /// </summary>
    void Capture(Action<CapturedSnapshot?> done);
}
