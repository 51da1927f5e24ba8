namespace Loom.Extensions;

/// <summary>Settings of the distributed cache.</summary>
public sealed class LoomCacheOptions
{
    /// <summary>
    /// How fresh the cache's reads are. With the default, <see cref="ReadConsistency.Linearizable"/>, each server sees
    /// what another one has just set, as sessions need. That takes a round trip to the leader.
    /// <see cref="ReadConsistency.Local"/> needs no network and no quorum, but may return an entry that another server
    /// has replaced or removed.
    /// </summary>
    public ReadConsistency ReadConsistency { get; set; } = ReadConsistency.Linearizable;
}
