using Loom.Core.Model;
using Loom.Core.Records;

namespace Loom.AspNetCore.Records;

/// <summary>The stored state of a call of <c>UpdateInStepsAsync</c> with a name.</summary>
internal sealed record StoredUpdate(string Name, UpdateState State)
{
    /// <summary>An update counts as stopped if it has stored no step for this long.</summary>
    private static readonly TimeSpan StoppedAfter = TimeSpan.FromMinutes(5);

    /// <summary>Returns whether the update is unfinished, and no process seems to run it.</summary>
    public bool HasStopped(DateTimeOffset now) =>
        !State.IsDone && (State.Error is not null || now - State.SavedAt >= StoppedAfter);

    /// <summary>Returns the state in one word: done, failed, stopped or running.</summary>
    public string Describe(DateTimeOffset now) =>
        State switch
        {
            { IsDone: true } => "done",
            { Error: not null } => "failed",
            _ => HasStopped(now) ? "stopped" : "running",
        };
}

/// <summary>
/// Describes an update that has stopped halfway, for the doctor. It leaves out the position and the error, which name
/// records, because it goes into bug reports. Only add fields to it, as to <c>MemberReport</c>.
/// </summary>
internal sealed record UpdateReport
{
    public string Map { get; set; } = "";

    public string Name { get; set; } = "";

    public long Checked { get; set; }

    public long Total { get; set; }

    public bool HasFailed { get; set; }
}

/// <summary>Reads the updates with a name, for <c>loom map</c>, the dashboard and the doctor.</summary>
internal static class UpdateSurvey
{
    /// <summary>The max number of updates that are read for one map, in the order of their names.</summary>
    public const int MaxUpdates = 1000;

    /// <summary>The max number of maps that the doctor looks at, and of updates that it reports.</summary>
    private const int MaxReports = 1000;

    /// <summary>Reads the updates of one map.</summary>
    public static async Task<List<StoredUpdate>> ReadAsync(
        ILoomStore store,
        MapKeys map,
        ReadConsistency consistency,
        CancellationToken token
    )
    {
        RangeQuery query = new(map.Updates) { Limit = MaxUpdates };
        RangeResult read = await Scan.StepAsync(new Reader(store), query, consistency, token);
        UpdateState overwritten = new("") { Error = "The key of this update was overwritten." };
        return
        [
            .. from pair in read.KeyValues
            let name = KeyText.Of(pair.Key[map.Updates.Start.Length..])
            select new StoredUpdate(name, UpdateState.Read(pair.Value) ?? overwritten),
        ];
    }

    /// <summary>Finds the updates that have stopped halfway in one replica, among the maps that have a shape or an index.</summary>
    public static async Task<List<UpdateReport>> StoppedAsync(
        ILoomStore store,
        DateTimeOffset now,
        CancellationToken token
    )
    {
        List<UpdateReport> reports = [];
        try
        {
            (List<string> maps, _) = await MapSearch.FindAsync(store, KeyRange.All, maxPages: 0, token);
            foreach (string map in maps.Take(MaxReports))
            {
                List<StoredUpdate> updates = await ReadAsync(store, new MapKeys(map), ReadConsistency.Local, token);
                IEnumerable<StoredUpdate> stopped = updates.Where(one => one.HasStopped(now));
                reports.AddRange(stopped.Take(MaxReports - reports.Count).Select(one => Report(map, one)));
            }
        }
        catch (LoomException error)
        {
            // The replica cannot be read. Do not fail the report, because its other findings say why.
            store.DroppedErrors.Note(error, "inspect the updates");
        }

        return reports;
    }

    private static UpdateReport Report(string map, StoredUpdate update) =>
        new()
        {
            Map = map,
            Name = update.Name,
            Checked = update.State.Checked,
            Total = update.State.Total,
            HasFailed = update.State.Error is not null,
        };
}
