using System.Runtime.CompilerServices;
using Loom.Store.Records;

namespace Loom;

// Reads and watches.
public static partial class LoomStoreExtensions
{
    /// <summary>
    /// Reads this replica, now. Returns the default of the type if the key is missing: ask for <c>int?</c> to tell that
    /// from 0.
    /// </summary>
    /// <exception cref="LoomException">UnreadableRecord: the value is not the JSON of this type.</exception>
    public static T? Get<T>(this ILoomLocalStore store, string key) =>
        PlainRecords.Get(store, key, ValuesOf<T>(store), out _);

    /// <summary>Reads this replica, now, with the revision of the value. Returns null if the key is missing.</summary>
    /// <exception cref="LoomException">UnreadableRecord: the value is not the JSON of this type.</exception>
    public static LoomRecord<string, T>? GetRecord<T>(this ILoomLocalStore store, string key)
    {
        T? value = PlainRecords.Get(store, key, ValuesOf<T>(store), out Revision revision);
        return revision == default ? null : new LoomRecord<string, T>(key, value!, revision);
    }

    /// <summary>Reads a value, linearizable. Returns the default of the type if the key is missing.</summary>
    /// <exception cref="LoomException">UnreadableRecord: the value is not the JSON of this type.</exception>
    public static ValueTask<T?> GetAsync<T>(
        this ILoomKeys store,
        string key,
        CancellationToken cancellationToken = default
    ) => store.GetAsync<T>(key, ReadConsistency.Linearizable, cancellationToken);

    /// <summary>Reads a value with its revision, linearizable. Returns null if the key is missing.</summary>
    /// <exception cref="LoomException">UnreadableRecord: the value is not the JSON of this type.</exception>
    public static ValueTask<LoomRecord<string, T>?> GetRecordAsync<T>(
        this ILoomKeys store,
        string key,
        CancellationToken cancellationToken = default
    ) => PlainRecords.GetRecordAsync(Writer.Of(store).Store, key, ValuesOf<T>(store), cancellationToken);

    /// <summary>Reads with the given consistency. Returns the default of the type if the key is missing.</summary>
    /// <exception cref="LoomException">UnreadableRecord: the value is not the JSON of this type.</exception>
    public static ValueTask<T?> GetAsync<T>(
        this ILoomKeys store,
        string key,
        ReadConsistency consistency,
        CancellationToken cancellationToken = default
    ) => PlainRecords.GetAsync(Writer.Of(store).Store, key, ValuesOf<T>(store), consistency, cancellationToken);

    /// <summary>
    /// Every change of the keys of a range, from a revision on (0: after this call). The promises and errors are those
    /// of <see cref="ILoomStore.WatchAsync(WatchQuery, CancellationToken)"/>.
    /// </summary>
    /// <exception cref="LoomException">UnreadableRecord: the value is not the JSON of this type.</exception>
    public static IAsyncEnumerable<LoomChange<string, T>> WatchAsync<T>(
        this ILoomStore store,
        KeyRange range,
        Revision from = default,
        CancellationToken cancellationToken = default
    ) => Watch(ValuesOf<T>(store)).Open(Writer.Of(store).Store, range, from, cancellationToken);

    /// <summary>Every change of one key, from a revision on. For a prefix, pass <see cref="KeyRange.Prefix(string)"/>.</summary>
    /// <inheritdoc cref="WatchAsync{T}(ILoomStore, KeyRange, Revision, CancellationToken)"/>
    public static IAsyncEnumerable<LoomChange<string, T>> WatchAsync<T>(
        this ILoomStore store,
        string key,
        Revision from = default,
        CancellationToken cancellationToken = default
    ) => store.WatchAsync<T>(KeyRange.Single(key), from, cancellationToken);

    /// <summary>Every change of one key, from this call on.</summary>
    [OverloadResolutionPriority(-1)]
    public static IAsyncEnumerable<LoomChange<string, T>> WatchAsync<T>(
        this ILoomStore store,
        string key,
        CancellationToken cancellationToken
    ) => store.WatchAsync<T>(key, from: default, cancellationToken);

    /// <summary>Every change of the keys of a range, from this call on.</summary>
    [OverloadResolutionPriority(-1)]
    public static IAsyncEnumerable<LoomChange<string, T>> WatchAsync<T>(
        this ILoomStore store,
        KeyRange range,
        CancellationToken cancellationToken
    ) => store.WatchAsync<T>(range, from: default, cancellationToken);

    private static TypedWatch<string, T> Watch<T>(ILoomSerializer<T> serializer) =>
        new(pair => KeyText.Of(pair.Key), pair => serializer.Read(KeyText.Of(pair.Key), pair.Value));
}
