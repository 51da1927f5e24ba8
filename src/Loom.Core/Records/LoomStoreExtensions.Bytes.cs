using System.Runtime.CompilerServices;
using Loom.Core.Records;

namespace Loom;

// The short calls whose values stay bytes.
public static partial class LoomStoreExtensions
{
    /// <summary>
    /// Reads a key with its bytes and revisions. The read is linearizable, so it sees every acknowledged write. For a
    /// typed value, call <c>GetAsync&lt;T&gt;</c>.
    /// </summary>
    /// <returns>The key and its value, or null if the key does not exist.</returns>
    public static ValueTask<KeyValue?> GetAsync(
        this ILoomKeys store,
        ReadOnlyMemory<byte> key,
        CancellationToken cancellationToken = default
    ) => Checked(store).GetAsync(key, ReadConsistency.Linearizable, cancellationToken);

    /// <inheritdoc cref="GetAsync(ILoomKeys, ReadOnlyMemory{byte}, CancellationToken)"/>
    public static ValueTask<KeyValue?> GetAsync(
        this ILoomKeys store,
        string key,
        CancellationToken cancellationToken = default
    ) => store.GetAsync(KeyText.Bytes(key), cancellationToken);

    /// <inheritdoc cref="ILoomKeys.GetAsync"/>
    public static ValueTask<KeyValue?> GetAsync(
        this ILoomKeys store,
        string key,
        ReadConsistency consistency,
        CancellationToken cancellationToken = default
    ) => Checked(store).GetAsync(KeyText.Bytes(key), consistency, cancellationToken);

    /// <inheritdoc cref="ILoomLocalStore.Get"/>
    public static KeyValue? Get(this ILoomLocalStore store, string key) => Checked(store).Get(KeyText.Bytes(key));

    /// <summary>
    /// Reads the keys of a range, such as <c>KeyRange.Prefix("config/")</c>, with their bytes. The read is
    /// linearizable.
    /// </summary>
    public static ValueTask<RangeResult> RangeAsync(
        this ILoomKeys store,
        RangeQuery query,
        CancellationToken cancellationToken = default
    ) => Checked(store).RangeAsync(query, ReadConsistency.Linearizable, cancellationToken);

    /// <summary>Stores bytes under a key, where they stay until the key is deleted or replaced.</summary>
    /// <returns>The revision of the write.</returns>
    public static Task<Revision> PutAsync(
        this ILoomKeys store,
        ReadOnlyMemory<byte> key,
        ReadOnlyMemory<byte> value,
        CancellationToken cancellationToken
    ) => Checked(store).PutAsync(key, value, LeaseId.None, cancellationToken);

    /// <inheritdoc cref="DeleteAsync(ILoomKeys, string, CancellationToken)"/>
    public static Task<bool> DeleteAsync(
        this ILoomKeys store,
        ReadOnlyMemory<byte> key,
        CancellationToken cancellationToken = default
    ) => PlainRecords.DeleteAsync(Writer.Of(store), key, cancellationToken);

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

    /// <summary>Streams the changes of one key from now on, with their values as bytes.</summary>
    [OverloadResolutionPriority(-1)]
    public static IAsyncEnumerable<WatchBatch> WatchAsync(
        this ILoomStore store,
        string key,
        CancellationToken cancellationToken
    ) => store.WatchAsync(key, from: default, cancellationToken);

    /// <summary>Streams the changes of a range from now on, with their values as bytes.</summary>
    [OverloadResolutionPriority(-1)]
    public static IAsyncEnumerable<WatchBatch> WatchAsync(
        this ILoomStore store,
        KeyRange range,
        CancellationToken cancellationToken
    ) => Checked(store).WatchAsync(range, from: default, cancellationToken);

    /// <inheritdoc cref="ILoomLeases.GrantAsync(TimeSpan, LeaseId, CancellationToken)"/>
    public static Task<LeaseGrant> GrantAsync(
        this ILoomLeases leases,
        TimeSpan timeToLive,
        CancellationToken cancellationToken
    ) => Checked(leases).GrantAsync(timeToLive, LeaseId.None, cancellationToken);

    private static T Checked<T>(T argument, [CallerArgumentExpression(nameof(argument))] string? name = null)
        where T : class => argument ?? throw new ArgumentNullException(name);
}
