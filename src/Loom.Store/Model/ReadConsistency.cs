using System.Text.Json.Serialization;

namespace Loom.Store;

/// <summary>How fresh a read must be. The default value is <see cref="Linearizable"/>.</summary>
public readonly record struct ReadConsistency
{
    private ReadConsistency(byte mode, Revision revision)
    {
        Mode = mode;
        MinimumRevision = revision;
    }

    // Written as JSON with the rest: read back without it, a linearizable read would be a local one.
    [JsonInclude]
    internal byte Mode
    {
        // The zeros of default must mean linearizable: GetAsync(key, default) binds to this type, not to a token.
        get => (byte)(field ^ 2);
        private init => field = (byte)(value ^ 2);
    }

    /// <summary>For AtLeast: the revision that must have been applied here; else 0.</summary>
    [JsonInclude]
    public Revision MinimumRevision { get; private init; }

    /// <summary>
    /// What this replica has applied; may be stale; never waits. While the replica is open it never goes back; after a
    /// restart it may be some entries older than before, until a leader is heard: use <see cref="AtLeast"/> where that
    /// matters.
    /// </summary>
    public static ReadConsistency Local => new(0, default);

    /// <summary>
    /// Sees every write acknowledged anywhere before the call. It takes one round trip to the leader, or none where this
    /// replica holds a read lease. With a lease it waits only for writes to the keys that it reads. So the revision of
    /// its result may be older than an acknowledged write to another key; a read barrier waits for all keys.
    /// </summary>
    public static ReadConsistency Linearizable => new(2, default);

    /// <summary>
    /// Waits until this replica has applied the revision: read your own writes with the token that a write returned.
    /// </summary>
    public static ReadConsistency AtLeast(Revision revision) => new(1, revision);

    /// <summary>Linearizable for all keys, so the revision of the result is the newest. etcd's header promises that (R3).</summary>
    internal static ReadConsistency WholeStore { get; } = Linearizable with { Scope = [KeyRange.All] };

    /// <summary>The keys for whose writes a linearizable read waits; null: those that the call itself reads (G7).</summary>
    internal IReadOnlyList<KeyRange>? Scope { get; init; }

    /// <summary>True for <see cref="Linearizable"/>.</summary>
    public bool IsLinearizable => Mode == 2;

    /// <summary>True for <see cref="Local"/>.</summary>
    public bool IsLocal => Mode == 0;
}
