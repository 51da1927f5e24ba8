using Loom.Store.Model;
using Loom.Store.Mvcc;

namespace Loom.Store.State;

/// <summary>
/// The tokens that this member knows: each member's own table, filled by what it applies, and no part of the replicated
/// state. A token ends when it was not used for its time to live. A use on another member counts as well: that member
/// names the token in the log (<see cref="Maintenance.TokenTask"/>). A member that restarts, or takes another's state,
/// forgets the tokens that the log does not name again; their owners then show the password again. Any thread.
/// </summary>
/// <remarks>
/// The log decides when a token ends. The last entry that named the token must be older than an entry applied here, by
/// more than the time to live. So a token that has ended has also ended for a member that replays the log. The member's
/// own clock only says when to ask for such an entry.
/// Bounded by <see cref="Limit"/>: beyond it, the token that was not used for longest goes.
/// </remarks>
internal sealed class AuthTokens
{
    public const int Limit = 65_536;

    private const long Unstamped = -1;

    private readonly Lock gate = new();
    private readonly Dictionary<ReadOnlyMemory<byte>, LinkedListNode<Known>> byDigest = new(KeyEquality.Instance);

    // The one that came, or was used, last at the end.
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
    /// An entry of this time was applied here, ns (T5), or is in a state that was taken over. Without the lock: the
    /// applier waits for no reader.
    /// </summary>
    public void Advance(long clusterTime)
    {
        for (long before = Volatile.Read(ref reached); clusterTime > before; )
        {
            long found = Interlocked.CompareExchange(ref reached, clusterTime, before);
            before = found == before ? clusterTime : found;
        }
    }

    /// <summary>The state is of another history now, whose cluster time may be earlier.</summary>
    public void Clear()
    {
        lock (gate)
        {
            byDigest.Clear();
            byUse.Clear();
            Volatile.Write(ref reached, 0);
        }
    }

    /// <summary>
    /// The log names a token: it was given, or is in use on a member. Its time begins again. The applier.
    /// </summary>
    /// <param name="digest">Its own.</param>
    /// <param name="token">What it stands for.</param>
    /// <param name="clusterTime">Stamp of the entry, ns.</param>
    public void Add(ReadOnlyMemory<byte> digest, KnownToken token, long clusterTime)
    {
        lock (gate)
        {
            if (byDigest.Count >= Limit && !byDigest.ContainsKey(digest))
            {
                Remove(byUse.First!);
            }

            // A copy: what is handed in is a part of an entry.
            ReadOnlyMemory<byte> key = digest.ToArray();
            if (byDigest.TryGetValue(key, out LinkedListNode<Known>? known))
            {
                Remove(known);
            }

            byDigest.Add(key, byUse.AddLast(new Known(key, token, clusterTime)));
        }
    }

    /// <summary>The token with this digest, which is used now; null: there is none, or its time is over.</summary>
    /// <param name="digest">Of what was shown.</param>
    /// <param name="now">Milliseconds of any clock that only goes forward; the same for all calls.</param>
    /// <param name="timeToLive">Milliseconds since it was used last.</param>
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
    /// Tells those that came since the last look what time it is, and lets those go whose time is over. Looks at all of
    /// them: every few seconds, not more often.
    /// True: the time of some is over, but no entry says so yet.
    /// </summary>
    /// <param name="now">As always.</param>
    /// <param name="timeToLive">As always.</param>
    /// <param name="logTime">What an entry appended now would be stamped with, ns; 0 where that is not known, because
    /// another member leads. Its leader may not know a token that is known here, so the own clock counts as well, with
    /// half the time more.</param>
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
    /// Tokens that were used here, and that the log has not named for this long: other members may not know of the use.
    /// Each is in the response again until the log names it. Those that do not stand any more are left out: no member
    /// takes them, so they would be in every response, before all others.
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

        /// <summary>Stamp of the entry that named it last, ns.</summary>
        public long NamedTime { get; } = namedTime;

        /// <summary>When it was used here since the log named it.</summary>
        public long UsedAt { get; set; } = Unstamped;

        /// <summary>When the log named it last, by this member's clock.</summary>
        public long NamedAt { get; set; } = Unstamped;

        /// <summary>
        /// A use that the log does not name yet keeps it alive here, for half of its time to live at most. This member
        /// may have been cut off or down meanwhile: then the token has ended on all others, and its use brings it back
        /// on none.
        /// </summary>
        public bool IsOver(long clusterTime, long now, long timeToLive)
        {
            long unnamed = (clusterTime - NamedTime) / 1_000_000;
            bool isUsed = UsedAt != Unstamped && now - UsedAt <= timeToLive;
            return unnamed > (isUsed ? timeToLive * 3 / 2 : timeToLive);
        }
    }
}
