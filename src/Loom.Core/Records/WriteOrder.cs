using System.Runtime.CompilerServices;
using System.Text;
using Loom.Store.Model;

namespace Loom.Store.Records;

/// <summary>
/// Sends the typed writes of one process to a key in the order of their calls. A write that first needs a lease takes
/// a turn, and later writes of its key wait until it is sent. The store's timeout for the lease bounds that wait.
/// </summary>
internal sealed class WriteOrder
{
    private static readonly ConditionalWeakTable<object, WriteOrder> OfReplicas = [];

    private readonly KeyOrder order = new();

    public static WriteOrder Of(ILoomStore store) => OfReplicas.GetValue(store.Shared(), static _ => new WriteOrder());

    /// <summary>Starts a write in its turn. It may be called again after a refusal.</summary>
    /// <exception cref="LoomException">Conflict: a second try would land behind a later write of the key.</exception>
    public static async ValueTask<T> SendAsync<T>(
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

        await turn.Earlier.WaitAsync(ct).ConfigureAwait(false);
        Task<T> started = write().AsTask();
        turn.Pass();
        return await started.ConfigureAwait(false);
    }

    /// <summary>Starts a write that needs no lease first, at once unless an earlier write of its key is waiting.</summary>
    public ValueTask<T> SendAsync<T>(string key, Func<ValueTask<T>> write, CancellationToken ct) =>
        order.HasKeys && order.Has(RangeOf(key)) ? SendOnceAsync(key, write, ct) : write();

    /// <summary>Waits until the earlier writes of the key are sent.</summary>
    public ValueTask<bool> WaitAsync(string key, CancellationToken ct) =>
        SendAsync(key, static () => new ValueTask<bool>(true), ct);

    /// <summary>Waits until the earlier writes of these keys are sent.</summary>
    public async ValueTask WaitAsync(List<ReadOnlyMemory<byte>> keys, CancellationToken ct)
    {
        for (int i = 0; order.HasKeys && i < keys.Count; i++)
        {
            await WaitAsync(KeyText.Of(keys[i]), ct).ConfigureAwait(false);
        }
    }

    /// <summary>A turn behind the earlier writes of the key. The caller disposes of it when its write has ended.</summary>
    public KeyOrder.Turn Join(string key) => order.Join([RangeOf(key)]);

    private static KeyRange RangeOf(string key) => KeyRange.Single(Encoding.UTF8.GetBytes(key));

    private async ValueTask<T> SendOnceAsync<T>(string key, Func<ValueTask<T>> write, CancellationToken ct)
    {
        using KeyOrder.Turn turn = Join(key);
        return await SendAsync(turn, key, write, ct).ConfigureAwait(false);
    }
}
