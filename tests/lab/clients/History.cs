using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json;

namespace Loom.Lab.Clients;

/// <summary>The lines for the checker (checker/main.go), and what the clients find wrong by themselves.</summary>
internal sealed class History(string path) : IDisposable
{
    private readonly StreamWriter file = new(path);
    private long lastValue;
    private int deduplicated;

    /// <summary>On Linux this is CLOCK_MONOTONIC in nanoseconds, the clock of workload.py.</summary>
    public static long Now => Stopwatch.GetTimestamp();

    public ConcurrentQueue<string> Violations { get; } = [];

    public ConcurrentDictionary<string, int> Outcomes { get; } = [];

    /// <summary>The revision of each value whose write was acknowledged.</summary>
    public ConcurrentDictionary<long, long> Acknowledged { get; } = [];

    /// <summary>The values whose write has failed as "not applied".</summary>
    public ConcurrentBag<long> Refused { get; } = [];

    /// <summary>Writes that a client has repeated after they were applied. Without one, the run has not tested that.</summary>
    public int Deduplicated => deduplicated;

    /// <summary>Below zero: workload.py counts upwards.</summary>
    public long NextValue() => Interlocked.Decrement(ref lastValue);

    public void CountDeduplicated() => Interlocked.Increment(ref deduplicated);

    public void Add(Dictionary<string, object?> operation)
    {
        operation["return"] = Now;
        _ = Outcomes.AddOrUpdate((string)operation["type"]!, 1, (_, count) => count + 1);
        lock (file)
        {
            file.WriteLine(JsonSerializer.Serialize(operation));
        }
    }

    public void Dispose() => file.Dispose();
}
