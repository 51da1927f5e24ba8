using Loom.Core.Model;
using Loom.Core.Transactions;

namespace Loom.Core.Records;

/// <summary>Decides whether a query may rely on an index, as far as only the application can tell (rule X7).</summary>
/// <remarks>
/// An index holds what a record stores, but a query sees an older record after its upgrade. So in a map with versions, an
/// index is used only once an <see cref="IndexVerifier"/> has found that no upgrade changes an indexed value. The same
/// holds for an index on a hand-written getter, if no host has checked it.
/// </remarks>
internal static class IndexTrust
{
    public static ValueTask<bool> IsTrustedAsync(
        ILoomStore store,
        MapIndexes map,
        IndexLayout index,
        CancellationToken ct
    ) =>
        index.Mismatch is not null ? new(false)
        : (map.Version == 1 && (map.IsDeclared || !index.RunsCode)) || index.IsVerified ? new(true)
        : VerifyAsync(store, map, index, ct);

    /// <summary>Returns whether the catalog says that a process with this version of the map has verified the index.</summary>
    public static bool IsVerifiedBy(StoredIndex? stored, MapIndexes map, IndexLayout index)
    {
        // After a rollback to KeepWritingVersion, there may again be records in which only the upgrade finds the value.
        bool dependsOnUpgrade = map.Version > 1 && map.Shape.MembersOfUpgrades().Any(index.Reads);
        return !dependsOnUpgrade && stored is { Problem: null } && stored.VerifiedVersion == map.Version;
    }

    private static async ValueTask<bool> VerifyAsync(
        ILoomStore store,
        MapIndexes map,
        IndexLayout index,
        CancellationToken ct
    )
    {
        TransactionReads.Enter(null);
        try
        {
            RangeResult catalog = await store
                .RangeAsync(StoredIndex.Query(map.Keys.Records), ReadConsistency.Local, ct)
                .ConfigureAwait(false);
            StoredIndex? stored = index.In(StoredIndex.ReadAll(catalog));
            if (IsVerifiedBy(stored, map, index))
            {
                index.IsVerified = true;
            }
            else if (stored is { IsBuilt: true } && !map.IsDeclared)
            {
                // No host does this in the background. It reads each record once, as the query would without the index.
                await new IndexVerifier(store, map, index).RunAsync(ct).ConfigureAwait(false);
                if (index.IsVerified && stored.VerifiedVersion != map.Version)
                {
                    await TryNoteAsync(store, map, index, ct).ConfigureAwait(false);
                }
            }
        }
        catch (LoomException error) when (error.Code == LoomErrorCode.PermissionDenied)
        {
            // A user who may read only a part of the map cannot use its indexes anyway.
        }

        return index.IsVerified;
    }

    /// <summary>Spares other objects of the map the same check. An application may create one for each request.</summary>
    private static async Task TryNoteAsync(ILoomStore store, MapIndexes map, IndexLayout index, CancellationToken ct)
    {
        try
        {
            await new IndexDefinitions(store, map).ChangeAsync(map.Verified(index), ct).ConfigureAwait(false);
        }
        catch (LoomException)
        {
            // A query must work for a user who may only read, and without a quorum. The next object checks again.
        }
    }
}
