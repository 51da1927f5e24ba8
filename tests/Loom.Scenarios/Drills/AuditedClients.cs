using System.Collections.Concurrent;
using System.Text;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios.Drills;

/// <summary>
/// Two clients that write new keys and mirror all keys through a watch: one calls the members, one the observer. Each is
/// restarted only when it has ended. A mirror begins anew only after an error, so a silent gap shows at the end.
/// </summary>
internal sealed class AuditedClients(string[] members, string observer) : IAsyncDisposable
{
    private static readonly KeyRange All = KeyRange.Prefix("d/");
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(20);

    private readonly SupervisedClient[] clients = [new(() => Connect(members)), new(() => Connect(observer))];
    private readonly ConcurrentDictionary<int, long> acknowledged = [];
    private readonly ConcurrentDictionary<string, bool> excusedKeys = [];
    private readonly ConcurrentDictionary<string, long>[] mirrors =
    [
        [],
        [],
    ];
    private readonly int[] lastWritten = [0, 0];
    private readonly List<(int BegunBy, long OnMembers, long OnObserver)> losses = [];
    private readonly CancellationTokenSource stopWriting = new();
    private readonly CancellationTokenSource stop = new();
    private Task writers = Task.CompletedTask;
    private Task watchers = Task.CompletedTask;
    private int begun;

    public bool HasLosses => losses.Count > 0;

    public static string KeyOf(int number) => $"d/{number:d6}";

    public static byte[] ValueOf(int number) =>
        Encoding.ASCII.GetBytes($"<value {number:d6}>".PadRight(100 + (number % 300), '.'));

    /// <summary>The numbers of the keys that were acknowledged up to a revision, the newest first.</summary>
    public int[] WrittenBy(long revision) =>
        [.. acknowledged.Where(one => one.Value <= revision).Select(one => one.Key).OrderDescending()];

    /// <summary>Writes so many keys, and then goes on writing slowly.</summary>
    public async Task StartAsync(int keys)
    {
        watchers = Task.WhenAll(
            clients.Select((_, i) => Task.Run(() => RepeatAsync(() => MirrorAsync(i), stop.Token)))
        );
        await Parallel.ForAsync(0, keys, new ParallelOptions { MaxDegreeOfParallelism = 64 }, async (_, _) =>
            await TryAsync(() => WriteAsync(0))
        );
        writers = Task.WhenAll(
            clients.Select((_, i) => Task.Run(() => RepeatAsync(() => WriteAsync(i), stopWriting.Token)))
        );
    }

    /// <summary>Waits until each client has written a key that it began after this call.</summary>
    public Task UntilWritesAsync(int more = 1)
    {
        int goal = Volatile.Read(ref begun) + more;
        return Wait.UntilAsync(() => lastWritten.All(number => number >= goal), "both clients write");
    }

    /// <summary>The number of the next key that a client will write.</summary>
    public int NextKey => Volatile.Read(ref begun) + 1;

    /// <summary>Whether the client of the observer has written this key, or a later one.</summary>
    public bool HasObserverWritten(int number) => Volatile.Read(ref lastWritten[1]) >= number;

    /// <summary>Of the writes so far, only those up to these revisions still have a copy.</summary>
    public void Excuse(long onMembers, long onObserver) =>
        losses.Add((Volatile.Read(ref begun), onMembers, onObserver));

    /// <summary>As an application would: the keys that only the copy at this address has go back into the cluster.</summary>
    public async Task WriteBackAsync(string copy)
    {
        await using LoomClient source = Connect(copy);
        await using LoomClient target = Connect(members);
        Dictionary<string, KeyValue> stored = await ReadAsync(target);
        await Parallel.ForEachAsync(
            (await ReadAsync(source)).Where(one => !stored.ContainsKey(one.Key)),
            async (one, token) => await target.PutAsync(one.Value.Key, one.Value.Value, LeaseId.None, token)
        );
    }

    /// <summary>The value of this key has no copy anywhere.</summary>
    public void ExcuseKey(int number) => excusedKeys[KeyOf(number)] = true;

    /// <summary>Only the observer has the value of this key. The doctor may name it before that copy has arrived.</summary>
    public void MayBeCalledLost(int number) => excusedKeys[KeyOf(number)] = false;

    public bool IsExcused(string key) => excusedKeys.ContainsKey(key);

