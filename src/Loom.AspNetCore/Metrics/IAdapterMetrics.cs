using Loom.AspNetCore.Counting;

namespace Loom.AspNetCore.Metrics;

/// <summary>The figures of a member under the names of another system, which an adapter adds to /metrics.</summary>
internal interface IAdapterMetrics
{
    /// <summary>Starts what has to be sampled between scrapes. It is called once, when the store is open.</summary>
    void Start();

    void Write(PrometheusText text);
}
