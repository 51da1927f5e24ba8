using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization.Metadata;
using Loom.Store.Typed;

namespace Loom.Store;

/// <summary>
/// The writes of <see cref="TypedStoreExtensions"/> under a fence. Once the lock is lost, each throws
/// <see cref="FenceLostException"/> and changes nothing. For a map, see <see cref="LoomMap{TKey, TValue}.Under"/>.
/// </summary>
public static class TypedFenceExtensions
{
    /// <inheritdoc cref="TypedStoreExtensions.PutAsync{T}(ILoomStore, string, T, CancellationToken)"/>
    [RequiresUnreferencedCode(LoomSerializer.Reflects), RequiresDynamicCode(LoomSerializer.Reflects)]
    public static ValueTask<Revision> PutAsync<T>(
        this FencedStore store,
        string key,
        T value,
        CancellationToken cancellationToken = default
    ) => PlainRecords.PutAsync(Writer.Of(store), key, LoomSerializer.Json<T>().Write(value), cancellationToken);

    /// <inheritdoc cref="TypedStoreExtensions.PutAsync{T}(ILoomStore, string, T, CancellationToken)"/>
    public static ValueTask<Revision> PutAsync<T>(
        this FencedStore store,
        string key,
        T value,
        JsonTypeInfo<T> type,
        CancellationToken cancellationToken = default
    ) => PlainRecords.PutAsync(Writer.Of(store), key, LoomSerializer.Json(type).Write(value), cancellationToken);

    /// <inheritdoc cref="TypedStoreExtensions.PutAsync{T}(ILoomStore, string, T, TimeSpan, CancellationToken)"/>
    [RequiresUnreferencedCode(LoomSerializer.Reflects), RequiresDynamicCode(LoomSerializer.Reflects)]
    public static ValueTask<Revision> PutAsync<T>(
        this FencedStore store,
        string key,
        T value,
        TimeSpan timeToLive,
        CancellationToken cancellationToken = default
    ) =>
        PlainRecords.PutAsync(
            Writer.Of(store),
            key,
            LoomSerializer.Json<T>().Write(value),
            timeToLive,
            cancellationToken
        );

    /// <inheritdoc cref="TypedStoreExtensions.PutAsync{T}(ILoomStore, string, T, TimeSpan, CancellationToken)"/>
    public static ValueTask<Revision> PutAsync<T>(
        this FencedStore store,
        string key,
        T value,
        TimeSpan timeToLive,
        JsonTypeInfo<T> type,
        CancellationToken cancellationToken = default
    ) =>
        PlainRecords.PutAsync(
            Writer.Of(store),
            key,
            LoomSerializer.Json(type).Write(value),
            timeToLive,
            cancellationToken
        );

    /// <inheritdoc cref="TypedStoreExtensions.UpdateAsync{T}(ILoomStore, string, Func{T, T}, CancellationToken)"/>
    [RequiresUnreferencedCode(LoomSerializer.Reflects), RequiresDynamicCode(LoomSerializer.Reflects)]
    public static ValueTask<T?> UpdateAsync<T>(
        this FencedStore store,
        string key,
        Func<T?, T?> update,
        CancellationToken cancellationToken = default
    ) => PlainRecords.UpdateAsync(Writer.Of(store), key, update, LoomSerializer.Json<T>(), cancellationToken);

    /// <inheritdoc cref="TypedStoreExtensions.UpdateAsync{T}(ILoomStore, string, Func{T, T}, CancellationToken)"/>
    public static ValueTask<T?> UpdateAsync<T>(
        this FencedStore store,
        string key,
        Func<T?, T?> update,
        JsonTypeInfo<T> type,
        CancellationToken cancellationToken = default
    ) => PlainRecords.UpdateAsync(Writer.Of(store), key, update, LoomSerializer.Json(type), cancellationToken);

    /// <inheritdoc cref="TypedStoreExtensions.AddAsync"/>
    public static ValueTask<long> AddAsync(
        this FencedStore store,
        string key,
        long amount,
        CancellationToken cancellationToken = default
    ) => PlainRecords.AddAsync(Writer.Of(store), key, amount, cancellationToken);

    /// <inheritdoc cref="TypedStoreExtensions.DeleteAsync"/>
    public static ValueTask<bool> DeleteAsync(
        this FencedStore store,
        string key,
        CancellationToken cancellationToken = default
    ) => PlainRecords.DeleteAsync(Writer.Of(store), key, cancellationToken);

    /// <inheritdoc cref="TypedStoreExtensions.CommitAsync(ILoomStore, Action{TransactionBuilder}, CancellationToken)"/>
    public static ValueTask<TransactionResult> CommitAsync(
        this FencedStore store,
        Action<TransactionBuilder> build,
        CancellationToken cancellationToken = default
    ) => CommitLoop.RunAsync(Writer.Of(store), build, cancellationToken);

    /// <inheritdoc cref="TypedStoreExtensions.CommitAsync(ILoomStore, Action{TransactionBuilder}, CancellationToken)"/>
    [OverloadResolutionPriority(1)]
    public static ValueTask<TransactionResult> CommitAsync(
        this FencedStore store,
        Func<TransactionBuilder, Task> build,
        CancellationToken cancellationToken = default
    ) => CommitLoop.RunAsync(Writer.Of(store), build, cancellationToken);

    /// <inheritdoc cref="TypedStoreExtensions.CommitAsync(ILoomStore, Action{TransactionBuilder}, CancellationToken)"/>
    public static ValueTask<TransactionResult> CommitAsync(
        this FencedStore store,
        Func<TransactionBuilder, ValueTask> build,
        CancellationToken cancellationToken = default
    ) => CommitLoop.RunAsync(Writer.Of(store), build, cancellationToken);
}
