namespace Loom.Store;

/// <summary>Who came first in a line when it was looked at.</summary>
/// <param name="Leader">The first claim's pair.</param>
/// <param name="Revision">The store's revision at that moment.</param>
public sealed record LeaderSeen(KeyValue Leader, Revision Revision);
