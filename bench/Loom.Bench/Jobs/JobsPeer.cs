using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using Loom.Bench.Cluster;

namespace Loom.Bench.Jobs;

/// <summary>Three processes of <see cref="JobsNode"/>.</summary>
internal sealed class JobsPeer(string root, string? build = null) : ConsolePeer(root, build)
{
    private int queues;

    public override string Name => "Loom";

    public override string Meaning => "flushed on two of three members";

    protected override bool LoadOnLeaderOnly => false;

    public override bool Supports(string operation) => false;

    /// <summary>Runs a load on a new queue, and then checks that each job was completed once.</summary>
    public async Task<JobResult> MeasureAsync(JobLoad load, bool inAllMembers, bool hasSteps, CancellationToken token)
    {
        int[] members = inAllMembers ? [0, 1, 2] : [await LeaderAsync(token)];
        int places = Math.Max(1, load.Backlog / members.Length);
        long firstIndex = await CallAsync<long>(members[0], "applied", token);
        await CallAllAsync<bool>(members, $"start q{++queues} {load.Workers} {places} {hasSteps}", token);
        await Task.Delay(load.Lead, token);
        MemberSample[] before = await CallAllAsync<MemberSample>(members, "sample", token);
        double cpuBefore = Nodes.Sum(node => node.CpuSeconds());
        await Task.Delay(load.Measured, token);
        MemberSample[] after = await CallAllAsync<MemberSample>(members, "sample", token);
        double cpu = Nodes.Sum(node => node.CpuSeconds()) - cpuBefore;

        long enqueued = (await CallAllAsync<long>(members, "stop-producers", token)).Sum();
        long completed = (await CallAllAsync<long>(members, "stop-workers", token)).Sum();
        if (enqueued != completed)
        {
            throw new InvalidOperationException($"Loom completed {completed} jobs, but {enqueued} were enqueued.");
        }

        // Of the whole load: in a part of it, some jobs have only some of their entries.
        long entries = await CallAsync<long>(members[0], "applied", token) - firstIndex;
        long measured = after.Sum(sample => sample.Completed) - before.Sum(sample => sample.Completed);
        return new JobResult(before.Zip(after, PerSecond).Sum(), (double)entries / completed, cpu * 1e6 / measured);
    }

    /// <summary>The leader works off the whole backlog, which is there before the clock starts.</summary>
    public async Task<JobResult> DrainAsync(JobLoad load, CancellationToken token)
    {
        int leader = await LeaderAsync(token);
        await CallAsync<bool>(leader, $"fill q{++queues} {load.Backlog}", token);
        long firstIndex = await CallAsync<long>(leader, "applied", token);
        double cpuBefore = Nodes.Sum(node => node.CpuSeconds());
        double seconds = await CallAsync<double>(leader, $"drain q{queues} {load.Workers} {load.Backlog}", token);
        double cpu = Nodes.Sum(node => node.CpuSeconds()) - cpuBefore;
        double entries = await CallAsync<long>(leader, "applied", token) - firstIndex;
        return new JobResult(load.Backlog / seconds, entries / load.Backlog, cpu * 1e6 / load.Backlog);
    }

    public async Task<T> CallAsync<T>(int member, string line, CancellationToken token)
    {
        // Longer than the member's own timeout, whose error says more.
        string? response = await AskAsync(member, line).WaitAsync(JobLoad.Timeout * 1.5, token);
        return response is null || response.StartsWith(JobsNode.Failed, StringComparison.Ordinal)
            ? throw new InvalidOperationException($"Member {member + 1}, '{line}': {response ?? "the process ended"}")
            : JsonSerializer.Deserialize<T>(response)!;
    }

    public Task<T[]> CallAllAsync<T>(int[] members, string line, CancellationToken token) =>
        Task.WhenAll(members.Select(member => CallAsync<T>(member, line, token)));

    protected override IEnumerable<string> NodeArguments(int index, int[] ports, string directory) =>
        [JobsNode.Role, directory, index.ToString(CultureInfo.InvariantCulture), string.Join(',', ports)];

    private static double PerSecond(MemberSample from, MemberSample to) =>
        (to.Completed - from.Completed) / Stopwatch.GetElapsedTime(from.Timestamp, to.Timestamp).TotalSeconds;
}
