using Loom.Core.Model;
using Loom.Store.Apply;
using Loom.Store.Model;
using Loom.Store.Mvcc;

namespace Loom.Store.Maintenance;

/// <summary>Runs and keeps the <see cref="BuildScan"/> of each index that the leader builds. They share one limit of memory.</summary>
internal sealed class BuildScans(LoomStateMachine machine)
{
    /// <summary>The memory of all scans. It holds the values of about 100,000 records.</summary>
    private const long MaxBytes = 12 << 20;

    /// <summary>A scan with less memory would cover little more than a step.</summary>
    private const long MinBytes = 256 << 10;

    private readonly Dictionary<IndexEntries, BuildScan> scans = [];
    private int builds;

    /// <summary>Forgets the scans of all other indexes.</summary>
    public void KeepOnly(CatalogIndex[] building)
    {
        builds = building.Length;
        foreach (IndexEntries ended in scans.Keys.Except(building.Select(index => index.Entries!)).ToArray())
        {
            _ = scans.Remove(ended);
        }
    }

    /// <summary>Returns a scan that has the next records of a build, or null if the other scans leave no memory for one.</summary>
    public async ValueTask<BuildScan?> AheadOfAsync(CatalogIndex index, CancellationToken stop)
    {
        if (
            scans.TryGetValue(index.Entries!, out BuildScan? before)
            && before.Records.Contains(index.Unbuilt.Start.Span)
        )
        {
            return before;
        }

        _ = scans.Remove(index.Entries!);
        long free = MaxBytes - scans.Values.Sum(other => other.Bytes);
        if (free < MinBytes)
        {
            return null;
        }

        BuildScan scan = new(index, machine.Current.View, Math.Clamp(MaxBytes / builds, MinBytes, free), before);
        while (!scan.IsDone)
        {
            // Calls of the application get the thread between two slices.
            await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            stop.ThrowIfCancellationRequested();
            _ = await ColdReads
                .RunAsync((scan, machine), static call => call.scan.ReadSlice(call.machine.Current.View), stop)
                .ConfigureAwait(false);
        }

        return scans[index.Entries!] = scan;
    }
}
