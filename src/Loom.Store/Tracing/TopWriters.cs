using System.Diagnostics;
using System.Text.Json.Serialization;
using Loom.Core.Model;
using Loom.Store.Commands;
using Loom.Store.Model;

namespace Loom.Store.Tracing;

/// <summary>
/// Estimates which user and which key prefix most of this replica's writes come from, so that the doctor can name an
/// application that floods the cluster. It samples one write in 64, and keeps the last 10 to 20 seconds.
/// </summary>
internal sealed class TopWriters
{
    private const int OneIn = 64;

    /// <summary>
    /// The maximum number of pairs of a user and a key prefix whose writes are counted separately. Writes of further
    /// pairs count only in the total.
    /// </summary>
    private const int MaxSources = 256;

    private static readonly TimeSpan Period = TimeSpan.FromSeconds(10);

    private readonly Lock gate = new();
    private Counts previous = new();
    private Counts current = new();

    /// <summary>Counts a write if it is chosen as a sample. Call it for each write, from any thread.</summary>
    public void Sample(Command command)
    {
        if (Random.Shared.Next(OneIn) != 0)
        {
            return;
        }

        ReadOnlySpan<byte> key = CommandLabel.KeyOf(command).Span;
        string prefix = PrintableKey.Escape(key[..KeyPrefix.LengthOf(key)].ToArray());
        lock (gate)
        {
            Rotate();
            current.Add((command.Caller?.User ?? "", prefix));
        }
    }

    /// <summary>
    /// Returns the user and key prefix that have lately had the most writes through this replica, or null if there were
    /// none.
    /// </summary>
    public WriterReport? Top()
    {
        lock (gate)
        {
            Rotate();
            double seconds = Math.Max(1, Stopwatch.GetElapsedTime(previous.Began).TotalSeconds);
            int total = previous.Total + current.Total;
            return previous
                .Sources.Concat(current.Sources)
                .GroupBy(one => one.Key, one => one.Value)
                .Select(one => new WriterReport(
                    one.Key.User,
                    one.Key.Prefix,
                    (long)(one.Sum() * OneIn / seconds),
                    100 * one.Sum() / total
                ))
                .MaxBy(one => one.WritesPerSecond);
        }
    }

    private void Rotate()
    {
        TimeSpan age = Stopwatch.GetElapsedTime(current.Began);
        if (age >= Period)
        {
            previous = age < 2 * Period ? current : new();
            current = new();
        }
    }

    private sealed class Counts
    {
        public long Began { get; } = Stopwatch.GetTimestamp();

        public Dictionary<(string User, string Prefix), int> Sources { get; } = [];

        public int Total { get; private set; }

        public void Add((string User, string Prefix) source)
        {
            Total++;
            if (Sources.TryGetValue(source, out int count) || Sources.Count < MaxSources)
            {
                Sources[source] = count + 1;
            }
        }
    }
}

/// <summary>A user and a key prefix that many of one replica's writes come from, with their rate.</summary>
/// <param name="User">The user that writes. It is empty for the embedding process, and if authentication is not
/// enabled.</param>
/// <param name="Prefix">The first part of the written keys. It is empty for writes without keys, such as grants of
/// leases.</param>
/// <param name="WritesPerSecond">The estimated rate, including writes that were refused.</param>
/// <param name="Percent">This source's share of all writes through the replica.</param>
internal sealed record WriterReport(string User, string Prefix, long WritesPerSecond, int Percent)
{
    /// <summary>
    /// Whether the rate is high enough to flood a cluster. The threshold is lower for a named user, because a cluster
    /// with users is shared, and slow disks can take only few writes.
    /// </summary>
    [JsonIgnore]
    public bool MayFlood => WritesPerSecond >= (User.Length > 0 ? 100 : 1000);
}
