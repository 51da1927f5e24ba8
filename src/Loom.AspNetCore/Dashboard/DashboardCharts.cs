using System.Buffers.Binary;
using System.Text.Json.Nodes;
using Loom.Raft;
using Loom.Store.Diagnostics;
using Loom.Store.Inspection;

namespace Loom.AspNetCore.Dashboard;

/// <summary>
/// Provides the past data of the dashboard's charts. It gathers the write history that each member keeps of itself, and
/// adds it up by datacenter.
/// </summary>
internal sealed class DashboardCharts
{
    /// <summary>
    /// The time spans that the page offers, in seconds. No others are allowed, because each span is gathered and cached
    /// separately.
    /// </summary>
    private static readonly int[] Spans = [300, 3600, 6 * 3600, 24 * 3600];

    private static readonly TimeSpan Lifetime = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    private readonly ILoomReplica store;
    private readonly Dictionary<long, SharedResult<Gathered>> gathered;

    public DashboardCharts(ILoomReplica store, CancellationToken stopping)
    {
        this.store = store;
        gathered = Spans.ToDictionary(
            seconds => (long)seconds,
            seconds => new SharedResult<Gathered>(() => GatherAsync(seconds, stopping), Lifetime, TimeProvider.System)
        );
    }

    /// <summary>
    /// Returns each datacenter's write rate and p99 latency over the last <c>seconds</c>. Every user may see them, like
    /// the figures of the live stream.
    /// </summary>
    public async Task<JsonObject> ReadAsync(DashboardCall call)
    {
        long seconds = call.Number("seconds");
        SharedResult<Gathered> shared = gathered.GetValueOrDefault(seconds)
            ?? throw DashboardRefusal.Wrong($"The field 'seconds' must be one of {string.Join(", ", Spans)}.");

        // This throws on a member without data. It knows no users yet, so it must not pass on what the other members
        // tell it.
        _ = await DashboardCall.IsRootAsync(call.Store, call.Token);
        Gathered past = await shared.GetAsync(call.Token);
        return new JsonObject
        {
            ["age"] = Environment.TickCount64 - past.Asked,
            ["step"] = 1000.0 * seconds / WriteHistory.Steps,
            ["missing"] = DashboardCall.List(past.Missing.Select(name => (JsonNode)name)),
            ["datacenters"] = DashboardCall.List(
                past.Datacenters.Select(datacenter => new JsonObject
                {
                    ["name"] = datacenter.Key,
                    ["writes"] = DashboardCall.List(
                        datacenter.Value.Select(step => (JsonNode)Math.Round(step.Rate, 3))
                    ),
                    ["p99"] = DashboardCall.List(
                        datacenter.Value.Select(step =>
                            step.P99Microseconds > 0 ? (JsonNode)(step.P99Microseconds / 1000.0) : null
                        )
                    ),
                })
            ),
        };
    }

    private async Task<Gathered> GatherAsync(int seconds, CancellationToken stopping)
    {
        byte[] request = new byte[sizeof(int)];
        BinaryPrimitives.WriteInt32LittleEndian(request, seconds);
        Gathered past = new(Environment.TickCount64, [], []);

        // An observer cannot call the members.
        IReadOnlyList<MemberResponse> responses = store.Status.Raft.IsObserver
            ? []
            : await store.Cluster.Rpc.CallAllAsync(DashboardRpcHandlers.HistoryTopic, request, Timeout, stopping);
        foreach (MemberResponse response in responses)
        {
            Member member = response.Member;
            if (DashboardFrames.Parse(response)?["steps"] is JsonArray steps)
            {
                _ = past.Datacenters.TryAdd(member.Datacenter, []);
                Add(past.Datacenters[member.Datacenter], steps);
            }
            else
            {
                past.Missing.Add(member.Name.Length > 0 ? member.Name : member.Id.ToString());
            }
        }

        return past;
    }

    /// <summary>
    /// Adds one member's chart data, a write rate and a p99 latency for each time interval, to the
    /// <paramref name="sum"/> of its datacenter. Percentiles cannot be added, so a datacenter gets the p99 of its
    /// slowest member.
    /// </summary>
    private static void Add(List<WriteStep> sum, JsonArray steps)
    {
        foreach ((int i, JsonNode? step) in steps.Take(WriteHistory.Steps).Index())
        {
            if (i == sum.Count)
            {
                sum.Add(default);
            }

            sum[i] = new(sum[i].Rate + (double)step![0]!, Math.Max(sum[i].P99Microseconds, (long)step[1]!));
        }
    }

    /// <summary>
    /// The write rates and latencies that all members have reported for the time span of a chart, summed by datacenter.
    /// </summary>
    /// <param name="Asked">When the newest step ended, by <see cref="Environment.TickCount64"/>.</param>
    /// <param name="Datacenters">The steps of each datacenter, the newest first.</param>
    /// <param name="Missing">The members that did not respond, or whose version keeps no history.</param>
    private sealed record Gathered(long Asked, Dictionary<string, List<WriteStep>> Datacenters, List<string> Missing);
}
