using HdrHistogram;

namespace Loom.Bench.Cluster;

/// <summary>One cell of the table: an operation under a closed loop of clients.</summary>
/// <param name="Operation">put, get, sget (serializable / local), range (from a key on, limit 100), page (the 100 keys
/// of a range), cas, renew, or one of <see cref="StockLoad"/>.</param>
/// <param name="Clients">Calls in flight; each client sends its next when the last was answered, so queueing is hidden:
/// compare, do not extrapolate.</param>
/// <param name="Seconds">Measured time.</param>
/// <param name="WarmupSeconds">Time before it that is not counted.</param>
/// <param name="ValueSize">Bytes of a value.</param>
/// <param name="Keys">Number of distinct keys.</param>
internal sealed record LoadSpec(
    string Operation,
    int Clients,
    double Seconds,
    double WarmupSeconds,
    int ValueSize,
    int Keys
);

/// <summary>What one cell measured.</summary>
internal sealed record LoadResult
{
    public required string Peer { get; init; }
    public required string Operation { get; init; }
    public required int Clients { get; init; }
    public double OpsPerSecond { get; init; }
    public double P50Milliseconds { get; init; }
    public double P99Milliseconds { get; init; }
    public double P999Milliseconds { get; init; }

    public double ClientMicrosPerOp { get; init; }
    public long Calls { get; init; }
    public long Errors { get; init; }

    /// <summary>What the members took; null: not measured.</summary>
    public ServerUse? Servers { get; init; }
}

/// <summary>What a load counted.</summary>
/// <param name="OpsPerSecond">Calls that were answered well in the measured time.</param>
/// <param name="Latency">Theirs, in nanoseconds.</param>
/// <param name="Calls">All that were answered well, also just after the measured time.</param>
/// <param name="Errors">Calls that were not.</param>
/// <param name="ClientCpuSeconds">CPU of the load's own process.</param>
internal sealed record LoadTotals(
    double OpsPerSecond,
    LongHistogram Latency,
    long Calls,
    long Errors,
    double ClientCpuSeconds
)
{
    public LoadResult ToResult(string peer, LoadSpec spec) =>
        new()
        {
            Peer = peer,
            Operation = spec.Operation,
            Clients = spec.Clients,
            OpsPerSecond = OpsPerSecond,
            P50Milliseconds = MillisecondsAt(50),
            P99Milliseconds = MillisecondsAt(99),
            P999Milliseconds = MillisecondsAt(99.9),
            ClientMicrosPerOp = ClientCpuSeconds * 1e6 / Math.Max(1, Calls),
            Calls = Calls,
            Errors = Errors,
        };

    /// <summary>0 if no call was answered.</summary>
    private double MillisecondsAt(double percentile) =>
        Latency.TotalCount == 0 ? 0 : Latency.GetValueAtPercentile(percentile) / 1e6;
}

/// <summary>A system under test: a running cluster that a load can be put on.</summary>
internal interface IPeer : IAsyncDisposable
{
    string Name { get; }

    /// <summary>What an acknowledgement of this peer means, for the table's legend.</summary>
    string Meaning { get; }

    /// <summary>Its processes.</summary>
    IReadOnlyList<ChildProcess> Nodes { get; }

    bool Supports(string operation);

    /// <summary>Index of the process that leads.</summary>
    Task<int> LeaderAsync();

    Task StartAsync(CancellationToken cancellationToken);

    Task<LoadResult> RunAsync(LoadSpec spec, CancellationToken cancellationToken);
}
