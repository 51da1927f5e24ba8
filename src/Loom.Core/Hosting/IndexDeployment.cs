using Loom.Core.Diagnostics;
using Loom.Core.Model;
using Loom.Core.Records;
using Loom.Core.Runtime;
using Microsoft.Extensions.Logging;

namespace Loom.Core.Hosting;

/// <summary>Brings the store's indexes in line with one declared map, after the host has started (rule X7).</summary>
/// <remarks>
/// It defines the map's indexes, which the store then builds. It checks them against this application's code, unless a
/// process with the same version of the map has done that. And it drops those that the map has removed or replaced.
/// An index that is dropped later is defined again by the first call that needs it.
/// </remarks>
internal sealed class IndexDeployment(ILoomStore store, MapIndexes map, ILogger? log)
{
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(20);

    private readonly IndexDefinitions definitions = new(store, map);
    private readonly Dictionary<IndexLayout, IndexVerifier> verifiers = [];
    private readonly List<IndexLayout> unfinished = [.. map.All];
    private readonly HashSet<string> reported = [];

    // The indexes to drop. They are chosen once, because one that is defined later belongs to a later release.
    // They are watched while the host runs, because one late call of an old server defines its index again.
    private HashSet<string>? retired;

    /// <summary>All classes that the host has declared for this map. An index that one of them has is never dropped.</summary>
    public IReadOnlyList<MapIndexes> Modules { get; init; } = [];

    /// <summary>Works while an index is unfinished or must be watched. It logs errors and retries, and throws only after the token is cancelled.</summary>
    public async Task RunAsync(CancellationToken stopping)
    {
        string? lastError = null;
        for (int round = 1; ; round++)
        {
            try
            {
                if (await TryFinishAsync(stopping).ConfigureAwait(false))
                {
                    return;
                }
            }
            catch (Exception error) when (!stopping.IsCancellationRequested)
            {
                if (error.Message != lastError)
                {
                    log?.LogWarning(
                        StoreEvents.IndexWorkFailed,
                        "The indexes of the map {Map} could not be set up. This is tried again: {Message}",
                        map.Name,
                        error.Message
                    );
                }

                lastError = error.Message;
            }

            await Task.Delay(Retries.Doubled(FirstPause, round), stopping).ConfigureAwait(false);
        }
    }

    private async Task<bool> TryFinishAsync(CancellationToken ct)
    {
        retired ??= await BeginAsync(ct).ConfigureAwait(false);
        StoredIndex[] stored =
            unfinished.Count > 0 ? await definitions.DefineMissingAsync(ct).ConfigureAwait(false) : [];
        foreach (IndexLayout own in unfinished.ToArray())
        {
            if (own.In(stored) is { } state && await TryVerifyAsync(own, state, ct).ConfigureAwait(false))
            {
                unfinished.Remove(own);
            }
        }

        // The check of the records may have taken long, and a drop must go by the newest use.
        stored = retired.Count == 0 ? stored : await definitions.ReadAsync(ct).ConfigureAwait(false);
        foreach (StoredIndex old in stored.Where(one => retired.Contains(one.Id)))
        {
            await definitions.TryRetireAsync(old, stored, ct).ConfigureAwait(false);
        }

        return unfinished.Count + retired.Count == 0;
    }

    /// <summary>Starts the checks that are due, and returns the indexes to drop.</summary>
    private async Task<HashSet<string>> BeginAsync(CancellationToken ct)
    {
        StoredIndex[] stored = await definitions.ReadAsync(ct).ConfigureAwait(false);
        if (await definitions.IsTableAsync(ct).ConfigureAwait(false))
        {
            // The indexes of a table belong to its model, so this host neither defines nor drops one (rule X10).
            unfinished.Clear();
            return [];
        }

        foreach (IndexLayout own in map.All)
        {
            if (!IndexTrust.IsVerifiedBy(own.In(stored), map, own))
            {
                // Code that changes a value mostly does so in each record. So one page comes before a new index is defined.
                verifiers[own] = new(store, map, own);
                await verifiers[own].TryPageAsync(ct).ConfigureAwait(false);
            }
        }

        return [.. stored.Where(map.Retires).Select(old => old.Id).Where(id => !Modules.Any(module => module.Has(id)))];
    }

    /// <summary>Checks one index, and logs what is wrong with it. Returns true once it is built and this process may query it.</summary>
    private async Task<bool> TryVerifyAsync(IndexLayout own, StoredIndex state, CancellationToken ct)
    {
        IndexVerifier? verifier = verifiers.GetValueOrDefault(own);
        await (verifier?.RunAsync(ct) ?? Task.CompletedTask).ConfigureAwait(false);

        // Until the build has ended, the index's problem in the catalog is that of the build.
        if (!state.IsBuilt)
        {
            return false;
        }

        if (own.Mismatch is { } mismatch)
        {
            await ReportAsync(own, mismatch, ct).ConfigureAwait(false);
            return false;
        }

        if (state.UnknownRecords > 0)
        {
            await LogUnknownValueAsync(own, ct).ConfigureAwait(false);
        }

        if (await Duplicates.FindAsync(store, map.Keys, state, ct).ConfigureAwait(false) is { Count: > 0 } groups)
        {
            log?.LogError(
                StoreEvents.IndexHasDuplicates,
                "{Message}",
                IndexErrors.HasDuplicates(map, own, groups).Message
            );
        }

        if (verifier is not null)
        {
            await NoteAsync(map.Verified(own), ct).ConfigureAwait(false);
        }

        return true;
    }

    /// <summary>Logs why queries pass the index over. It needs no note, because the catalog counts such records.</summary>
    private async Task LogUnknownValueAsync(IndexLayout own, CancellationToken ct)
    {
        try
        {
            await IndexView.RequireKnownValuesAsync(new(store), map, own, ct).ConfigureAwait(false);
        }
        catch (LoomException error) when (error.Code == LoomErrorCode.IndexNotBuilt)
        {
            log?.LogError(
                StoreEvents.IndexNotBuilt,
                "No query can use the index {Index} of the map {Map}: {Message}",
                own.Name,
                map.Name,
                error.Text
            );
        }
    }

    private async Task ReportAsync(IndexLayout own, string mismatch, CancellationToken ct)
    {
        if (reported.Add(own.Id))
        {
            log?.LogError(
                StoreEvents.IndexNotBuilt,
                "This application cannot use the index {Index} of the map {Map}. That is checked again: {Message}",
                own.Name,
                map.Name,
                mismatch
            );
            await NoteAsync(IndexOperation.Problem(map.Keys, own.Id, mismatch), ct).ConfigureAwait(false);
        }
    }

    private async Task NoteAsync(IndexOperation note, CancellationToken ct)
    {
        try
        {
            await definitions.ChangeAsync(note, ct).ConfigureAwait(false);
        }
        catch (LoomException refusal) when (refusal.Code == LoomErrorCode.PermissionDenied)
        {
            // A service that may only read the map needs no note. It checks the records again at its next start.
        }
    }
}
