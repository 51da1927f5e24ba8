using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text;
using Loom.Scenarios.Processes;
using Loom.TestSupport;

namespace Loom.Scenarios.Drills;

/// <summary>
/// Writes through each member all the time, and asks its probe beside that. A probe lies if it is green while that
/// member's writes have failed for more than five seconds in which another member's succeeded. The probes also lie if all
/// are red for that long while writes succeed (rule N7).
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

    // Since when the writes of each member have succeeded without a failure, and when the last of them started.
    private readonly ConcurrentDictionary<string, (TimeSpan Since, TimeSpan Last)> serving = [];
    private readonly ConcurrentDictionary<string, TimeSpan> greenAt = [];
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
            if (isGreen)
            {
                greenAt[member.Name] = clock.Elapsed;
            }

            bool isWritten = await TryWriteAsync(member);
            NoteWrite(member.Name, began, isWritten);
            failingSince = isWritten ? null : failingSince ?? began;
            if (
                isGreen
                && began - failingSince > Grace
                && serving.Values.Any(other => began - other.Since > Grace && other.Last > began - Grace)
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

    private void NoteWrite(string name, TimeSpan began, bool isWritten)
    {
        if (!isWritten || stop.IsCancellationRequested)
        {
            serving.TryRemove(name, out _);
            return;
        }

        // A write that has waited for long may have spanned an outage, so the count starts again after it.
        bool goesOn =
            serving.TryGetValue(name, out (TimeSpan Since, TimeSpan Last) before) && clock.Elapsed - began < Grace;
        TimeSpan since = goesOn ? before.Since : clock.Elapsed;
        serving[name] = (since, began);
        if (began - since > Grace && greenAt.Values.All(at => began - at > Grace))
        {
            lies.Enqueue(
                $"no probe was green at {began.TotalSeconds:F1} s, and {name} writes since {since.TotalSeconds:F1} s"
            );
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
