using System.Runtime.CompilerServices;
using Loom.Store.Typed;

namespace Loom.Store;

// The short calls whose values stay bytes.
public static partial class LoomStoreExtensions
{
    /// <summary>Reads a key, linearizable: it sees every acknowledged write. Returns null if the key is missing.</summary>
    public static ValueTask<KeyValue?> GetAsync(
        this ILoomStore store,
        ReadOnlyMemory<byte> key,
        CancellationToken cancellationToken = default
    ) => new Reader(Checked(store)).GetAsync(key, ReadConsistency.Linearizable, cancellationToken);

    /// <inheritdoc cref="GetAsync(ILoomStore, ReadOnlyMemory{byte}, CancellationToken)"/>
    public static ValueTask<KeyValue?> GetAsync(
        this ILoomStore store,
        string key,
        CancellationToken cancellationToken = default
    ) => store.GetAsync(KeyText.Bytes(key), cancellationToken);

    /// <summary>Reads a key with the given consistency. Returns null if the key is missing.</summary>
    public static ValueTask<KeyValue?> GetAsync(
        this ILoomStore store,
        string key,
        ReadConsistency consistency,
        CancellationToken cancellationToken = default
    ) => new Reader(Checked(store)).GetAsync(KeyText.Bytes(key), consistency, cancellationToken);

    /// <summary>Reads this replica, now. Returns null if the key is missing.</summary>
    public static KeyValue? Get(this ILoomReplica store, string key) =>
        new Reader(Checked(store)).Get(KeyText.Bytes(key));

    /// <summary>Reads a range, linearizable. A <see cref="KeyRange"/> is a query, too.</summary>
    public static ValueTask<RangeResult> RangeAsync(
        this ILoomStore store,
        RangeQuery query,
        CancellationToken cancellationToken = default
    ) => new Reader(Checked(store)).RangeAsync(query, ReadConsistency.Linearizable, cancellationToken);

    /// <summary>Puts a value without a lease; returns its revision.</summary>
    public static ValueTask<Revision> PutAsync(
        this ILoomStore store,
        ReadOnlyMemory<byte> key,
        ReadOnlyMemory<byte> value,
        CancellationToken cancellationToken
    ) => Checked(store).PutAsync(key, value, lease: 0, cancellationToken);

    /// <inheritdoc cref="PutAsync(ILoomStore, ReadOnlyMemory{byte}, ReadOnlyMemory{byte}, CancellationToken)"/>
    public static ValueTask<Revision> PutAsync(
        this FencedStore store,
        ReadOnlyMemory<byte> key,
        ReadOnlyMemory<byte> value,
        CancellationToken cancellationToken
    ) => Checked(store).PutAsync(key, value, lease: 0, cancellationToken);

    /// <inheritdoc cref="DeleteAsync(ILoomStore, string, CancellationToken)"/>
    public static ValueTask<bool> DeleteAsync(
        this ILoomStore store,
        ReadOnlyMemory<byte> key,
        CancellationToken cancellationToken = default
    ) => PlainRecords.DeleteAsync(Writer.Of(store), key, cancellationToken);

    /// <inheritdoc cref="DeleteAsync(ILoomStore, string, CancellationToken)"/>
    public static ValueTask<bool> DeleteAsync(
        this FencedStore store,
        ReadOnlyMemory<byte> key,
        CancellationToken cancellationToken = default
    ) => PlainRecords.DeleteAsync(Writer.Of(store), key, cancellationToken);

    /// <summary>Runs a transaction. One that only reads is linearizable.</summary>
    public static ValueTask<TransactionResult> TransactAsync(
        this ILoomStore store,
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

    /// <inheritdoc cref="TransactionBuilder.Get"/>
    public static TransactionBuilder Get(this TransactionBuilder builder, string key) =>
        Checked(builder).Get(KeyText.Bytes(key));

    /// <inheritdoc cref="TransactionBuilder.GetAsync"/>
    public static ValueTask<KeyValue?> GetAsync(this TransactionBuilder builder, string key) =>
        Checked(builder).GetAsync(KeyText.Bytes(key));

    /// <summary>Deletes a key.</summary>
    public static TransactionBuilder Delete(this TransactionBuilder builder, ReadOnlyMemory<byte> key) =>
        Checked(builder).Delete(KeyRange.Single(key));

    private static T Checked<T>(T argument, [CallerArgumentExpression(nameof(argument))] string? name = null)
        where T : class => argument ?? throw new ArgumentNullException(name);
}
