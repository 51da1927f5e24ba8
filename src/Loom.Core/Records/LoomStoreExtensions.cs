using System.Diagnostics.CodeAnalysis;
using Loom.Core.Records;

namespace Loom;

/// <summary>
/// The everyday calls of a store, with string keys and typed values. Most of them also work on the
/// <see cref="FencedStore"/> of a lock. Durability, order and errors are described at <see cref="ILoomStore"/>.
/// </summary>
/// <remarks>
/// A key is stored as its UTF-8 bytes. Text and bytes are stored as they are, and any other value as its JSON
/// (<see cref="ILoomStore.JsonOptions"/>), so <c>loom get</c> and every etcd client can read it. Write the records of a
/// <see cref="LoomMap{TKey, TValue}"/> only through that map. If it has indexes, the store refuses any other put.
/// </remarks>
public static partial class LoomStoreExtensions
{
    /// <summary>
    /// Returns a map: a named collection of typed records in the order of their keys, like a table. It can have
    /// secondary indexes. The call reads and writes nothing.
    /// </summary>
    /// <remarks>
    /// Each call creates a new object, and indexes belong to that object. So create a map once, and keep it. In a host,
    /// use <see cref="LoomBuilder.AddMap{TMap}"/> instead.
    /// </remarks>
    /// <exception cref="ArgumentException">A part of the name between slashes is empty, "r" or "i", or starts with a
    /// dot.</exception>
    /// <exception cref="NotSupportedException"><typeparamref name="TKey"/> cannot be a key.</exception>
    /// <example>
    /// <code>
    /// LoomMap&lt;long, string&gt; names = store.Map&lt;long, string&gt;("names");
    /// await names.PutAsync(7, "Ann");
    /// string? name = await names.GetAsync(7);
    /// </code>
    /// </example>
    public static LoomMap<TKey, TValue> Map<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TKey,
        TValue
    >(this ILoomStore store, string name)
        where TKey : notnull => new(store, name);

    /// <summary>Stores a value under a key, where it stays until it is deleted or replaced.</summary>
    /// <remarks>
    /// A put of a new object replaces the whole value, with its time to live and any JSON properties that your type does
    /// not know. To change a value and keep those, use <c>UpdateAsync</c>.
    /// </remarks>
    /// <returns>The revision of the write.</returns>
    /// <exception cref="ArgumentException">The value is null, a task, or a result of Loom such as a
    /// <see cref="KeyValue"/>.</exception>
    /// <exception cref="LoomException">
    /// Conflict, if the object was read from this key, and the key has changed or been deleted since. RequestTooLarge, above
    /// 1.5 MiB by default.
    /// </exception>
    /// <example>
    /// <code>
    /// await store.PutAsync("greeting", "hello");
    /// await Task.WhenAll(store.PutAsync("limits/read", 100), store.PutAsync("limits/write", 10));
    /// </code>
    /// </example>
    public static Task<Revision> PutAsync<T>(
        this ILoomKeys store,
        string key,
        T value,
        CancellationToken cancellationToken = default
    ) => store.PutAsync<T>(key, value, LeaseId.None, cancellationToken);

    /// <summary>Stores a value that is deleted when a lease ends (<see cref="ILoomStore.Leases"/>).</summary>
    /// <returns>The revision of the write.</returns>
    /// <exception cref="LoomException">LeaseNotFound, if the lease has ended. RequestTooLarge, above 1.5 MiB by
    /// default.</exception>
    public static Task<Revision> PutAsync<T>(
        this ILoomKeys store,
        string key,
        T value,
        LeaseId lease,
        CancellationToken cancellationToken = default
    ) => PlainRecords.PutAsync(Writer.Of(store), key, value, lease, cancellationToken);

