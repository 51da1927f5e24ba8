namespace Loom.TestNodes;

/// <summary>What stands behind the <see cref="ILoomStore"/> of a test.</summary>
internal enum StoreRole
{
    TestStore,
    Leader,
    Follower,
    Observer,

    /// <summary>A client of a follower.</summary>
    Client,
    ClientOfObserver,

    /// <summary>The first response to each write is lost, so each result is the one that the session has kept.</summary>
    ClientWithLosses,
}
