using System.Runtime.CompilerServices;
using System.Text;
using Loom.Store.Model;

namespace Loom.Store.Records;

/// <summary>
/// Sends the typed writes of one process to a key in the order of their calls. A write that first needs a lease takes
/// a turn, and later writes of its key wait until it is sent. A write that reads first keeps its turn until it
/// has ended, because it may be sent again.
/// </summary>
internal sealed class WriteOrder
{
    private static readonly ConditionalWeakTable<object, WriteOrder> OfReplicas = [];

    private readonly KeyOrder order = new();

    public static WriteOrder Of(ILoomStore store) => OfReplicas.GetValue(store.Shared(), static _ => new WriteOrder());

    /// <summary>Waits for the earlier writes of a key.</summary>
    /// <exception cref="LoomException">Overloaded: the timeout has run out.</exception>
    public static async ValueTask FollowAsync(Task earlier, string key, TimeSpan timeout, CancellationToken ct)
    {
        try
        {
            await earlier.WaitAsync(timeout, ct).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            throw TypedErrors.NoTurn(key);
        }
    }

    /// <summary>Starts a write in its turn. It may be called again after a refusal.</summary>
    /// <exception cref="LoomException">Conflict: a second try would land behind a later write of the key.</exception>
    public static async ValueTask<T> SendAsync<T>(
        Writer writer,
        KeyOrder.Turn turn,
        string key,
        Func<ValueTask<T>> write,
        CancellationToken ct
    )
    {
        if (!turn.TryHold())
        {
            throw TypedErrors.Overtaken(key);
        }

        await FollowAsync(turn.Earlier, key, writer.Timeout, ct).ConfigureAwait(false);
        bool isSent = writer.SendsAtOnce;
        Task<T> started = write().AsTask();
        if (isSent)
        {
            turn.Pass();
        }

        return await started.ConfigureAwait(false);
    }

    /// <summary>Starts a write that needs no lease first, at once unless an earlier write of its key is waiting.</summary>
    public ValueTask<T> SendAsync<T>(Writer writer, string key, Func<ValueTask<T>> write, CancellationToken ct) =>
        !writer.SendsAtOnce || (order.HasKeys && order.CountOf(KeyRange.Single(key)) > 0)
            ? SendOnceAsync(writer, key, write, ct)
            : write();

    /// <summary>
    /// Later writes of the key wait for its end, because a replica may read the key before it sends it. Other additions
    /// do not wait. A client keeps the order of what it is handed, so there it is a write like any other.
    /// </summary>
    public async ValueTask<T> AddAsync<T>(Writer writer, string key, Func<ValueTask<T>> add, CancellationToken ct)
    {
        if (writer.Store is not ILoomLocalStore)
        {
            return await SendOnceAsync(writer, key, add, ct).ConfigureAwait(false);
        }

        using KeyOrder.Turn turn = Join(key, adds: true);
        await FollowAsync(turn.Earlier, key, writer.Timeout, ct).ConfigureAwait(false);
        return await add().ConfigureAwait(false);
    }

    /// <summary>Waits until the earlier writes of these keys are sent.</summary>
    public async ValueTask WaitAsync(List<KeyRange> written, TimeSpan timeout, CancellationToken ct)
    {
        if (order.HasKeys && written.Exists(own => !own.IsSingle || order.CountOf(own) > 0))
        {
            using KeyOrder.Turn turn = order.Join(written);
            string key = Encoding.UTF8.GetString(written[0].Start.Span);
            await FollowAsync(turn.Earlier, key, timeout, ct).ConfigureAwait(false);
            turn.Pass();
        }
    }

    /// <summary>A turn behind the earlier writes of the key. The caller disposes of it when its write has ended.</summary>
    /// <exception cref="LoomException">Overloaded: the key has too many turns.</exception>
    public KeyOrder.Turn Join(string key, bool adds = false)
    {
        KeyRange own = KeyRange.Single(key);
        return order.CountOf(own) < KeyedLock.MaxCallers
            ? order.Join([own], adds)
            : throw TypedErrors.QueueFull(key, KeyedLock.MaxCallers);
    }

    /// <summary>Starts a write in a turn of its own. So a later update reads the key only after its end.</summary>
    private async ValueTask<T> SendOnceAsync<T>(
        Writer writer,
        string key,
        Func<ValueTask<T>> write,
        CancellationToken ct
    )
    {
        using KeyOrder.Turn turn = Join(key);
        return await SendAsync(writer, turn, key, write, ct).ConfigureAwait(false);
    }
}
