using System.Collections.Immutable;

namespace Loom.Store.Mvcc;

/// <summary>Counts how much of the <see cref="Catalog"/> each user takes, and decides who may take more. It is immutable.</summary>
/// <remarks>
/// The catalog needs a bound, because each checkpoint and snapshot holds all of it in one piece. With one bound for all, a
/// single user could leave no room for the next map of another. So a user may hold only as much as is free, as with
/// leases. The embedding process and all callers without a login count as one user, whose name is empty.
/// </remarks>
internal sealed class CatalogShares
{
    /// <summary>The size that the catalog never reaches. A user who is alone gets half of it.</summary>
    public const int MaxBytes = 32 << 20;

    /// <summary>From this <see cref="UsedShareOf"/> on, the doctor warns.</summary>
    public const double WarningShare = 0.8;

    private readonly ImmutableSortedDictionary<string, long> bytesOfOwner;

    private CatalogShares(ImmutableSortedDictionary<string, long> bytesOfOwner, long bytes)
    {
        this.bytesOfOwner = bytesOfOwner;
        Bytes = bytes;
    }

    public static CatalogShares Empty { get; } =
        new(ImmutableSortedDictionary.Create<string, long>(StringComparer.Ordinal), 0);

    /// <summary>The size of all indexes and shapes, as <see cref="CatalogIndex.Bytes"/> counts it.</summary>
    public long Bytes { get; }

    /// <summary>The user who takes the most, or an empty name if the catalog is empty.</summary>
    public string LargestOwner => bytesOfOwner.IsEmpty ? "" : bytesOfOwner.MaxBy(static one => one.Value).Key;

    private long FreeBytes => MaxBytes - Bytes;

    /// <summary>Returns the shares after a user's part has grown by some bytes, which may be negative.</summary>
    public CatalogShares Add(string owner, long bytes)
    {
        long own = Of(owner) + bytes;
        return new(own == 0 ? bytesOfOwner.Remove(owner) : bytesOfOwner.SetItem(owner, own), Bytes + bytes);
    }

    /// <summary>Returns whether a user is within the share, after a change that has enlarged the user's part.</summary>
    /// <param name="owner">The user.</param>
    /// <param name="isNew">True for a new index, or the first shape of a map. Those get only three quarters of the share,
    /// so that a catalog full of maps stops neither a build nor the deployment of a changed class.</param>
    public bool Allows(string owner, bool isNew) => isNew ? 4 * Of(owner) <= 3 * FreeBytes : Of(owner) <= FreeBytes;

    /// <summary>Returns how much of the room for a user's new indexes and maps is used. At 1 they are refused.</summary>
    public double UsedShareOf(string owner) => (Bytes + (Of(owner) * 4.0 / 3)) / MaxBytes;

    private long Of(string owner) => bytesOfOwner.GetValueOrDefault(owner);
}
