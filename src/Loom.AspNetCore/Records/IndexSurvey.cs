using System.Runtime.CompilerServices;
using Loom.Store.Model;
using Loom.Store.Records;

namespace Loom.AspNetCore.Records;

/// <summary>
/// The result of looking for indexes that need attention on one replica. The search needs no quorum, and its work is
/// bounded.
/// </summary>
/// <param name="Indexes">The indexes that are not built, are unused, or have duplicates.</param>
/// <param name="IsComplete">False if the store has too many keys or maps to look at all of them.</param>
internal sealed record IndexSurvey(IReadOnlyList<IndexReport> Indexes, bool IsComplete)
{
    // These limits keep the survey short, because the doctor waits only two seconds for the whole report.
    private const int MaxReads = 250;
    private const int MaxMaps = 500;

    // When this member's surveys first saw each fault. The store cannot tell that, because keys have revisions and no
    // times.
    private static readonly ConditionalWeakTable<object, Dictionary<Fault, long>> FirstSeen = [];

    public static async Task<IndexSurvey> OfAsync(ILoomStore store, TimeProvider time, CancellationToken token)
    {
        List<MapState> maps = [];
        try
        {
            (List<string> names, bool isComplete) = await MapSearch.FindAsync(store, KeyRange.All, MaxReads, token);
            foreach (string name in names.Take(MaxMaps))
            {
                maps.Add(await MapState.ReadAsync(store, new MapKeys(name), ReadConsistency.Local, token));
            }

            return new(Describe(store, time, maps), isComplete && names.Count <= MaxMaps);
        }
        catch (LoomException error)
        {
            // The replica cannot be read. Do not fail the report, because its other findings say why.
            store.DroppedErrors.Note(error, "inspect the indexes");
            return new([], IsComplete: true);
        }
    }

    private static List<IndexReport> Describe(ILoomStore store, TimeProvider time, List<MapState> maps)
    {
        Dictionary<Fault, long> before = FirstSeen.GetOrCreateValue(store.Shared);
        Dictionary<Fault, long> now = [];
        List<IndexReport> reports = [];
        foreach (MapState map in maps)
        {
            string name = KeyText.Of(map.Keys.Name);
            foreach (
                StoredIndex index in map.Indexes.Where(one =>
                    !one.IsBuilt || one.Duplicates is not null || map.IsUnused(one)
                )
            )
            {
                Fault fault = new(name, index.Id, index.Created);
                now[fault] = before.GetValueOrDefault(fault, time.GetTimestamp());
                reports.Add(
                    new IndexReport
                    {
                        Map = name,
                        Name = index.Name,
                        IsBuilt = index.IsBuilt,
                        HasBuildFailed = index.Problem is not null,
                        HasDuplicates = index.Duplicates is not null,
                        IsUnused = map.IsUnused(index),
                        HasProcess = map.Processes.Count > 0,
                        UnchangedSeconds = time.GetElapsedTime(now[fault]).TotalSeconds,
                    }
                );
            }
        }

        FirstSeen.AddOrUpdate(store.Shared, now);
        return reports;
    }

    /// <summary>
    /// Identifies one fault of an index, so that a later examination
    /// can tell that it is still the same fault.
    /// </summary>
    /// <param name="Map">The name of the map.</param>
    /// <param name="Index">The id of the index.</param>
    /// <param name="Cause">The revision that defined the index.</param>
    private readonly record struct Fault(string Map, string Index, Revision Cause);
}
