using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Text.Json.Nodes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios.Kubernetes;

/// <summary>An object whose annotation counts its updates. It is read, raised and written back, as a controller does.</summary>
internal sealed class KubeCounter(KubeApiServer server, string collection, string name)
{
    private int acknowledged;
    private int watched;

    public int Acknowledged => Volatile.Read(ref acknowledged);

    /// <summary>Updates that ended with an error, so their outcome is unknown.</summary>
    public int Failed { get; private set; }

    /// <summary>The value that the watch has reached.</summary>
    public int Watched => Volatile.Read(ref watched);

    /// <summary>How often the watch had to read the object again.</summary>
    public int Gaps { get; private set; }

    /// <summary>Of one read and its update.</summary>
    public TimeSpan Longest { get; private set; }

    public static int ValueOf(JsonNode item) =>
        int.Parse((string)item["metadata"]!["annotations"]!["count"]!, CultureInfo.InvariantCulture);

    public Task<JsonNode> CreateAsync() =>
        server.EnsureAsync(
            collection,
            JsonNode.Parse($$"""{"metadata": {"name": "{{name}}", "annotations": {"count": "0"} } }""")!
        );

    public Task<JsonNode> ReadAsync() => server.ReadAsync($"{collection}/{name}");

    /// <summary>Counts before a fault, while it happens, and afterwards. Checks that each update was applied at most once.</summary>
    /// <returns>The object at the end.</returns>
    public async Task<JsonNode> CountThroughAsync(Func<Task> fault)
    {
        using CancellationTokenSource end = new();
        Task counting = CountAsync(end.Token);
        try
        {
            await MoreAsync();
            await fault();
            await MoreAsync();
        }
        finally
        {
            await end.CancelAsync();
            await counting;
        }

        JsonNode last = await ReadAsync();
        Assert.That(ValueOf(last), Is.InRange(Acknowledged, Acknowledged + Failed));
        TestContext.Out.WriteLine(
            $"{Acknowledged} updates, {Failed} failed, the longest took {Longest.TotalSeconds:F1} s"
        );
        return last;

        Task MoreAsync()
        {
            int goal = Acknowledged + 30;
            return Wait.UntilAsync(() => Acknowledged >= goal || counting.IsCompleted, () => server.Process.Tail());
        }
    }

    /// <summary>
    /// Watches from this state of the object on, until it is cancelled. Each change must come once, in order. An API server
    /// that has rebuilt its cache says Gone. An informer then reads the object again, and so does this.
    /// </summary>
    public async Task WatchAsync(JsonNode seen, CancellationToken end)
    {
        while (true)
        {
            await foreach (JsonNode change in server.WatchAsync(collection, seen.ResourceVersion(), end))
            {
                JsonNode item = change["object"]!;
                if ((string)change["type"]! != "ERROR" && item.Name() == name)
                {
                    Assert.That(ValueOf(item), Is.EqualTo(ValueOf(seen) + 1), change.ToJsonString());
                    seen = item;
                }
                else if ((int?)item["code"] == (int)HttpStatusCode.Gone)
                {
                    seen = await ReadAsync();
                    Gaps++;
                }

                Volatile.Write(ref watched, ValueOf(seen));
            }

            await Task.Delay(50, end);
        }
    }

    private async Task CountAsync(CancellationToken end)
    {
        while (!end.IsCancellationRequested)
        {
            long began = Stopwatch.GetTimestamp();
            JsonNode item = await ReadAsync();
            item["metadata"]!["annotations"]!["count"] = (ValueOf(item) + 1).ToString(CultureInfo.InvariantCulture);
            bool isDone = (await server.UpdateAsync(collection, item)).IsSuccess;
            Interlocked.Add(ref acknowledged, isDone ? 1 : 0);
            Failed += isDone ? 0 : 1;
            Longest = TimeSpan.FromTicks(Math.Max(Longest.Ticks, Stopwatch.GetElapsedTime(began).Ticks));
        }
    }
}
