namespace Loom.Raft;

/// <summary>Two voters that do not hear each other, though the leader may hear both.</summary>
/// <param name="One">One of them.</param>
/// <param name="Other">The other one.</param>
internal sealed record CutLink(MemberId One, MemberId Other);
