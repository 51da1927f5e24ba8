using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization.Metadata;
using Loom.Store.Typed;

namespace Loom.Store;

// Reads and watches.
public static partial class LoomStoreExtensions
{
    /// <summary>
    /// Reads this replica, now. Returns the default of the type if the key is missing: ask for <c>int?</c> to tell that
    /// from 0.
    /// </summary>
    /// <exception cref="LoomException">UnreadableRecord: the value is not the JSON of this type.</exception>
    [RequiresUnreferencedCode(LoomSerializer.Reflects), RequiresDynamicCode(LoomSerializer.Reflects)]
    public static T? Get<T>(this ILoomReplica store, string key) =>
        PlainRecords.Get(store, key, PlainValues.Of<T>(), out _);

    /// <inheritdoc cref="Get{T}(ILoomReplica, string)"/>
    public static T? Get<T>(this ILoomReplica store, string key, JsonTypeInfo<T> type) =>
        PlainRecords.Get(store, key, PlainValues.Of(type), out _);

    /// <summary>Reads this replica, now, with the revision of the value. Returns null if the key is missing.</summary>
    /// <exception cref="LoomException">UnreadableRecord: the value is not the JSON of this type.</exception>
    [RequiresUnreferencedCode(LoomSerializer.Reflects), RequiresDynamicCode(LoomSerializer.Reflects)]
    public static LoomRecord<string, T>? GetRecord<T>(this ILoomReplica store, string key) =>
        PlainRecords.GetRecord(store, key, PlainValues.Of<T>());

    /// <inheritdoc cref="GetRecord{T}(ILoomReplica, string)"/>
    public static LoomRecord<string, T>? GetRecord<T>(this ILoomReplica store, string key, JsonTypeInfo<T> type) =>
        PlainRecords.GetRecord(store, key, PlainValues.Of(type));

    /// <summary>Reads a value, linearizable. Returns the default of the type if the key is missing.</summary>
    /// <exception cref="LoomException">UnreadableRecord: the value is not the JSON of this type.</exception>
    [RequiresUnreferencedCode(LoomSerializer.Reflects), RequiresDynamicCode(LoomSerializer.Reflects)]
    public static ValueTask<T?> GetAsync<T>(
        this ILoomStore store,
        string key,
        CancellationToken cancellationToken = default
    ) => store.GetAsync<T>(key, ReadConsistency.Linearizable, cancellationToken);

    /// <inheritdoc cref="GetAsync{T}(ILoomStore, string, CancellationToken)"/>
    public static ValueTask<T?> GetAsync<T>(
        this ILoomStore store,
        string key,
        JsonTypeInfo<T> type,
        CancellationToken cancellationToken = default
    ) => store.GetAsync(key, ReadConsistency.Linearizable, type, cancellationToken);

    /// <summary>Reads a value with its revision, linearizable. Returns null if the key is missing.</summary>
    /// <exception cref="LoomException">UnreadableRecord: the value is not the JSON of this type.</exception>
    [RequiresUnreferencedCode(LoomSerializer.Reflects), RequiresDynamicCode(LoomSerializer.Reflects)]
    public static ValueTask<LoomRecord<string, T>?> GetRecordAsync<T>(
        this ILoomStore store,
        string key,
        CancellationToken cancellationToken = default
    ) => PlainRecords.GetRecordAsync(store, key, PlainValues.Of<T>(), cancellationToken);

    /// <inheritdoc cref="GetRecordAsync{T}(ILoomStore, string, CancellationToken)"/>
    public static ValueTask<LoomRecord<string, T>?> GetRecordAsync<T>(
        this ILoomStore store,
        string key,
        JsonTypeInfo<T> type,
        CancellationToken cancellationToken = default
    ) => PlainRecords.GetRecordAsync(store, key, PlainValues.Of(type), cancellationToken);

    /// <summary>Reads with the given consistency. Returns the default of the type if the key is missing.</summary>
    /// <exception cref="LoomException">UnreadableRecord: the value is not the JSON of this type.</exception>
    [RequiresUnreferencedCode(LoomSerializer.Reflects), RequiresDynamicCode(LoomSerializer.Reflects)]
    public static ValueTask<T?> GetAsync<T>(
        this ILoomStore store,
        string key,
        ReadConsistency consistency,
        CancellationToken cancellationToken = default
    ) => PlainRecords.GetAsync(store, key, PlainValues.Of<T>(), consistency, cancellationToken);

