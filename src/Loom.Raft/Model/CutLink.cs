namespace Loom.Raft;

/// <summary>Two voters that cannot hear each other, although the leader may hear both.</summary>
/// <param name="One">The first voter.</param>
/// <param name="Other">The second voter.</param>
internal sealed record CutLink(MemberId One, MemberId Other);
