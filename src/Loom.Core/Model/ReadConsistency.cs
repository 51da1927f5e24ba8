using System.Text.Json.Serialization;

namespace Loom;

/// <summary>How fresh a read must be. The default value is <see cref="Linearizable"/>.</summary>
public readonly record struct ReadConsistency
{
    private ReadConsistency(byte mode, Revision revision)
    {
        Mode = mode;
        MinimumRevision = revision;
    }

    // The mode must be in the JSON too. Read back without it, a linearizable read would become a local one.
    [JsonInclude]
    // 0 is Local, 1 is AtLeast, 2 is Linearizable, and 3 is Bounded.
    internal byte Mode
    {
        // The zeros of default must mean linearizable: GetAsync(key, default) binds to this type, not to a token.
        get => (byte)(field ^ 2);
        private init => field = (byte)(value ^ 2);
    }

    /// <summary>
    /// The revision that this replica must have applied, for <see cref="AtLeast"/>. It is 0 for any other consistency.
    /// </summary>
    [JsonInclude]
    public Revision MinimumRevision { get; private init; }

    /// <summary>How old the result may be, for <see cref="Bounded"/>. It is null for any other consistency.</summary>
    [JsonInclude]
    public TimeSpan? MaxAge { get; private init; }

    /// <summary>
    /// Reads what this replica has applied. The read never waits, but may be stale. While the replica is open, its data
    /// never goes back. After a restart it may be a few entries older than before, until the replica hears from a
    /// leader. Use <see cref="AtLeast"/> where that matters.
    /// </summary>
    public static ReadConsistency Local => new(0, default);

    /// <summary>
    /// Sees every write acknowledged anywhere before the call. It takes one round trip to the leader, or none where
    /// this replica holds a read lease. With a lease it waits only for writes to the keys that it reads. So the
    /// revision of its result may be older than an acknowledged write to another key; a read barrier waits for all
    /// keys.
    /// </summary>
    public static ReadConsistency Linearizable => new(2, default);

    /// <summary>
    /// Waits until this replica has applied the revision: read your own writes with the token that a write returned.
    /// </summary>
    public static ReadConsistency AtLeast(Revision revision) => new(1, revision);

    /// <summary>
    /// Sees every write that was acknowledged anywhere more than <paramref name="maxAge"/> before the call. The replica
    /// responds alone while it can vouch for that, also during an outage. Otherwise it asks the leader, and the read
    /// fails as a linearizable one does. It needs no read lease, and slows no write.
    /// </summary>
    /// <param name="maxAge">Zero or more. Below two round trips to the leader, many reads wait for it.</param>
    /// <remarks>
    /// The first such read asks the leader. The replica then keeps itself fresh until a minute after the last.
    /// </remarks>
    /// <exception cref="ArgumentOutOfRangeException">The age is negative.</exception>
    public static ReadConsistency Bounded(TimeSpan maxAge)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(maxAge, TimeSpan.Zero);
        return new(3, default) { MaxAge = maxAge };
    }

    /// <summary>
    /// A read that is linearizable for all keys, so that the revision of its result is the newest. The header of etcd's
    /// responses promises that (rule R3).
    /// </summary>
    internal static ReadConsistency WholeStore { get; } = Linearizable with { Scope = [KeyRange.All] };

    /// <summary>
    /// The keys for whose writes a linearizable read waits. If it is null, they are the keys that the call itself reads
    /// (rule G7).
    /// </summary>
    internal IReadOnlyList<KeyRange>? Scope { get; init; }

    /// <summary>Whether this is <see cref="Linearizable"/>.</summary>
    public bool IsLinearizable => Mode == 2;

    /// <summary>Whether this is <see cref="Local"/>.</summary>
    public bool IsLocal => Mode == 0;
}
