using System.Collections.Concurrent;
using System.Diagnostics;

namespace Loom.Core.Tests.Queries;

/// <summary>Collects the spans of the queries that the calling test runs, and none of other tests.</summary>
internal sealed class QueryTraces : IDisposable
{
    private readonly Activity test = new Activity("test").Start();
    private readonly ConcurrentQueue<Activity> spans = [];
    private readonly ActivityListener listener;

    public QueryTraces()
    {
        listener = new()
        {
            ShouldListenTo = source => source == Diagnostics.StoreTelemetry.Activities,
            Sample = (ref options) =>
                options.TraceId == test.TraceId ? ActivitySamplingResult.AllData : ActivitySamplingResult.None,
            ActivityStopped = spans.Enqueue,
        };
        ActivitySource.AddActivityListener(listener);
    }

    /// <summary>How many records each query has read.</summary>
    public IEnumerable<long> RecordsRead =>
        spans
            .Where(span => span.TraceId == test.TraceId)
            .Select(span => span.GetTagItem("loom.records_read"))
            .OfType<long>();

    public void Dispose()
    {
        listener.Dispose();
        test.Dispose();
    }
}
