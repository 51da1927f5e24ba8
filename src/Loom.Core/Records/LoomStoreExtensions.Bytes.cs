using System.Runtime.CompilerServices;
using Loom.Store.Records;

namespace Loom;

// The short calls whose values stay bytes.
public static partial class LoomStoreExtensions
{
    /// <summary>Reads a key, linearizable: it sees every acknowledged write. Returns null if the key is missing.</summary>
    public static ValueTask<KeyValue?> GetAsync(
        this ILoomKeys store,
        ReadOnlyMemory<byte> key,
        CancellationToken cancellationToken = default
    ) => new Reader(Writer.Of(store).Store).GetAsync(key, ReadConsistency.Linearizable, cancellationToken);

    /// <inheritdoc cref="GetAsync(ILoomKeys, ReadOnlyMemory{byte}, CancellationToken)"/>
    public static ValueTask<KeyValue?> GetAsync(
        this ILoomKeys store,
        string key,
        CancellationToken cancellationToken = default
    ) => store.GetAsync(KeyText.Bytes(key), cancellationToken);

    /// <summary>Reads a key with the given consistency. Returns null if the key is missing.</summary>
    public static ValueTask<KeyValue?> GetAsync(
        this ILoomKeys store,
        string key,
        ReadConsistency consistency,
        CancellationToken cancellationToken = default
    ) => new Reader(Writer.Of(store).Store).GetAsync(KeyText.Bytes(key), consistency, cancellationToken);

    /// <summary>Reads this replica, now. Returns null if the key is missing.</summary>
    public static KeyValue? Get(this ILoomLocalStore store, string key) =>
        new Reader(Checked(store)).GetNow(KeyText.Bytes(key));

    /// <summary>Reads a range, linearizable. A <see cref="KeyRange"/> is a query, too.</summary>
    public static ValueTask<RangeResult> RangeAsync(
        this ILoomKeys store,
        RangeQuery query,
        CancellationToken cancellationToken = default
    ) => new Reader(Writer.Of(store).Store).RangeAsync(query, ReadConsistency.Linearizable, cancellationToken);

    /// <summary>Puts a value without a lease; returns its revision.</summary>
    public static ValueTask<Revision> PutAsync(
        this ILoomKeys store,
        ReadOnlyMemory<byte> key,
        ReadOnlyMemory<byte> value,
        CancellationToken cancellationToken
    ) => Checked(store).PutAsync(key, value, lease: 0, cancellationToken);

    /// <inheritdoc cref="DeleteAsync(ILoomKeys, string, CancellationToken)"/>
    public static ValueTask<bool> DeleteAsync(
        this ILoomKeys store,
        ReadOnlyMemory<byte> key,
        CancellationToken cancellationToken = default
    ) => PlainRecords.DeleteAsync(Writer.Of(store), key, cancellationToken);

    /// <summary>Runs a transaction. One that only reads is linearizable.</summary>
    public static ValueTask<TransactionResult> TransactAsync(
        this ILoomKeys store,
        Transaction transaction,
        CancellationToken cancellationToken
    ) => Checked(store).TransactAsync(transaction, null, cancellationToken);

    /// <summary>
    /// Watches one key from a revision on, by default after this call. For a prefix, pass
    /// <see cref="KeyRange.Prefix(string)"/>.
    /// </summary>
    /// <inheritdoc cref="ILoomStore.WatchAsync(WatchQuery, CancellationToken)"/>
    public static IAsyncEnumerable<WatchBatch> WatchAsync(
        this ILoomStore store,
        ReadOnlyMemory<byte> key,
        Revision from = default,
        CancellationToken cancellationToken = default
    ) => Checked(store).WatchAsync(KeyRange.Single(key), from, cancellationToken);

    /// <inheritdoc cref="WatchAsync(ILoomStore, ReadOnlyMemory{byte}, Revision, CancellationToken)"/>
    public static IAsyncEnumerable<WatchBatch> WatchAsync(
        this ILoomStore store,
        string key,
        Revision from = default,
        CancellationToken cancellationToken = default
    ) => store.WatchAsync(KeyText.Bytes(key), from, cancellationToken);

    /// <summary>Watches one key, from this call on.</summary>
    [OverloadResolutionPriority(-1)]
    public static IAsyncEnumerable<WatchBatch> WatchAsync(
        this ILoomStore store,
        string key,
        CancellationToken cancellationToken
    ) => store.WatchAsync(key, from: default, cancellationToken);

    /// <summary>Watches a range, from this call on.</summary>
    [OverloadResolutionPriority(-1)]
    public static IAsyncEnumerable<WatchBatch> WatchAsync(
        this ILoomStore store,
        KeyRange range,
        CancellationToken cancellationToken
    ) => Checked(store).WatchAsync(range, from: default, cancellationToken);

    /// <summary>Grants a lease with a new id. Its time is rounded up to whole seconds, and is at least 2 s by default.</summary>
    public static ValueTask<LeaseGrant> GrantAsync(
        this ILoomLeases leases,
        TimeSpan timeToLive,
        CancellationToken cancellationToken
    ) => Checked(leases).GrantAsync(timeToLive, id: 0, cancellationToken);

    private static T Checked<T>(T argument, [CallerArgumentExpression(nameof(argument))] string? name = null)
        where T : class => argument ?? throw new ArgumentNullException(name);
}
