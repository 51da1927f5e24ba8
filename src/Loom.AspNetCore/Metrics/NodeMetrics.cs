using Loom.AspNetCore.Counting;
using Loom.AspNetCore.Etcd;
using Loom.AspNetCore.Health;
using Loom.Jobs;

namespace Loom.AspNetCore.Metrics;

/// <summary>
/// Serves /metrics in Prometheus' text format: etcd's names, Loom's own <c>loom_*</c>, and the figures of the process.
/// One scrape is written at a time, and others wait for it.
/// </summary>
internal sealed class NodeMetrics : IAsyncDisposable
{
    private static readonly TimeSpan SampleInterval = TimeSpan.FromSeconds(1);

    private readonly ILoomReplica store;
    private readonly MeterReadings readings;
    private readonly EtcdMetrics etcd;
    private readonly CallMetrics calls;
    private readonly Lock gate = new();
    private readonly CancellationTokenSource closing = new();
    private Task sampling = Task.CompletedTask;

    public NodeMetrics(ILoomReplica store, string directory, CallMetrics calls, EtcdVersion version)
    {
        this.store = store;
        this.calls = calls;
        readings = new MeterReadings(directory);
        etcd = new EtcdMetrics(store, readings, version);
    }

    /// <summary>Starts to sample round trips. Call it once, when the store is open.</summary>
    public void Start()
    {
        if (store.ObserverFolder() is { } folder)
        {
            lock (gate)
            {
                readings.ListenTo(folder);
            }
        }

        sampling = SampleAsync(closing.Token);
    }

    public void Map(IEndpointRouteBuilder routes) =>
        HealthEndpoints.Map(routes, "/metrics", async context =>
            await HealthEndpoints.WriteAsync(context, 200, PrometheusText.ContentType, await TextAsync())
        );

    public async Task<string> TextAsync()
    {
        List<QueueReport> queues = await QueueSurvey.OfAllAsync(store, CancellationToken.None).ConfigureAwait(false);
        PrometheusText text = new();
        lock (gate)
        {
            PrometheusText own = new();
            readings.Write(own);
            QueueMetrics.Write(own, queues);
            etcd.Write(text);
            calls.Write(text);
            ProcessMetrics.Write(text);
            return text.ToString() + own;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await closing.CancelAsync().ConfigureAwait(false);
        await sampling.ConfigureAwait(false);
        readings.Dispose();
        closing.Dispose();
    }

    private async Task SampleAsync(CancellationToken stop)
    {
        using PeriodicTimer timer = new(SampleInterval);
        try
        {
            while (await timer.WaitForNextTickAsync(stop).ConfigureAwait(false))
            {
                etcd.SampleRoundTrips();
            }
        }
        catch (OperationCanceledException)
        {
            // The node closes.
        }
    }
}
