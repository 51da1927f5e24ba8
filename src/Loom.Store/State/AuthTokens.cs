using Loom.Core.Model;
using Loom.Store.Model;
using Loom.Store.Mvcc;

namespace Loom.Store.State;

/// <summary>
/// The login tokens that this member knows. Each member fills its own table from the entries that it applies, and the
/// table is not part of the replicated state. Any thread may use it.
/// </summary>
/// <remarks>
/// <para>A token expires when it has not been used for its TTL. A use on another member counts too, because that member
/// names the token in the log (<see cref="Maintenance.TokenTask"/>). A member that restarts or installs a snapshot
/// forgets the tokens that the log does not name again, and their owners must log in again.</para>
/// <para>The log decides when a token expires: an entry applied here must be more than the TTL younger than the last
/// entry that named the token. So an expired token is also expired on a member that replays the log. The member's own
/// clock only says when to ask for such an entry.</para>
/// <para>Beyond <see cref="Limit"/> tokens, the least recently used one is evicted.</para>
/// </remarks>
internal sealed class AuthTokens
{
    public const int Limit = 65_536;

    private const long Unstamped = -1;

    private readonly Lock gate = new();
    private readonly Dictionary<ReadOnlyMemory<byte>, LinkedListNode<Known>> byDigest = new(KeyEquality.Instance);

    // The tokens in the order of their last use or arrival, the most recent at the end.
    private readonly LinkedList<Known> byUse = new();
    private long reached;

    public int Count
    {
        get
        {
            lock (gate)
            {
                return byDigest.Count;
            }
        }
    }

    /// <summary>
    /// Notes the cluster time, in nanoseconds, of an entry that was applied here or is part of an installed state
    /// (rule T5). It takes no lock, so that the applier waits for no reader.
    /// </summary>
    public void Advance(long clusterTime)
    {
        for (long before = Volatile.Read(ref reached); clusterTime > before; )
        {
            long found = Interlocked.CompareExchange(ref reached, clusterTime, before);
            before = found == before ? clusterTime : found;
        }
    }

    /// <summary>
    /// Adds a token that the log names as issued or used, and restarts its TTL. The applier calls it.
    /// </summary>
    /// <param name="digest">The token's digest.</param>
    /// <param name="token">The user and revision that the token stands for.</param>
    /// <param name="clusterTime">The cluster time of the entry, in nanoseconds.</param>
    public void Add(ReadOnlyMemory<byte> digest, KnownToken token, long clusterTime)
    {
        lock (gate)
        {
            if (byDigest.Count >= Limit && !byDigest.ContainsKey(digest))
            {
                Remove(byUse.First!);
            }

            // Copy the digest, because it is a slice of a log entry.
            ReadOnlyMemory<byte> key = digest.ToArray();
            if (byDigest.TryGetValue(key, out LinkedListNode<Known>? known))
            {
                Remove(known);
            }

            byDigest.Add(key, byUse.AddLast(new Known(key, token, clusterTime)));
        }
    }

    /// <summary>Looks up a token and records its use. Returns null if the token is unknown or has expired.</summary>
    /// <param name="digest">The digest of the token that the caller has shown.</param>
    /// <param name="now">The time in milliseconds, by a monotonic clock that is the same for all calls.</param>
    /// <param name="timeToLive">How long a token lasts after its last use, in milliseconds.</param>
    public KnownToken? Use(ReadOnlyMemory<byte> digest, long now, long timeToLive)
    {
        lock (gate)
        {
            if (!byDigest.TryGetValue(digest, out LinkedListNode<Known>? known))
            {
                return null;
            }

            if (known.Value.IsOver(Volatile.Read(ref reached), now, timeToLive))
            {
                Remove(known);
                return null;
            }

            known.Value.UsedAt = now;
            byUse.Remove(known);
            byUse.AddLast(known);
            return known.Value.Token;
        }
    }

