using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text;
using Loom.Scenarios.Processes;
using Loom.TestSupport;

namespace Loom.Scenarios.Drills;

/// <summary>
/// Writes through each member all the time, and asks its probe beside that. A probe lies if it is green while that
/// member's writes have failed for more than five seconds.
/// </summary>
internal sealed class ProbeAudit : IAsyncDisposable
{
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(300);

    // The value is larger than a packet.
    private static readonly string Put =
        $$"""{"key":"{{Convert.ToBase64String("probe"u8)}}","value":"{{Convert.ToBase64String(new byte[3000])}}"}""";

    private readonly Stopwatch clock = Stopwatch.StartNew();
    private readonly CancellationTokenSource stop = new();
    private readonly ConcurrentQueue<string> lies = [];
    private readonly Task running;

    public ProbeAudit(ProcessCluster cluster) => running = Task.WhenAll(cluster.Members.Select(WatchAsync));

    public IReadOnlyCollection<string> Lies => lies;

    public async ValueTask DisposeAsync()
    {
        await stop.CancelAsync();
        await running;
        stop.Dispose();
    }

    private async Task WatchAsync(MemberProcess member)
    {
        TimeSpan? failingSince = null;
        while (!stop.IsCancellationRequested)
        {
            TimeSpan began = clock.Elapsed;
            int life = member.Life;

            // The write begins after the probe, so it fails only if the probe has promised too much.
            bool isGreen = (await member.ProbeAsync()).IsGreen;
            bool isWritten = await TryWriteAsync(member);
            failingSince = isWritten ? null : failingSince ?? began;
            if (
                isGreen
                && began - failingSince > Grace
                && member is { ShouldRun: true, IsRunning: true }
                && member.Life == life
            )
            {
                lies.Enqueue(
                    $"{member.Name} was green at {began.TotalSeconds:F1} s, and its writes fail since {failingSince!.Value.TotalSeconds:F1} s"
                );
            }

            await Task.Delay(Pause);
        }
    }

    private async Task<bool> TryWriteAsync(MemberProcess member)
    {
        try
        {
            using StringContent body = new(Put, Encoding.ASCII, "application/json");
            using HttpResponseMessage response = await Probes.Http.PostAsync(
                new Uri(member.ClientUrl + "/v3/kv/put"),
                body,
                stop.Token
            );
            return response.IsSuccessStatusCode;
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException)
        {
            return stop.IsCancellationRequested;
        }
    }
}