    /// <summary>The doctor has just said that all is well.</summary>
    /// <param name="cluster">Each member is asked.</param>
    /// <param name="withObserver">The observer has found the members, so the doctor knew of its copy.</param>
    public async Task AuditWritesAsync(ProcessCluster cluster, bool withObserver)
    {
        foreach (MemberProcess member in cluster.Members)
        {
            await using LoomClient direct = Connect(member.ClientUrl);
            int[] owed = [.. acknowledged.Where(one => IsOwed(one, withObserver)).Select(one => one.Key)];
            await direct.PutAsync("audit", member.Name);
            Dictionary<string, KeyValue> stored = await ReadAsync(direct);
            Assert.That(
                owed.Where(number =>
                    stored.GetValueOrDefault(KeyOf(number))?.Value.Span.SequenceEqual(ValueOf(number)) != true
                ),
                Is.Empty,
                $"acknowledged writes that {member.Name} lacks"
            );
        }
    }

    public async Task AuditWatchesAsync()
    {
        await UntilWritesAsync();
        await stopWriting.CancelAsync();
        await writers;
        for (int i = 0; i < clients.Length; i++)
        {
            LoomClient client = clients[i].Current;
            ConcurrentDictionary<string, long> mirror = mirrors[i];
            _ = await Wait.UntilAsync(
                async () => Differences(await ReadAsync(client), mirror),
                keys => keys.Length == 0,
                keys => $"the watch of client {i} is wrong about {keys.Length} keys, such as {keys[0]}"
            );
        }
    }

    public async ValueTask DisposeAsync()
    {
        await stopWriting.CancelAsync();
        await stop.CancelAsync();
        await Task.WhenAll(writers, watchers);
        await Task.WhenAll(clients.Select(client => client.DisposeAsync().AsTask()));
        stopWriting.Dispose();
        stop.Dispose();
    }

    private static LoomClient Connect(params string[] endpoints) =>
        new(
            new LoomClientOptions
            {
                Endpoints = endpoints,
                FollowMembers = false,
                RequestTimeout = TimeSpan.FromSeconds(20),
            }
        );

    private static string Text(KeyValue pair) => Encoding.ASCII.GetString(pair.Key.Span);

    private static async Task<Dictionary<string, KeyValue>> ReadAsync(LoomClient client) =>
        (await client.RangeAsync(new RangeQuery(All))).KeyValues.ToDictionary(Text);

    private static string[] Differences(
        Dictionary<string, KeyValue> stored,
        ConcurrentDictionary<string, long> mirror
    ) =>
        [
            .. stored
                .Keys.Union(mirror.Keys)
                .Where(key => stored.GetValueOrDefault(key)?.ModRevision.Number != mirror.GetValueOrDefault(key)),
        ];

    private static async Task RepeatAsync(Func<Task> step, CancellationToken until)
    {
        while (!until.IsCancellationRequested)
        {
            await TryAsync(step);
            await Task.Delay(Pause, CancellationToken.None);
        }
    }

    private static async Task TryAsync(Func<Task> step)
    {
        try
        {
            await step();
        }
        catch (Exception e) when (e is LoomException or OperationCanceledException)
        {
            // An error is never silent. The audit looks for what failed without one.
        }
    }

    private bool IsOwed(KeyValuePair<int, long> write, bool withObserver) =>
        !excusedKeys.GetValueOrDefault(KeyOf(write.Key))
        && losses.All(loss =>
            write.Key > loss.BegunBy || write.Value <= Math.Max(loss.OnMembers, withObserver ? loss.OnObserver : 0)
        );

    private async Task WriteAsync(int client)
    {
        int number = Interlocked.Increment(ref begun);
        Revision written = await clients[client]
            .Current.PutAsync(Encoding.ASCII.GetBytes(KeyOf(number)), ValueOf(number), LeaseId.None, stopWriting.Token);
        acknowledged[number] = written.Number;
        Volatile.Write(ref lastWritten[client], number);
    }

    private async Task MirrorAsync(int client)
    {
        ConcurrentDictionary<string, long> mirror = mirrors[client];
        LoomClient store = clients[client].Current;
        RangeResult first = await store.RangeAsync(new RangeQuery(All), stop.Token);
        mirror.Clear();
        first.KeyValues.ToList().ForEach(pair => mirror[Text(pair)] = pair.ModRevision.Number);
        await foreach (WatchBatch batch in store.WatchAsync(All, first.Revision.Next, stop.Token))
        {
            foreach (WatchEvent change in batch.Events)
            {
                _ = mirror.TryRemove(Text(change.KeyValue), out _);
                _ =
                    change.Kind == WatchEventKind.Delete
                    || mirror.TryAdd(Text(change.KeyValue), change.KeyValue.ModRevision.Number);
            }
        }
    }
}
