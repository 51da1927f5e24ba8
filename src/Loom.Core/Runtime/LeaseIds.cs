using Loom.Platform;

namespace Loom.Core.Runtime;

/// <summary>Creates the ids of leases.</summary>
/// <remarks>
/// The history keeps the id of a deleted key's lease, but not the lease. So the id of a lease for a time to live says
/// when that time is over, and <c>loom revert</c> can bring the key back for the rest of it. The store itself never
/// reads this date.
/// <code>
/// | 0x7ED: 12 bits | expiry in seconds since 1970: 32 bits | random: 20 bits |
/// </code>
/// </remarks>
internal static class LeaseIds
{
    private const long ExpiryMark = 0x7ED;
    private const int RandomBits = 20;
    private const int MarkShift = 32 + RandomBits;

    /// <summary>
    /// Returns a random positive id that names no expiry. It has 63 bits, so in practice no other caller draws the same.
    /// </summary>
    public static long Draw()
    {
        long id = Math.Max(1, (long)RandomId.Next() & long.MaxValue);
        return id >> MarkShift == ExpiryMark ? id >> 1 : id;
    }

    /// <summary>Returns an id that names an expiry. It may be taken, because few of its bits are random.</summary>
    public static LeaseId Draw(DateTimeOffset now, TimeSpan timeToLive)
    {
        long expiry = (long)Math.Clamp(now.ToUnixTimeSeconds() + timeToLive.TotalSeconds, 0, uint.MaxValue);
        long random = (long)RandomId.Next() & ((1 << RandomBits) - 1);
        return new LeaseId((ExpiryMark << MarkShift) | (expiry << RandomBits) | random);
    }

    /// <summary>Returns when the time to live of a lease's keys is over, or null if its id does not say.</summary>
    public static DateTimeOffset? ExpiryOf(LeaseId id) =>
        id.Number >> MarkShift == ExpiryMark
            ? DateTimeOffset.FromUnixTimeSeconds((id.Number >> RandomBits) & uint.MaxValue)
            : null;
}
