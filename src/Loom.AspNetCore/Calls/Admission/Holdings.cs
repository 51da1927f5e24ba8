namespace Loom.AspNetCore.Calls.Admission;

/// <summary>
/// Counts how much of a budget each account and each connection holds. The budget's lock must be held for every member
/// except <see cref="Total"/>.
/// </summary>
/// <param name="budget">The amount for all together. One account may hold seven eighths of it, over however many
/// connections, because many clusters have only one user.</param>
/// <param name="ofConnection">The amount that one connection may hold.</param>
internal sealed class Holdings(long budget, long ofConnection)
{
    private readonly Dictionary<string, long> connections = [];
    private readonly Dictionary<Account, long> accounts = [];
    private long total;

    public long Total => Volatile.Read(ref total);

    /// <summary>Returns whether this much more fits into the whole budget.</summary>
    public bool HasRoom(long more) => total + more <= budget;

    /// <summary>Returns whether the holder's own shares allow it this much more, whatever others hold.</summary>
    public bool IsWithinShare(Holder holder, long more) =>
        connections.GetValueOrDefault(holder.Connection) + more <= ofConnection
        && (holder.Account is not { } account || accounts.GetValueOrDefault(account) + more <= budget - (budget / 8));

    /// <summary>Adds to what a holder has, or releases some if the number is negative.</summary>
    public void Add(Holder holder, long more)
    {
        total += more;
        Add(connections, holder.Connection, more);
        if (holder.Account is { } account)
        {
            Add(accounts, account, more);
        }
    }

    private static void Add<TKey>(Dictionary<TKey, long> held, TKey key, long more)
        where TKey : notnull
    {
        held[key] = held.GetValueOrDefault(key) + more;
        if (held[key] == 0)
        {
            _ = held.Remove(key);
        }
    }
}
