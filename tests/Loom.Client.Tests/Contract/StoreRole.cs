namespace Loom.Client.Tests.Contract;

/// <summary>What stands behind an <c>ILoomStore</c>.</summary>
internal enum StoreRole
{
    TestStore,
    Voter,
    Observer,
    ClientOfFollower,
    ClientOfObserver,

    /// <summary>The first response to each write is lost, so each result is the one that the session has kept.</summary>
    ClientWithLosses,
}
