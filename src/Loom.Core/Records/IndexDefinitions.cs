using System.Text;
using Loom.Store.Model;

namespace Loom.Store.Records;

/// <summary>
/// Keeps the stored definitions of a map's indexes in line with what the running processes have declared (rule X7).
/// </summary>
/// <remarks>
/// During a rolling deployment, two versions of an application run with different indexes. Each process announces its
/// indexes under a lease, and an index is retired only when none has it.
/// Each asynchronous method is one transaction, and is safe to repeat from any process.
/// </remarks>
internal sealed class IndexDefinitions(ILoomStore store, MapIndexes map)
{
    private MapKeys Keys => map.Keys;

    /// <summary>
    /// Returns the value of this process's key in <see cref="MapKeys.Processes"/>: the ids of its indexes, separated by
    /// slashes.
    /// </summary>
    public static byte[] WriteProcess(MapIndexes map) =>
        Encoding.UTF8.GetBytes(string.Join('/', map.All.Select(index => index.Id)));

    /// <summary>Returns whether a process has announced the index with this id.</summary>
    public static bool ProcessHas(KeyValue process, string index) =>
        KeyText.Of(process.Value).Split('/').Contains(index);

    /// <summary>
    /// Defines the indexes of a declared map, and retires those that the application does not need any more.
    /// </summary>
    public Task<bool> SynchronizeAsync(CancellationToken ct) =>
        ChangeAsync(
            async (t, seen) =>
            {
                foreach (IndexLayout own in map.All)
                {
                    await DefineAsync(t, seen, own).ConfigureAwait(false);
                }

                foreach (StoredIndex other in seen.Indexes.Where(stored => !map.Has(stored.Id)))
                {
                    Retire(t, seen, other);
                }
            },
            ct
        );

    /// <summary>
    /// Defines the indexes of a map that no host has declared, but only if the map has no records yet, because then
    /// there is nothing to build.
    /// </summary>
    public Task<bool> DefineIfEmptyAsync(CancellationToken ct) =>
        ChangeAsync(
            async (t, seen) =>
            {
                if (!await t.Reader.HasAnyAsync(Keys.Records).ConfigureAwait(false))
                {
                    foreach (IndexLayout own in map.All)
                    {
                        await DefineAsync(t, seen, own).ConfigureAwait(false);
                    }
                }
            },
            ct
        );

    public Task<bool> DefineAsync(IndexLayout index, CancellationToken ct) =>
        ChangeAsync((t, seen) => DefineAsync(t, seen, index), ct);

    /// <summary>Drops the stored indexes that match. The store deletes their entries, if need be in steps.</summary>
    public Task<bool> DropAsync(Func<StoredIndex, bool> matches, CancellationToken ct) =>
        ChangeAsync(
            (t, seen) =>
            {
                foreach (StoredIndex stored in seen.Indexes.Where(matches))
                {
                    t.Delete(Keys.Definition(stored.Id));
                }

                return ValueTask.CompletedTask;
            },
            ct
        );

    private async ValueTask DefineAsync(LoomTransaction t, Seen seen, IndexLayout own)
    {
        StoredIndex? stored = Array.Find(seen.Indexes, one => one.Id == own.Id);
        if (stored is null)
        {
            t.Put(Keys.Definition(own.Id).AsMemory(), own.Definition.Write());
            if (!await t.Reader.HasAnyAsync(Keys.Records).ConfigureAwait(false))
            {
                t.Put(Keys.State(own.Id, MapKeys.Built).AsMemory(), default);
            }
        }
    }

    /// <summary>
    /// Drops a stored index that this process's map has removed or replaced, once no process declares it, and the new
    /// index of the same name, if any, is built. Until then the old one serves and protects.
    /// </summary>
    private void Retire(LoomTransaction t, Seen seen, StoredIndex other)
    {
        bool isUsed = seen.Processes.Any(process => ProcessHas(process, other.Id));

        // After a rename, the successor has another name.
        bool awaitsSuccessor = map.All.Any(own =>
            (own.Name == other.Name || own.Definition.IsUnique)
            && !Array.Exists(seen.Indexes, stored => stored.Id == own.Id && stored.IsBuilt)
        );
        if (map.Retires(other) && !isUsed && !awaitsSuccessor)
        {
            t.Delete(Keys.Definition(other.Id));
        }
    }

    /// <summary>
    /// Runs a change of the map's index definitions as one transaction. The function gets the stored indexes, and the
    /// running processes that have declared the map.
    /// </summary>
    /// <returns>Whether it has written anything.</returns>
    private async Task<bool> ChangeAsync(Func<LoomTransaction, Seen, ValueTask> change, CancellationToken ct)
    {
        bool writes = false;
        await store.ReadBarrierAsync(ct).ConfigureAwait(false);
        CommitLoop loop = Writer.Of(store).Loop with { Timeout = map.Timeout, IsFresh = true };

        // A process may have died while it dropped an index, which cannot be defined again until that is finished.
        await SteppedDelete.FinishDropsAsync(store, Keys, ct).ConfigureAwait(false);
        await loop.RunAsync(RunOnceAsync, ct).ConfigureAwait(false);
        if (writes)
        {
            await SteppedDelete.FinishDropsAsync(store, Keys, ct).ConfigureAwait(false);
        }

        return writes;

        async ValueTask RunOnceAsync(LoomTransaction t)
        {
            StoredIndex[] indexes = await map.ReadStoredAsync(t.Reader, ct).ConfigureAwait(false);
            RangeResult processes = await t.RangeAsync(Keys.Processes).ConfigureAwait(false);
            await change(t, new Seen(indexes, processes.KeyValues)).ConfigureAwait(false);
            writes = t.Reads.Writes.Count > 0;
        }
    }

    private sealed record Seen(StoredIndex[] Indexes, IReadOnlyList<KeyValue> Processes);
}
