using System.Text.Json;
using Loom.Platform;
using Loom.Raft;

namespace Loom.Store.Tracing;

/// <summary>Asks all members for their slowest writes, and serves that request for this member.</summary>
internal sealed class SlowestWritesRpc : IDisposable
{
    private const string Topic = "loom.writes.slowest";

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    /// <summary>
    /// How long the response to a request for the slowest writes waits for the other members' timings of a write that
    /// has just ended.
    /// </summary>
    private static readonly TimeSpan PartsTimeout = TimeSpan.FromSeconds(1);

    private readonly MemberRpc rpc;
    private readonly SlowList slow;
    private readonly IDisposable registration;

    public SlowestWritesRpc(MemberRpc rpc, SlowList slow)
    {
        this.rpc = rpc;
        this.slow = slow;
        registration = rpc.Handle(Topic, RespondAsync);
    }

    public async Task<SlowWrites> GatherAsync(
        int count,
        TimeSpan within,
        bool showsKeys,
        CancellationToken cancellationToken
    )
    {
        byte[] request = JsonSerializer.SerializeToUtf8Bytes(
            new SlowestWritesRequest(count, within, showsKeys),
            TraceJson.Default.SlowestWritesRequest
        );
        DateTimeOffset asked = DateTimeOffset.UtcNow;
        List<WriteReport> writes = [];
        List<string> problems = [];
        foreach (
            MemberResponse response in await rpc.CallAllAsync(Topic, request, Timeout, cancellationToken)
                .ConfigureAwait(false)
        )
        {
            (AgedReport[]? reports, string? problem) = TraceJson.Read(response, TraceJson.Default.AgedReportArray);
            writes.AddRange((reports ?? []).Select(aged => aged.Report with { Began = asked - aged.Age }));
            if (problem is not null)
            {
                problems.Add(problem);
            }
        }

        return new SlowWrites
        {
            Writes = [.. writes.OrderByDescending(write => write.Duration).Take(count)],
            Problems = problems,
        };
    }

    public void Dispose() => registration.Dispose();

    private async ValueTask<byte[]> RespondAsync(ReadOnlyMemory<byte> bytes, CancellationToken cancellationToken)
    {
        long asked = MonotonicClock.Nanoseconds;
        SlowestWritesRequest request = JsonSerializer.Deserialize(bytes.Span, TraceJson.Default.SlowestWritesRequest)
            ?? throw new JsonException("The request is empty.");
        ObservedWrite[] writes = slow.Slowest(
            Math.Min(request.Count, SlowWrites.MaxCount),
            asked - (Math.Clamp(request.Within.Ticks, 0, SlowWrites.MaxAge.Ticks) * 100)
        );
        await Task.WhenAll(writes.Select(write => write.Settled))
            .WaitAsync(PartsTimeout, cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        AgedReport[] reports =
        [
            .. writes.Select(write => new AgedReport(
                TimeSpan.FromTicks((asked - write.Times.Began) / 100),
                WriteAnalysis.Report(write) with
                {
                    Key = request.ShowsKeys ? write.Known.Key : default,
                }
            )),
        ];
        return JsonSerializer.SerializeToUtf8Bytes(reports, TraceJson.Default.AgedReportArray);
    }
}
