using Microsoft.Extensions.Logging;

namespace Loom.Extensions;

/// <summary>
/// The ids of this package's log events (docs/reference/logging.md). Do not change an id, because users filter by it.
/// </summary>
internal static class ExtensionEvents
{
    public static readonly EventId EntryNotExtended = new(6001, nameof(EntryNotExtended));
    public static readonly EventId CacheNotFollowed = new(6002, nameof(CacheNotFollowed));
    public static readonly EventId HybridCacheElsewhere = new(6003, nameof(HybridCacheElsewhere));
    public static readonly EventId KeysReadLocally = new(6004, nameof(KeysReadLocally));
}
