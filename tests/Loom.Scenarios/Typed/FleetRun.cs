using System.Diagnostics;
using NUnit.Framework;

namespace Loom.Scenarios.Typed;

internal enum FaultKind
{
    /// <summary>kill -9. The process comes back as the other version of the application.</summary>
    Kill,
    Pause,
    Cut,

    /// <summary>An orderly stop, as in a deployment. The process comes back as its <see cref="ApplicationProcess.Build"/>.</summary>
    Restart,
}

/// <summary>One run of workloads on a <see cref="Fleet"/>: its faults, and the verdict on its calls.</summary>
internal sealed class FleetRun(Fleet fleet, RunPlan plan) : IAsyncDisposable
{
    private readonly List<(ApplicationProcess Victim, long From, long To)> outages = [];
    private long began;
    private long? ended;

    public IEnumerable<TransactionRecord> Calls => Maps.SelectMany(CallsOn);

    private IEnumerable<string> Maps => plan.Workloads.Select(plan.MapOf);

    /// <summary>Starts the callers. Stalls count from when each process has written, and so has compiled its code.</summary>
    public async Task StartAsync()
    {
        Array.ForEach(fleet.All, process => process.Say(plan.ToLine()));
        await UntilEachWritesAsync(fleet.All);
        began = Stopwatch.GetTimestamp();
    }

    /// <summary>Keeps a fault up until all other processes have written without its victim. Then all must write.</summary>
    public async Task StrikeAsync(FaultKind fault, ApplicationProcess victim)
    {
        long from = Stopwatch.GetTimestamp();
        ApplicationProcess[] others = [.. fleet.All.Except([victim])];
        switch (fault)
        {
            case FaultKind.Kill or FaultKind.Restart:
                if (fault == FaultKind.Restart)
                {
                    victim.CloseInput();
                    Assert.That(await victim.WaitForExitAsync(), Is.Zero, () => victim.Tail());
                }

                victim.Kill();
                await UntilEachWritesAsync(others);
                victim.StartVersion(victim.Version == 1 ? 2 : 1);
                victim.Say(plan.ToLine());
                await fleet.UntilAsync(() => victim.IsReady, $"{victim.Name} is back");
                break;
            case FaultKind.Pause:
                victim.Pause();
                await UntilEachWritesAsync(others);
                victim.Resume();
                break;
            case FaultKind.Cut:
                fleet.Cut(victim);
                await fleet.UntilAsync(() => fleet.CutHasEffect, $"{victim.Name} is cut off");
                await UntilEachWritesAsync(others);
                fleet.Heal();
                break;
        }

        outages.Add((victim, from, Stopwatch.GetTimestamp()));
        await UntilEachWritesAsync(fleet.All);
        TestContext.Out.WriteLine(
            $"{fault} of {victim.Name}: over after {Stopwatch.GetElapsedTime(from).TotalSeconds:F1} s"
        );
    }

    /// <summary>Pauses a process as a garbage collection does. That excuses no stall, not even its own.</summary>
    public async Task StutterAsync(ApplicationProcess victim, TimeSpan length)
    {
        victim.Pause();
        await Task.Delay(length);
        victim.Resume();

        // A further pause could end a stall, and so hide it.
        await UntilEachWritesAsync(fleet.All);
    }

    /// <summary>Stops the callers, and waits until each of their calls has ended.</summary>
    public async Task StopAsync()
    {
        if (ended is null)
        {
            ended = Stopwatch.GetTimestamp();
            Array.ForEach(fleet.All, process => process.Say("stop"));
            await fleet.UntilAsync(
                () => fleet.All.All(process => process.StoppedRun == plan.Name),
                "all calls have ended"
            );
        }
    }

    public async Task<List<Finding>> CheckAsync(TimeSpan maxStall)
    {
        (TimeSpan stall, string where) = LongestStall();
        List<Finding> found = stall > maxStall ? [new(Anomaly.Stall, $"{stall.TotalSeconds:F1} s, {where}")] : [];
        foreach (TypedWorkload workload in plan.Open(fleet.Witness, version: 2))
        {
            found.AddRange(await IndexChecker.CheckAsync(fleet, new(workload.Setup.Map)));
            found.AddRange(await HistoryChecker.CheckAsync(workload, [.. CallsOn(workload.Setup.Map)]));
        }

        return found;
    }

    public string Summary()
    {
        (TimeSpan stall, string where) = LongestStall();
        return $"{Calls.Count()} calls, {Calls.Count(call => call.FollowedOthers)} in groups, {Calls.Count(call => call.HasFailed)} failed; "
            + $"longest stall {stall.TotalSeconds:F2} s ({where})";
    }

    /// <summary>Leaves the fleet idle and without a fault, also after a failed test.</summary>
    public async ValueTask DisposeAsync()
    {
        fleet.Heal();
        Array.ForEach(fleet.All, process => process.Resume());
        if (fleet.All.All(process => process.IsRunning))
        {
            await StopAsync();
        }
    }

    /// <summary>
    /// Returns the longest time that one call took, or in which one process committed nothing to one map. The time in
    /// which that process was itself the victim of <see cref="StrikeAsync"/> does not count.
    /// </summary>
    private (TimeSpan Length, string Where) LongestStall() =>
        (
            from process in fleet.All
            from map in Maps
            select (
                Length: WaitsOf(process, map).Max(wait => Unexcused(process, wait)),
                Where: $"{process.Name} on {map}"
            )
        ).MaxBy(stall => stall.Length);

    private IEnumerable<(long From, long To)> WaitsOf(ApplicationProcess process, string map)
    {
        TransactionRecord[] calls = [.. process.CallsOn(map).Where(call => call.Ended > began)];
        long[] moments =
        [
            began,
            ended ?? Stopwatch.GetTimestamp(),
            .. calls.Where(call => call.End == CallEnd.Committed).Select(call => call.Ended),
        ];
        Array.Sort(moments);
        return moments.Zip(moments.Skip(1)).Concat(calls.Select(call => (Math.Max(began, call.Began), call.Ended)));
    }

    private TimeSpan Unexcused(ApplicationProcess process, (long From, long To) wait)
    {
        long excused = outages
            .Where(outage => outage.Victim == process)
            .Sum(outage => Math.Max(0, Math.Min(wait.To, outage.To) - Math.Max(wait.From, outage.From)));
        return Stopwatch.GetElapsedTime(wait.From + excused, wait.To);
    }

    private IEnumerable<TransactionRecord> CallsOn(string map) => fleet.All.SelectMany(process => process.CallsOn(map));

    private async Task UntilEachWritesAsync(ApplicationProcess[] processes)
    {
        long since = Stopwatch.GetTimestamp();
        foreach (ApplicationProcess process in processes)
        {
            foreach (string map in Maps)
            {
                await fleet.UntilAsync(() => process.HasWrittenSince(map, since), $"{process.Name} writes to {map}");
            }
        }
    }
}
