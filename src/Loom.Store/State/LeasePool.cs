namespace Loom.Store.State;

/// <summary>
/// Counts the leases of one pool, the ordinary one or the reserve, in total and for each user who owns some.
/// </summary>
internal sealed class LeasePool
{
    private readonly Dictionary<string, int> leasesOfOwner = new(StringComparer.Ordinal);

    // For each number of leases, this counts the users who have that many. It keeps MostOfOneOwner right without a
    // search.
    private readonly Dictionary<int, int> ownersWith = [];

    public int Count { get; private set; }

    /// <summary>The number of leases of the user who has the most.</summary>
    public int MostOfOneOwner { get; private set; }

    /// <summary>
    /// Returns whether an owner may get one more lease within a limit. A user must have fewer leases than are free, so
    /// no user can take all, and room is left for the next user.
    /// </summary>
    public bool HasRoom(string? owner, int limit) =>
        (owner is null ? 0 : leasesOfOwner.GetValueOrDefault(owner)) < limit - Count;

    /// <summary>Counts a lease that was granted (+1) or has ended (-1).</summary>
    public void Add(string? owner, int change)
    {
        Count += change;
        if (owner is null)
        {
            return;
        }

        int after = Add(leasesOfOwner, owner, change);
        int before = after - change;
        if (before > 0)
        {
            Add(ownersWith, before, -1);
        }

        if (after > 0)
        {
            Add(ownersWith, after, 1);
        }

        if (after > MostOfOneOwner || !ownersWith.ContainsKey(MostOfOneOwner))
        {
            MostOfOneOwner = after;
        }
    }

    private static int Add<TKey>(Dictionary<TKey, int> counts, TKey key, int change)
        where TKey : notnull
    {
        int count = counts.GetValueOrDefault(key) + change;
        if (count == 0)
        {
            counts.Remove(key);
        }
        else
        {
            counts[key] = count;
        }

        return count;
    }
}
