using System.Diagnostics;
using System.Text.Json.Serialization;
using Loom.Store.Commands;
using Loom.Store.Model;

namespace Loom.Store.Tracing;

/// <summary>
/// Estimates which user and which prefix most of this replica's writes come from, so that the doctor can name an
/// application that floods the cluster. It looks at one write in 64, and keeps the last 10 to 20 seconds.
/// </summary>
internal sealed class TopWriters
{
    private const int OneIn = 64;

    /// <summary>Writes of further sources count only in the total.</summary>
    private const int MaxSources = 256;

    private static readonly TimeSpan Period = TimeSpan.FromSeconds(10);

    private readonly Lock gate = new();
    private Counts previous = new();
    private Counts current = new();

    /// <summary>Call it for each write. Any thread may.</summary>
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

    /// <summary>Returns the source with the most writes, or null if there were none.</summary>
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

/// <summary>The source of many writes through one replica.</summary>
/// <param name="User">It is empty for the embedding process, and if users are not enabled.</param>
/// <param name="Prefix">The first part of the keys. It is empty for writes without keys, such as grants of leases.</param>
/// <param name="WritesPerSecond">An estimate. It includes writes that were refused.</param>
/// <param name="Percent">Its share of all writes through that replica.</param>
internal sealed record WriterReport(string User, string Prefix, long WritesPerSecond, int Percent)
{
    /// <summary>The limit is lower for a user, because a cluster with users is shared, and slow disks take few writes.</summary>
    [JsonIgnore]
    public bool MayFlood => WritesPerSecond >= (User.Length > 0 ? 100 : 1000);
}