    /// <summary>
    /// Removes expired tokens, and notes the local time for those that have arrived since the last call. It looks at
    /// all tokens, so call it only every few seconds.
    /// </summary>
    /// <param name="now">The time in milliseconds, as for <see cref="Use"/>.</param>
    /// <param name="timeToLive">The TTL in milliseconds, as for <see cref="Use"/>.</param>
    /// <param name="logTime">The cluster time that an entry appended now would get, in nanoseconds, or 0 if that is
    /// unknown because another member leads. The leader may not know a token that is known here, so the local clock
    /// counts too, with one and a half times the TTL.</param>
    /// <returns>True if the time of some token is over, but no entry says so yet.</returns>
    public bool Sweep(long now, long timeToLive, long logTime)
    {
        bool isEntryDue = false;
        lock (gate)
        {
            for (LinkedListNode<Known>? at = byUse.First, next; at is not null; at = next)
            {
                next = at.Next;
                if (at.Value.NamedAt == Unstamped)
                {
                    at.Value.NamedAt = now;
                }

                if (at.Value.IsOver(Volatile.Read(ref reached), now, timeToLive))
                {
                    Remove(at);
                }
                else
                {
                    isEntryDue |=
                        at.Value.IsOver(logTime, now, timeToLive)
                        || now - Math.Max(at.Value.NamedAt, at.Value.UsedAt) > timeToLive * 3 / 2;
                }
            }
        }

        return isEntryDue;
    }

    /// <summary>
    /// Returns the login tokens that were used here and that no log entry has reported as used for
    /// <paramref name="milliseconds"/>, so that other members may not know of the use. Each is returned again until an
    /// entry reports it. Invalid tokens are left out: no member accepts them, so they would fill every result.
    /// </summary>
    public List<TokenUse> Unnamed(AuthState auth, long now, long milliseconds, int most)
    {
        List<TokenUse> found = [];
        lock (gate)
        {
            foreach (Known known in byUse)
            {
                if (
                    known.UsedAt != Unstamped
                    && known.NamedAt != Unstamped
                    && now - known.NamedAt >= milliseconds
                    && found.Count < most
                    && known.Token.StandsIn(auth)
                )
                {
                    found.Add(new TokenUse(known.Digest, known.Token));
                }
            }
        }

        return found;
    }

    private void Remove(LinkedListNode<Known> known)
    {
        byUse.Remove(known);
        byDigest.Remove(known.Value.Digest);
    }

    private sealed class Known(ReadOnlyMemory<byte> digest, KnownToken token, long namedTime)
    {
        public ReadOnlyMemory<byte> Digest { get; } = digest;

        public KnownToken Token { get; } = token;

        /// <summary>The cluster time of the entry that last named the token, in nanoseconds.</summary>
        public long NamedTime { get; } = namedTime;

        /// <summary>
        /// The local time at which this login token was last used here, in milliseconds. It is <c>Unstamped</c> if it
        /// was not used since a log entry last reported it.
        /// </summary>
        public long UsedAt { get; set; } = Unstamped;

        /// <summary>
        /// The local time at which a log entry last reported this login token as issued or used, in milliseconds. It is
        /// <c>Unstamped</c> until the next <c>Sweep</c>.
        /// </summary>
        public long NamedAt { get; set; } = Unstamped;

        /// <summary>
        /// Returns whether the token has expired. A use that the log does not name yet extends it here by at most half
        /// its TTL. The bound is needed because this member may have been cut off or down: the token has then expired
        /// on all others, and must not come back.
        /// </summary>
        public bool IsOver(long clusterTime, long now, long timeToLive)
        {
            long unnamed = (clusterTime - NamedTime) / 1_000_000;
            bool isUsed = UsedAt != Unstamped && now - UsedAt <= timeToLive;
            return unnamed > (isUsed ? timeToLive * 3 / 2 : timeToLive);
        }
    }
}
