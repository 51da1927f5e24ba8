using Loom.Store.Watch;

namespace Loom.AspNetCore.Calls.Admission;

/// <summary>The memory for open calls, which accounts share so that none can use up the room of another.</summary>
/// <remarks>
/// <para>An account may hold three times as much as is still free. Alone it gets three quarters of the pool, and two
/// accounts get three sevenths each. A fixed share would be too small for the one user of a Kubernetes cluster, or too
/// large for a flood. For a large request it may hold only twice as much as is free, which leaves room for its
/// small ones.</para>
/// <para>The pool of callers without a login ends the oldest call of the largest account instead of refusing a new one.
/// Behind a load balancer all have one address, and a flood must not keep logins out.</para>
/// </remarks>
/// <param name="bytes">The memory for all calls together.</param>
/// <param name="evicts">Whether old calls make way for new ones.</param>
internal sealed class CallPool(long bytes, bool evicts)
{
    private const int ShareOfFree = 3;
    private const int LargeShareOfFree = 2;

    // A call with the largest headers and a small request stays below this.
    private const int SmallCallBytes = 192 << 10;

    // The events of one account's watches may take this part of the pool's size, in addition to the pool.
    private const int PartForEvents = 8;

    private readonly Lock gate = new();
    private readonly Dictionary<Account, Balance> balances = [];
    private long total;

    /// <summary>Charges more memory to a call. Returns false if there is no room, or the call has ended.</summary>
    public bool TryTake(CallTicket ticket, long more)
    {
        while (true)
        {
            CallTicket? oldest;
            lock (gate)
            {
                if (ticket.HasEnded)
                {
                    return false;
                }

                Balance? own = balances.GetValueOrDefault(ticket.Account);
                bool isSmall = ticket.Bytes + more <= SmallCallBytes;
                if (Fits(own?.Bytes ?? 0, more, isSmall))
                {
                    Add(own, ticket, more);
                    return true;
                }

                oldest = evicts ? ChooseEvicted(own, isSmall) : null;
                if (oldest is null)
                {
                    return false;
                }

                Remove(oldest);
            }

            // This runs code of the server, so it must not hold the lock that all calls need.
            oldest.Abort();
        }
    }

    /// <summary>Releases a part of what a call has taken.</summary>
    public void Give(CallTicket ticket, long fewer)
    {
        lock (gate)
        {
            if (!ticket.HasEnded)
            {
                Add(balances[ticket.Account], ticket, -fewer);
            }
        }
    }

    /// <summary>Releases all that a call holds. It can take nothing afterwards.</summary>
    public void End(CallTicket ticket)
    {
        lock (gate)
        {
            if (!ticket.HasEnded)
            {
                Remove(ticket);
            }
        }
    }

    /// <summary>
    /// Exempts a call from eviction, unless it is so large that a thousand like it could fill the pool. Something else
    /// must bound the number of such calls.
    /// </summary>
    public void Keep(CallTicket ticket)
    {
        lock (gate)
        {
            if (ticket.Bytes <= 2 * CallGate.CallBytes)
            {
                ticket.Place?.List?.Remove(ticket.Place);
            }
        }
    }

    /// <summary>Returns the limit that all watches of an account share, or null if it has no open call.</summary>
    public WatchShare? WatchesOf(Account account)
    {
        lock (gate)
        {
            return balances.TryGetValue(account, out Balance? own) ? own.Watches ??= new(bytes / PartForEvents) : null;
        }
    }

    private bool Fits(long own, long more, bool isSmall)
    {
        long free = bytes - total - more;
        return evicts ? free >= 0 : own + more <= (isSmall ? ShareOfFree : LargeShareOfFree) * free;
    }

    /// <summary>
    /// Returns the oldest call of the largest account. A large call evicts none of its own account, because a few such
    /// calls would end all logins of their address.
    /// </summary>
    private CallTicket? ChooseEvicted(Balance? own, bool isSmall)
    {
        Balance? largest = balances.Values.Where(static one => one.Evictable.Count > 0).MaxBy(static one => one.Bytes);
        return largest == own && !isSmall ? null : largest?.Evictable.First!.Value;
    }

    private void Add(Balance? own, CallTicket ticket, long more)
    {
        if (own is null)
        {
            own = new Balance();
            balances.Add(ticket.Account, own);
        }

        if (evicts)
        {
            ticket.Place ??= own.Evictable.AddLast(ticket);
        }

        ticket.Bytes += more;
        own.Bytes += more;
        total += more;
    }

    private void Remove(CallTicket ticket)
    {
        Balance own = balances[ticket.Account];
        own.Bytes -= ticket.Bytes;
        total -= ticket.Bytes;
        ticket.HasEnded = true;
        ticket.Place?.List?.Remove(ticket.Place);
        if (own.Bytes == 0)
        {
            balances.Remove(ticket.Account);
        }
    }

    /// <summary>What one account holds. It exists only while the account has an open call.</summary>
    private sealed class Balance
    {
        public long Bytes { get; set; }

        public WatchShare? Watches { get; set; }

        public LinkedList<CallTicket> Evictable => field ??= [];
    }
}