    /// <summary>Stores a value that expires: it is deleted after its time to live (TTL).</summary>
    /// <remarks>
    /// <para>The key is deleted at most 3 seconds after its time, while the cluster has a leader. Keys that expire at
    /// about the same time share one lease, which you must not revoke or renew.</para>
    /// <para>With <see cref="TimeSpan.MaxValue"/>, the key never expires.</para>
    /// </remarks>
    /// <returns>The revision of the write.</returns>
    /// <example>
    /// <code>
    /// await store.PutAsync("session/7", "ann", TimeSpan.FromMinutes(20));
    /// </code>
    /// </example>
    public static Task<Revision> PutAsync<T>(
        this ILoomKeys store,
        string key,
        T value,
        TimeSpan timeToLive,
        CancellationToken cancellationToken = default
    ) => PlainRecords.PutAsync(Writer.Of(store), key, value, timeToLive, cancellationToken);

    /// <summary>
    /// Changes a value atomically: it reads the value, calls your function, and stores the result if the key has not
    /// changed meanwhile. Otherwise it retries. The key keeps its time to live.
    /// </summary>
    /// <remarks>
    /// Updates of one key that wait in this process share a round trip to the cluster. Each function gets the result of
    /// the one before it, and each update has its own revision. The value keeps the JSON properties that your type does
    /// not know. Where it cannot, the call fails with OutdatedMap.
    /// </remarks>
    /// <param name="store">The store, or the <see cref="FencedStore"/> of a lock.</param>
    /// <param name="key">The key.</param>
    /// <param name="update">
    /// Gets the value, or the default of the type if the key does not exist. Returns the new value, or null to delete
    /// the key. It may run several times, so it must have no other effects. If it throws, nothing is applied.
    /// </param>
    /// <param name="cancellationToken">Stops the waiting, not a write that was sent.</param>
    /// <returns>The new value.</returns>
    /// <exception cref="OutcomeUnknownException">No response came. The change is applied once or not at all, possibly
    /// after your next read.</exception>
    /// <exception cref="LoomException">
    /// Overloaded, if 10,000 callers wait for this key or this one has waited 30 s. Conflict, if other writers came
    /// first for 30 s. UnreadableRecord, if the stored value is not of this type. Nothing was applied in these cases.
    /// </exception>
    /// <example>
    /// <code>
    /// string[]? tags = await store.UpdateAsync&lt;string[]&gt;("tags", old => [.. old ?? [], "new"]);
    /// </code>
    /// </example>
    public static Task<T?> UpdateAsync<T>(
        this ILoomKeys store,
        string key,
        Func<T?, T?> update,
        CancellationToken cancellationToken = default
    ) => PlainRecords.UpdateAsync(Writer.Of(store), key, update, ValuesOf<T>(store), cancellationToken);

    /// <summary>
    /// Adds to a counter atomically. A key that does not exist counts as 0, and the key keeps its time to live.
    /// </summary>
    /// <remarks>
    /// The store adds when it applies the write, so increments never conflict. The value is decimal text, which
    /// <c>GetAsync&lt;long&gt;</c> reads.
    /// </remarks>
    /// <param name="store">The store, or the <see cref="FencedStore"/> of a lock.</param>
    /// <param name="key">The key of the counter.</param>
    /// <param name="amount">What to add. It may be negative.</param>
    /// <param name="cancellationToken">Stops the waiting, not the write.</param>
    /// <returns>The new value of the counter.</returns>
    /// <exception cref="OutcomeUnknownException">No response came. The amount is added once or not at all.</exception>
    /// <exception cref="LoomException">UnreadableRecord, if the stored value is no integer. Nothing was
    /// applied.</exception>
    /// <exception cref="OverflowException">The sum does not fit into a <see cref="long"/>. Nothing was
    /// applied.</exception>
    /// <example>
    /// <code>
    /// long visits = await store.IncrementAsync("visits");
    /// </code>
    /// </example>
    public static Task<long> IncrementAsync(
        this ILoomKeys store,
        string key,
        long amount = 1,
        CancellationToken cancellationToken = default
    ) => PlainRecords.IncrementAsync(Writer.Of(store), key, amount, cancellationToken);

