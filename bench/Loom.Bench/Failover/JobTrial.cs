using System.Diagnostics;
using System.Text.Json;
using Loom.Bench.Cluster;
using Loom.Jobs;
using Loom.TestSupport;

namespace Loom.Bench.Failover;

/// <summary>What has become of the job of one queue since the fault.</summary>
/// <param name="Queue">The queue.</param>
/// <param name="Takeover">The ms until the job of a dead worker ran elsewhere. It is null if its worker lives.</param>
/// <param name="Taken">How often the handler of a living worker was cancelled.</param>
/// <param name="Overlaps">Whether the job started elsewhere before a worker that is cut off had stopped it.</param>
/// <param name="LostAttempts">How many attempts the fault has cost the job.</param>
internal sealed record JobOutcome(LabQueue Queue, double? Takeover, int Taken, bool Overlaps, int LostAttempts);

/// <summary>A new cluster of <see cref="WorkerNode"/>s in which each member, observer and client holds a job, and one fault.</summary>
internal sealed class JobTrial(Scenario scenario, LabProcesses cluster, int leader, int[] silences)
{
    private readonly TimeSpan longestSilence = silences.Max(one =>
        one == 0 ? new JobWorkerOptions().SilenceTimeout : TimeSpan.FromMilliseconds(one)
    );

    private readonly int struck = scenario.StrikesLeader ? leader : (leader + 1 + Random.Shared.Next(2)) % 3;

    public async Task<JobOutcome[]> RunAsync(CancellationToken token)
    {
        Laboratory.Connect(scenario.Links);
        await StartAsync(token);

        // The failure detectors must learn the links, and the fault must meet the heartbeats at any phase.
        await Task.Delay(TimeSpan.FromSeconds(3) + (longestSilence / 10 * Random.Shared.NextDouble()), token);
        using CancellationTokenSource over = CancellationTokenSource.CreateLinkedTokenSource(token);
        long struckAt = Stopwatch.GetTimestamp();
        Task striking = scenario.Strike(cluster, struck, over.Token);
        await Task.Delay(scenario.Lasts ?? longestSilence + TimeSpan.FromSeconds(6), token);
        await over.CancelAsync();
        await striking.ContinueWith(done => done.Exception?.Handle(_ => false), TaskScheduler.Default);

        long endedAt = Stopwatch.GetTimestamp();
        cluster.All.ToList().ForEach(process => process.Resume());
        HandlerEvent[] events = await AskAsync(cluster.All, "events", token);
        return
        [
            .. events
                .Where(one => one.Timestamp < endedAt)
                .GroupBy(one => one.Queue)
                .Select(same => Summarize(same.Key, [.. same], struckAt)),
        ];
    }

    private static async Task<HandlerEvent[]> AskAsync(
        IEnumerable<ChildProcess> nodes,
        string line,
        CancellationToken token
    )
    {
        ChildProcess[] asked = [.. nodes];
        Array.ForEach(asked, node => node.Say(line));
        List<HandlerEvent> events = [];
        foreach (ChildProcess node in asked)
        {
            string response = await node.ReadLineAsync(token).WaitAsync(TimeSpan.FromMinutes(1), token)
                ?? throw new InvalidOperationException($"A worker has ended at '{line}':\n{node.Tail(20)}");
            events.AddRange(JsonSerializer.Deserialize<HandlerEvent[]>(response)!);
        }

        return [.. events.OrderBy(one => one.Timestamp)];
    }

    private async Task StartAsync(CancellationToken token)
    {
        foreach (int host in (int[])[1, 2])
        {
            await AskAsync(LabCluster.Sites.Select(site => Start(site, host)), "warm-up", token);
        }

        await AskAsync(cluster.All, $"hand-over n{leader}", token);
        foreach (int silence in silences)
        {
            await Task.WhenAll(
                LabCluster.Sites.Select(site => AskAsync(cluster.In(site), $"work {site} {silence}", token))
            );
            await AskAsync(cluster.All.Except(cluster.In(struck)), $"work {struck} {silence}", token);
        }
    }

    private ChildProcess Start(int site, int host)
    {
        string[] arguments = [WorkerNode.Role, Path.Combine(cluster.Root, $"{site}-{host}"), $"{site}", $"{host}"];
        string[] command = NodeProgram.Command(typeof(JobTrial).Assembly.Location, arguments);
        ChildProcess process = ChildProcess.TakingCommands(Laboratory.On(site, host, command));
        cluster.Add(site, process);
        return process;
    }

    private JobOutcome Summarize(LabQueue queue, HandlerEvent[] events, long struckAt)
    {
        bool dies =
            queue.Home == struck && !scenario.StrikesLink && (scenario.Name != "member" || queue.Store == "member");
        bool IsOfDead(HandlerEvent one) => dies && one.Site == struck && one.Timestamp > struckAt;
        double Since(HandlerEvent? one) =>
            one is null ? double.PositiveInfinity : Stopwatch.GetElapsedTime(struckAt, one.Timestamp).TotalMilliseconds;

        double started = Since(
            Array.Find(events, one => one.IsStart && one.Site != struck && one.Timestamp > struckAt)
        );
        double stopped = Since(Array.Find(events, one => !one.IsStart && IsOfDead(one)));
        bool isFrozen = scenario.Name is "freeze" or "member";
        return new JobOutcome(
            queue,
            dies ? started : null,
            events.Count(one => !one.IsStart && !IsOfDead(one)),
            dies && !isFrozen && started < stopped,
            events.Max(one => one.Attempts) - 1
        );
    }
}
