using System.Runtime.CompilerServices;

namespace Loom.Store.Records;

/// <summary>
/// Sends the typed writes of one process to a key in the order of their calls. A write that first needs a lease takes
/// a place, and later writes of its key wait until it is sent. The store's timeout for the lease bounds that wait.
/// </summary>
internal sealed class WriteOrder
{
    private static readonly ConditionalWeakTable<object, WriteOrder> OfReplicas = [];

    private readonly Lock gate = new();
    private readonly Dictionary<string, Line> lines = [];

    // Lets all other writes pass without the lock.
    private volatile bool hasLines;

    public static WriteOrder Of(ILoomStore store) => OfReplicas.GetValue(store.Shared(), static _ => new WriteOrder());

    /// <summary>Starts a write that needs no lease first, at once unless an earlier write of its key is waiting.</summary>
    public ValueTask<T> SendAsync<T>(string key, Func<ValueTask<T>> write, CancellationToken ct) =>
        Follow(key) is { } place ? SendOnceAsync(place, write, ct) : write();

    /// <summary>Waits until the earlier writes of the key are sent.</summary>
    public ValueTask<bool> WaitAsync(string key, CancellationToken ct) =>
        SendAsync(key, static () => new ValueTask<bool>(true), ct);

    /// <summary>Waits until the earlier writes of these keys are sent.</summary>
    public async ValueTask WaitAsync(List<ReadOnlyMemory<byte>> keys, CancellationToken ct)
    {
        for (int i = 0; hasLines && i < keys.Count; i++)
        {
            await WaitAsync(KeyText.Of(keys[i]), ct).ConfigureAwait(false);
        }
    }

    /// <summary>A place behind the earlier writes of the key. The caller disposes of it when its write has ended.</summary>
    public Place Join(string key)
    {
        lock (gate)
        {
            if (!lines.TryGetValue(key, out Line? line))
            {
                lines[key] = line = new Line();
                hasLines = true;
            }

            return new Place(this, key, line);
        }
    }

    private static async ValueTask<T> SendOnceAsync<T>(Place place, Func<ValueTask<T>> write, CancellationToken ct)
    {
        using (place)
        {
            return await place.SendAsync(write, ct).ConfigureAwait(false);
        }
    }

    private Place? Follow(string key)
    {
        if (!hasLines)
        {
            return null;
        }

        lock (gate)
        {
            return lines.TryGetValue(key, out Line? line) ? new Place(this, key, line) : null;
        }
    }

    /// <summary>The writes of one key that are under way. Guarded by the gate.</summary>
    internal sealed class Line
    {
        /// <summary>Completes when all of them are sent.</summary>
        public Task AllSent { get; set; } = Task.CompletedTask;

        public Place? Last { get; set; }

        public int Open { get; set; }
    }

    internal sealed class Place : IDisposable
    {
        private readonly WriteOrder order;
        private readonly string key;
        private readonly Line line;
        private Task before;
        private TaskCompletionSource sent;

        public Place(WriteOrder order, string key, Line line)
        {
            (this.order, this.key, this.line) = (order, key, line);
            (before, sent) = Append();
            line.Open++;
        }

        /// <summary>Starts the write in its turn. It may be called again after a refusal.</summary>
        /// <exception cref="LoomException">Conflict: a second try would land behind a later write of the key.</exception>
        public async ValueTask<T> SendAsync<T>(Func<ValueTask<T>> write, CancellationToken ct)
        {
            if (sent.Task.IsCompleted)
            {
                lock (order.gate)
                {
                    (before, sent) = line.Last == this ? Append() : throw TypedErrors.Overtaken(key);
                }
            }

            await before.WaitAsync(ct).ConfigureAwait(false);
            Task<T> started = write().AsTask();
            sent.SetResult();
            return await started.ConfigureAwait(false);
        }

        public void Dispose()
        {
            sent.TrySetResult();
            lock (order.gate)
            {
                if (--line.Open == 0)
                {
                    order.lines.Remove(key);
                    order.hasLines = order.lines.Count > 0;
                }
            }
        }

        private (Task Before, TaskCompletionSource Sent) Append()
        {
            Task earlier = line.AllSent;
            TaskCompletionSource own = new(TaskCreationOptions.RunContinuationsAsynchronously);
            line.AllSent = earlier.IsCompleted ? own.Task : Task.WhenAll(earlier, own.Task);
            line.Last = this;
            return (earlier, own);
        }
    }
}
