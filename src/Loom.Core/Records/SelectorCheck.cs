namespace Loom.Store.Records;

/// <summary>
/// Keeps a declared map from using an index whose entries came from another selector. The id of an index notices a
/// change of the selector's own text, but not one inside a method that it calls. So before its first query or write,
/// the map compares the first records with their entries. If they differ, its calls wait until the index is rebuilt.
/// </summary>
/// <remarks>
/// This check finds a change that affects most records. The process that maintains the index compares all of them.
/// </remarks>
internal sealed class SelectorCheck(ILoomStore store, MapIndexes map)
{
    private readonly Lock gate = new();
    private Task<IndexLayout?>? check;
    private volatile bool hasPassed;

    /// <summary>Raised when an index should be compared with all records.</summary>
    public event Action? Suspected;

    /// <summary>
    /// Waits until the first records of the map match their entries in each built index. After its first success, it
    /// returns at once.
    /// </summary>
    /// <exception cref="LoomException">IndexNotBuilt, if an index still does not fit when the map's timeout is
    /// over.</exception>
    public ValueTask RequireAsync(CancellationToken ct) => hasPassed ? ValueTask.CompletedTask : WaitAsync(ct);

    /// <summary>
    /// Marks an index as one whose entries may be wrong, and asks for its comparison with all records.
    /// </summary>
    public void Suspect(IndexLayout index)
    {
        index.IsSuspect = true;
        Suspected?.Invoke();
    }

    private async ValueTask WaitAsync(CancellationToken ct)
    {
        // These reads are not part of the transaction whose function may be the caller.
        TransactionReads.Enter(null);
        Backoff backoff = new(map.Timeout);
        while (await Shared().WaitAsync(ct).ConfigureAwait(false) is { } misfit)
        {
            if (!await backoff.WaitAsync(ct).ConfigureAwait(false))
            {
                throw IndexErrors.OtherSelector(map, misfit);
            }
        }

        hasPassed = true;
    }

    /// <summary>
    /// Returns the running comparison of the map's first records with their index entries, or starts a new one. Its
    /// result is an index that differs, or null. All callers that arrive during a comparison share it.
    /// </summary>
    private Task<IndexLayout?> Shared()
    {
        lock (gate)
        {
            if (check is not { IsCompleted: false })
            {
                check = Task.Run(FindMisfitAsync);
            }

            return check;
        }
    }

    /// <summary>
    /// Returns an index in which one of the first records differs from its entries, or null if there is none.
    /// </summary>
    private async Task<IndexLayout?> FindMisfitAsync()
    {
        Model.StoredIndex[] stored =
            map.All.Count == 0 ? [] : await map.ReadStoredAsync(new(store), default).ConfigureAwait(false);
        foreach (
            IndexLayout index in map.All.Where(own => Array.Exists(stored, one => one.Id == own.Id && one.IsBuilt))
        )
        {
            IndexBatch first = await IndexBatch
                .ReadAsync(store, map.Keys, index, map.Keys.Records, default)
                .ConfigureAwait(false);
            if (first.Records.Any(first.Differs))
            {
                Suspect(index);
                return index;
            }
        }

        return null;
    }
}
