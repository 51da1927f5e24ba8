namespace Loom.TestSupport;

/// <summary>
/// The target of a subscription, in memory. Like a database, it commits a batch together with its position, and only if it
/// has the position before.
/// </summary>
internal sealed class Mirror<TValue>
{
    private readonly Lock gate = new();
    private readonly SortedDictionary<int, TValue> rows = [];
    private readonly List<SubscriptionBatch<int, TValue>> batches = [];

    public string? Position { get; set; }

    /// <summary>False: it is like a topic, which has no place for a position.</summary>
    public bool KeepsPosition { get; init; } = true;

    /// <summary>Runs before a batch is committed. What it throws, the handler throws.</summary>
    public Func<SubscriptionBatch<int, TValue>, Task> Before { get; set; } = _ => Task.CompletedTask;

    /// <summary>Runs after a batch is committed. A throw is like a crash before Loom has heard of the success.</summary>
    public Action<SubscriptionBatch<int, TValue>> After { get; set; } = _ => { };

    public KeyValuePair<int, TValue>[] Rows => Locked(() => rows.ToArray());

    public SubscriptionBatch<int, TValue>[] Batches => Locked(batches.ToArray);

    /// <summary>The changes after copies.</summary>
    public LoomChange<int, TValue>[] Changes =>
        [.. Batches.Where(one => one.CopyReason is null).SelectMany(one => one.Changes)];

    /// <summary>The reasons of the copies that were completed.</summary>
    public string[] Copies => [.. Batches.Where(one => one.EndsCopy).Select(one => one.CopyReason!)];

    /// <summary>Short pauses, and a lease that neither a busy machine nor a test's clock ends.</summary>
    public static SubscriptionOptions Options() =>
        new()
        {
            RestartDelay = TimeSpan.FromMilliseconds(1),
            MaxRestartDelay = TimeSpan.FromMilliseconds(50),
            TimeToLive = TimeSpan.FromDays(30),
        };

    /// <summary>Runs the subscription "mirror" in one more process, until the result is disposed of.</summary>
    public IAsyncDisposable Run(LoomMap<int, TValue> map, SubscriptionOptions? options = null) =>
        new Running(new Subscription(map, this), options ?? Options());

    /// <summary>Runs the subscription in a process that has another class for the records, and makes rows of them.</summary>
    public IAsyncDisposable Run<TRecord>(
        LoomMap<int, TRecord> map,
        Func<TRecord, TValue> toRow,
        SubscriptionOptions? options = null,
        int version = 1
    ) => new Running(new Converting<TRecord>(map, this, toRow, version), options ?? Options());

    /// <summary>Waits until a copy has ended, and the rows are those of the map.</summary>
    public async Task EqualsAsync(LoomMap<int, TValue> map)
    {
        KeyValuePair<int, TValue>[] wanted = await map.WithKeys()
            .Select(one => KeyValuePair.Create(one.Key, one.Value))
            .ToArrayAsync();
        await Wait.UntilAsync(
            () => Batches is [.., { EndsCopy: true } or { CopyReason: null }] && Rows.SequenceEqual(wanted),
            () => $"{Rows.Length} rows to be the {wanted.Length} records, after {Batches.Length} batches"
        );
    }

    private T Locked<T>(Func<T> read)
    {
        lock (gate)
        {
            return read();
        }
    }

    private async Task CommitAsync(SubscriptionBatch<int, TValue> batch, bool clears)
    {
        await Before(batch);
        lock (gate)
        {
            if (KeepsPosition && Position != batch.PreviousPosition)
            {
                throw new InvalidOperationException("Another process has moved the position.");
            }

            if (clears)
            {
                rows.Clear();
            }

            foreach (LoomChange<int, TValue> change in batch.Changes)
            {
                rows.Remove(change.Key);
                if (change.Kind == WatchEventKind.Put)
                {
                    rows.Add(change.Key, change.Value!);
                }
            }

            Position = batch.Position;
            batches.Add(batch);
        }

        After(batch);
    }

    internal class Subscription(LoomMap<int, TValue> map, Mirror<TValue> target)
        : LoomSubscription<int, TValue>(map, "mirror")
    {
        public override Task<string?> GetPositionAsync(CancellationToken cancellationToken) =>
            Task.FromResult(target.KeepsPosition ? target.Position : PositionNotKept);

        public override Task BeginCopyAsync(
            SubscriptionBatch<int, TValue> batch,
            CancellationToken cancellationToken
        ) => target.CommitAsync(batch, clears: true);

        public override Task HandleAsync(SubscriptionBatch<int, TValue> batch, CancellationToken cancellationToken) =>
            target.CommitAsync(batch, clears: false);
    }

    private sealed class Converting<TRecord>(
        LoomMap<int, TRecord> map,
        Mirror<TValue> target,
        Func<TRecord, TValue> toRow,
        int version
    ) : LoomSubscription<int, TRecord>(map, "mirror", version)
    {
        public override Task<string?> GetPositionAsync(CancellationToken cancellationToken) =>
            Task.FromResult(target.KeepsPosition ? target.Position : PositionNotKept);

        public override Task BeginCopyAsync(
            SubscriptionBatch<int, TRecord> batch,
            CancellationToken cancellationToken
        ) => target.CommitAsync(Convert(batch), clears: true);

        public override Task HandleAsync(SubscriptionBatch<int, TRecord> batch, CancellationToken cancellationToken) =>
            target.CommitAsync(Convert(batch), clears: false);

        private SubscriptionBatch<int, TValue> Convert(SubscriptionBatch<int, TRecord> batch) =>
            new()
            {
                Changes = [.. batch.Changes.Select(Convert)],
                Position = batch.Position,
                PreviousPosition = batch.PreviousPosition,
                Revision = batch.Revision,
                CopyReason = batch.CopyReason,
                EndsCopy = batch.EndsCopy,
            };

        private LoomChange<int, TValue> Convert(LoomChange<int, TRecord> change) =>
            new()
            {
                Kind = change.Kind,
                Key = change.Key,
                Value = change.Kind == WatchEventKind.Put ? toRow(change.Value!) : default,
                Revision = change.Revision,
            };
    }

    private sealed class Running : IAsyncDisposable
    {
        private readonly CancellationTokenSource stop = new();
        private readonly Task running;

        public Running(LoomSubscription subscription, SubscriptionOptions options) =>
            running = Task.Run(() => subscription.RunAsync(options, stop.Token));

        public async ValueTask DisposeAsync()
        {
            await stop.CancelAsync();
            await running.WaitAsync(Wait.Timeout);
            stop.Dispose();
        }
    }
}
