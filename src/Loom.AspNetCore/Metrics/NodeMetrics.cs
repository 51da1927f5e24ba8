using Loom.AspNetCore.Counting;
using Loom.AspNetCore.Health;
using Loom.Jobs;

namespace Loom.AspNetCore.Metrics;

/// <summary>
/// Serves /metrics in Prometheus' text format: Loom's own <c>loom_*</c>, the figures of calls and of the process, and
/// those of an adapter. One scrape is written at a time, and others wait for it.
/// </summary>
internal sealed class NodeMetrics(
    ILoomReplica store,
    MeterReadings readings,
    CallMetrics calls,
    IAdapterMetrics? adapter = null
)
{
    private readonly Lock gate = new();

    /// <summary>Starts to collect. Call it once, when the store is open.</summary>
    public void Start()
    {
        if (store.ObserverFolder() is { } folder)
        {
            lock (gate)
            {
                readings.ListenTo(folder);
            }
        }

        adapter?.Start();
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
            adapter?.Write(text);
            calls.Write(text);
            ProcessMetrics.Write(text);
            return text.ToString() + own;
        }
    }
}