    /// <inheritdoc cref="GetAsync{T}(ILoomStore, string, ReadConsistency, CancellationToken)"/>
    public static ValueTask<T?> GetAsync<T>(
        this ILoomStore store,
        string key,
        ReadConsistency consistency,
        JsonTypeInfo<T> type,
        CancellationToken cancellationToken = default
    ) => PlainRecords.GetAsync(store, key, PlainValues.Of(type), consistency, cancellationToken);

    /// <summary>
    /// Every change of the keys of a range, from a revision on (0: after this call). The promises and errors are those
    /// of <see cref="ILoomStore.WatchAsync(WatchQuery, CancellationToken)"/>.
    /// </summary>
    /// <exception cref="LoomException">UnreadableRecord: the value is not the JSON of this type.</exception>
    [RequiresUnreferencedCode(LoomSerializer.Reflects), RequiresDynamicCode(LoomSerializer.Reflects)]
    public static IAsyncEnumerable<LoomChange<string, T>> WatchAsync<T>(
        this ILoomStore store,
        KeyRange range,
        Revision from = default,
        CancellationToken cancellationToken = default
    ) => Watch(PlainValues.Of<T>()).Open(Writer.Of(store).Store, range, from, cancellationToken);

    /// <inheritdoc cref="WatchAsync{T}(ILoomStore, KeyRange, Revision, CancellationToken)"/>
    public static IAsyncEnumerable<LoomChange<string, T>> WatchAsync<T>(
        this ILoomStore store,
        KeyRange range,
        JsonTypeInfo<T> type,
        Revision from = default,
        CancellationToken cancellationToken = default
    ) => Watch(PlainValues.Of(type)).Open(Writer.Of(store).Store, range, from, cancellationToken);

    /// <summary>Every change of one key, from a revision on. For a prefix, pass <see cref="KeyRange.Prefix(string)"/>.</summary>
    /// <inheritdoc cref="WatchAsync{T}(ILoomStore, KeyRange, Revision, CancellationToken)"/>
    [RequiresUnreferencedCode(LoomSerializer.Reflects), RequiresDynamicCode(LoomSerializer.Reflects)]
    public static IAsyncEnumerable<LoomChange<string, T>> WatchAsync<T>(
        this ILoomStore store,
        string key,
        Revision from = default,
        CancellationToken cancellationToken = default
    ) => store.WatchAsync<T>(KeyRange.Single(key), from, cancellationToken);

    /// <inheritdoc cref="WatchAsync{T}(ILoomStore, string, Revision, CancellationToken)"/>
    public static IAsyncEnumerable<LoomChange<string, T>> WatchAsync<T>(
        this ILoomStore store,
        string key,
        JsonTypeInfo<T> type,
        Revision from = default,
        CancellationToken cancellationToken = default
    ) => store.WatchAsync(KeyRange.Single(key), type, from, cancellationToken);

    /// <summary>Every change of one key, from this call on.</summary>
    [OverloadResolutionPriority(-1)]
    [RequiresUnreferencedCode(LoomSerializer.Reflects), RequiresDynamicCode(LoomSerializer.Reflects)]
    public static IAsyncEnumerable<LoomChange<string, T>> WatchAsync<T>(
        this ILoomStore store,
        string key,
        CancellationToken cancellationToken
    ) => store.WatchAsync<T>(key, from: default, cancellationToken);

    /// <summary>Every change of the keys of a range, from this call on.</summary>
    [OverloadResolutionPriority(-1)]
    [RequiresUnreferencedCode(LoomSerializer.Reflects), RequiresDynamicCode(LoomSerializer.Reflects)]
    public static IAsyncEnumerable<LoomChange<string, T>> WatchAsync<T>(
        this ILoomStore store,
        KeyRange range,
        CancellationToken cancellationToken
    ) => store.WatchAsync<T>(range, from: default, cancellationToken);

    private static TypedWatch<string, T> Watch<T>(ILoomSerializer<T> serializer) =>
        new(pair => KeyText.Of(pair.Key), (pair, _) => serializer.Read(KeyText.Of(pair.Key), pair.Value));
}
