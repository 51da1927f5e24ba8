namespace Loom;

/// <summary>Who came first in a line when it was looked at.</summary>
/// <param name="KeyValue">The first claim's pair.</param>
/// <param name="Revision">The store's revision at that moment.</param>
public sealed record ElectionLeader(KeyValue KeyValue, Revision Revision);
