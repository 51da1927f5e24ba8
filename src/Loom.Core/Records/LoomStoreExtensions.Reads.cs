using System.Runtime.CompilerServices;
using Loom.Core.Records;

namespace Loom;

// Reads and watches.
public static partial class LoomStoreExtensions
{
    /// <summary>
    /// Reads a typed value from the replica in this process, in about a microsecond. The replica may not have the
    /// newest writes of other processes yet. If you need those, call <c>GetAsync&lt;T&gt;</c>.
    /// </summary>
    /// <returns>The value, or the default of the type if the key does not exist. Ask for <c>int?</c> to tell that from
    /// 0.</returns>
    /// <exception cref="LoomException">UnreadableRecord: the value is not the JSON of this type.</exception>
    public static T? Get<T>(this ILoomLocalStore store, string key) =>
        PlainRecords.Get(store, key, ValuesOf<T>(store), out _);

    /// <summary>
    /// Reads a typed value with its revision from the replica in this process. The value may be stale.
    /// </summary>
    /// <returns>The record, or null if the key does not exist.</returns>
    /// <exception cref="LoomException">UnreadableRecord: the value is not the JSON of this type.</exception>
    public static LoomRecord<string, T>? GetRecord<T>(this ILoomLocalStore store, string key)
    {
        T? value = PlainRecords.Get(store, key, ValuesOf<T>(store), out Revision revision);
        return revision == default ? null : new LoomRecord<string, T>(key, value!, revision);
    }

    /// <summary>
    /// Reads a typed value. The read is linearizable, so it sees every write that any process had acknowledged.
    /// </summary>
    /// <returns>The value, or the default of the type if the key does not exist. Ask for <c>int?</c> to tell that from
    /// 0.</returns>
    /// <example>
    /// <code>
    /// int limit = await store.GetAsync&lt;int?&gt;("limits/read") ?? 100;
    /// </code>
    /// </example>
    /// <exception cref="LoomException">UnreadableRecord: the value is not the JSON of this type.</exception>
    public static ValueTask<T?> GetAsync<T>(
        this ILoomKeys store,
        string key,
        CancellationToken cancellationToken = default
    ) => store.GetAsync<T>(key, ReadConsistency.Linearizable, cancellationToken);

    /// <summary>Reads a typed value with its revision, which can serve as an ETag. The read is linearizable.</summary>
    /// <returns>The record, or null if the key does not exist.</returns>
    /// <exception cref="LoomException">UnreadableRecord: the value is not the JSON of this type.</exception>
    public static ValueTask<LoomRecord<string, T>?> GetRecordAsync<T>(
        this ILoomKeys store,
        string key,
        CancellationToken cancellationToken = default
    ) => PlainRecords.GetRecordAsync(Checked(store).Unfenced, key, ValuesOf<T>(store), cancellationToken);

    /// <summary>Reads a typed value, as fresh as <paramref name="consistency"/> asks.</summary>
    /// <returns>The value, or the default of the type if the key does not exist.</returns>
    /// <exception cref="LoomException">UnreadableRecord: the value is not the JSON of this type.</exception>
    public static ValueTask<T?> GetAsync<T>(
        this ILoomKeys store,
        string key,
        ReadConsistency consistency,
        CancellationToken cancellationToken = default
    ) => PlainRecords.GetAsync(Checked(store).Unfenced, key, ValuesOf<T>(store), consistency, cancellationToken);

    /// <summary>Returns whether a key exists. The read is linearizable, and fetches no value.</summary>
    public static ValueTask<bool> ExistsAsync(
        this ILoomKeys store,
        string key,
        CancellationToken cancellationToken = default
    ) => PlainRecords.ExistsAsync(Checked(store), KeyText.Bytes(key), cancellationToken);

    /// <summary>
    /// Reads the typed values of all keys that begin with a prefix, in the order of the keys. The read is linearizable
    /// and sees one revision. It holds about 8 MiB at a time, so the prefix may have any number of keys.
    /// </summary>
    /// <exception cref="LoomException">
    /// UnreadableRecord, if a value is not of this type. Compacted, if the revision is compacted before the last key is
    /// read.
    /// </exception>
    /// <example>
    /// <code>
    /// await foreach (LoomRecord&lt;string, int&gt; limit in store.ListAsync&lt;int&gt;("limits/"))
    /// {
    ///     Console.WriteLine($"{limit.Key}: {limit.Value}");
    /// }
    /// </code>
    /// </example>
    public static IAsyncEnumerable<LoomRecord<string, T>> ListAsync<T>(
        this ILoomKeys store,
        string prefix,
        CancellationToken cancellationToken = default
    ) =>
        PlainRecords.ListAsync(Checked(store).Unfenced, KeyRange.Prefix(prefix), ValuesOf<T>(store), cancellationToken);

    /// <summary>
    /// Streams the typed changes of a range of keys, each once and in order, one transaction at a time. It begins at
    /// <paramref name="from"/>, or by default with the next change.
    /// <see cref="ILoomStore.WatchAsync(WatchQuery, CancellationToken)"/> says how a watch ends.
    /// </summary>
    /// <example>
    /// <code>
    /// await foreach (LoomChangeSet&lt;string, int&gt; transaction in store.WatchAsync&lt;int&gt;(KeyRange.Prefix("limits/")))
    /// {
    ///     foreach (LoomChange&lt;string, int&gt; change in transaction.Changes)
    ///     {
    ///         Console.WriteLine($"{change.Kind} {change.Key}: {change.Value}");
    ///     }
    /// }
    /// </code>
    /// </example>
    /// <exception cref="LoomException">UnreadableRecord: the value is not the JSON of this type.</exception>
    public static IAsyncEnumerable<LoomChangeSet<string, T>> WatchAsync<T>(
        this ILoomStore store,
        KeyRange range,
        Revision from = default,
        CancellationToken cancellationToken = default
    ) => Watch(ValuesOf<T>(store)).Open(Checked(store).Unfenced, range, from, cancellationToken);

    /// <summary>
    /// Streams the typed changes of one key, from a revision on. For a prefix, pass
    /// <see cref="KeyRange.Prefix(string)"/>.
    /// </summary>
    /// <inheritdoc cref="WatchAsync{T}(ILoomStore, KeyRange, Revision, CancellationToken)"/>
    public static IAsyncEnumerable<LoomChangeSet<string, T>> WatchAsync<T>(
        this ILoomStore store,
        string key,
        Revision from = default,
        CancellationToken cancellationToken = default
    ) => store.WatchAsync<T>(KeyRange.Single(key), from, cancellationToken);

    /// <summary>Streams the typed changes of one key, from now on.</summary>
    [OverloadResolutionPriority(-1)]
    public static IAsyncEnumerable<LoomChangeSet<string, T>> WatchAsync<T>(
        this ILoomStore store,
        string key,
        CancellationToken cancellationToken
    ) => store.WatchAsync<T>(key, from: default, cancellationToken);

    /// <summary>Streams the typed changes of a range of keys, from now on.</summary>
    [OverloadResolutionPriority(-1)]
    public static IAsyncEnumerable<LoomChangeSet<string, T>> WatchAsync<T>(
        this ILoomStore store,
        KeyRange range,
        CancellationToken cancellationToken
    ) => store.WatchAsync<T>(range, from: default, cancellationToken);

    private static TypedWatch<string, T> Watch<T>(ILoomSerializer<T> serializer) =>
        new(pair => KeyText.Of(pair.Key), pair => serializer.Read(KeyText.Of(pair.Key), pair.Value));
}