    /// <summary>
    /// Deletes one key. To delete all keys with a prefix, pass <see cref="KeyRange.Prefix(string)"/> instead.
    /// </summary>
    /// <remarks>
    /// This also needs the right to read the key. A user who may only write passes <c>KeyRange.Single(key)</c>.
    /// </remarks>
    /// <returns>Whether the key existed.</returns>
    /// <example>
    /// <code>
    /// bool existed = await store.DeleteAsync("session/7");
    /// </code>
    /// </example>
    public static Task<bool> DeleteAsync(
        this ILoomKeys store,
        string key,
        CancellationToken cancellationToken = default
    ) => store.DeleteAsync(KeyText.Bytes(key), cancellationToken);

    /// <summary>
    /// Deletes a range with any number of keys, in writes of up to 1,000. It is not atomic, and works also in a store
    /// that is full.
    /// </summary>
    /// <remarks>
    /// Each step is durable. Readers see the keys go step by step, and one that is written meanwhile may stay. The
    /// caller also needs the right to read the range. It cannot be called inside a transaction.
    /// </remarks>
    /// <param name="store">The store, or a fence on it.</param>
    /// <param name="range">The keys to delete.</param>
    /// <param name="progress">Gets the number that is deleted so far, after each step.</param>
    /// <param name="cancellationToken">Stops the delete. What is deleted by then stays deleted.</param>
    /// <exception cref="OutcomeUnknownException">The delete has stopped halfway. Call it again for the rest.</exception>
    /// <returns>How many keys were deleted, without the index entries that went with them.</returns>
    /// <example>
    /// <code>
    /// long deleted = await store.DeleteInStepsAsync(KeyRange.Prefix("session/"));
    /// </code>
    /// </example>
    public static Task<long> DeleteInStepsAsync(
        this ILoomKeys store,
        KeyRange range,
        IProgress<long>? progress = null,
        CancellationToken cancellationToken = default
    )
    {
        Writer.Of(store).ThrowIfInTransaction();
        return new SteppedDelete(progress is null ? null : progress.Report).DeleteKeysAsync(
            store,
            range,
            cancellationToken
        );
    }

    /// <summary>
    /// Returns the next id of a sequence. No other call with this name gets the same id, in any process.
    /// </summary>
    /// <remarks>
    /// The first id is 1. One write reserves 100 ids for this process, so most calls need no network. Therefore ids
    /// have gaps, and those of two processes are in no order. The key <c>loom/ids/NAME</c> holds the largest reserved
    /// id, so the user needs the right to read and write it. Never delete or lower it. You may call this inside a
    /// transaction, and again after any error. A restore from a backup takes the counter back with the data, so the ids of
    /// the writes that it loses are returned again.
    /// </remarks>
    /// <example>
    /// <code>
    /// long id = await store.NextIdAsync("order");
    /// </code>
    /// </example>
    public static Task<long> NextIdAsync(
        this ILoomStore store,
        string name,
        CancellationToken cancellationToken = default
    ) => store.NextIdAsync(name, IdBlocks.DefaultSize, cancellationToken);

    /// <summary>
    /// Returns the next id of a sequence, and reserves <paramref name="blockSize"/> ids at a time for this process.
    /// </summary>
    /// <remarks>
    /// With a block size of 1, each call is a write, and an id is larger than all that any process got before.
    /// </remarks>
    public static Task<long> NextIdAsync(
        this ILoomStore store,
        string name,
        int blockSize,
        CancellationToken cancellationToken = default
    ) => IdBlocks.NextAsync(Checked(store), name, blockSize, cancellationToken);

    private static ILoomSerializer<T> ValuesOf<T>(ILoomKeys store) => StoreJson.OfPlainKey<T>(Checked(store).Unfenced);
}
