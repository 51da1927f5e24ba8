using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization.Metadata;
using Loom.Store.Typed;

namespace Loom.Store;

// The same calls under a fence.
public static partial class LoomStoreExtensions
{
    /// <summary>Reads a value, linearizable. The fence guards writes only, so a former holder still reads.</summary>
    [RequiresUnreferencedCode(LoomSerializer.Reflects), RequiresDynamicCode(LoomSerializer.Reflects)]
    public static ValueTask<T?> GetAsync<T>(
        this FencedStore store,
        string key,
        CancellationToken cancellationToken = default
    ) => Writer.Of(store).Store.GetAsync<T>(key, cancellationToken);

    /// <inheritdoc cref="GetAsync{T}(FencedStore, string, CancellationToken)"/>
    public static ValueTask<T?> GetAsync<T>(
        this FencedStore store,
        string key,
        JsonTypeInfo<T> type,
        CancellationToken cancellationToken = default
    ) => Writer.Of(store).Store.GetAsync(key, type, cancellationToken);

    /// <inheritdoc cref="GetAsync{T}(FencedStore, string, CancellationToken)"/>
    public static ValueTask<KeyValue?> GetAsync(
        this FencedStore store,
        string key,
        CancellationToken cancellationToken = default
    ) => Writer.Of(store).Store.GetAsync(key, cancellationToken);

    /// <inheritdoc cref="PutAsync{T}(ILoomStore, string, T, CancellationToken)"/>
    [RequiresUnreferencedCode(LoomSerializer.Reflects), RequiresDynamicCode(LoomSerializer.Reflects)]
    public static ValueTask<Revision> PutAsync<T>(
        this FencedStore store,
        string key,
        T value,
        CancellationToken cancellationToken = default
    ) => PlainRecords.PutAsync(Writer.Of(store), key, PlainValues.Of<T>().Write(value), lease: 0, cancellationToken);

    /// <inheritdoc cref="PutAsync{T}(ILoomStore, string, T, CancellationToken)"/>
    public static ValueTask<Revision> PutAsync<T>(
        this FencedStore store,
        string key,
        T value,
        JsonTypeInfo<T> type,
        CancellationToken cancellationToken = default
    ) => PlainRecords.PutAsync(Writer.Of(store), key, PlainValues.Of(type).Write(value), lease: 0, cancellationToken);

    /// <inheritdoc cref="PutAsync{T}(ILoomStore, string, T, long, CancellationToken)"/>
    [RequiresUnreferencedCode(LoomSerializer.Reflects), RequiresDynamicCode(LoomSerializer.Reflects)]
    public static ValueTask<Revision> PutAsync<T>(
        this FencedStore store,
        string key,
        T value,
        long lease,
        CancellationToken cancellationToken = default
    ) => PlainRecords.PutAsync(Writer.Of(store), key, PlainValues.Of<T>().Write(value), lease, cancellationToken);

    /// <inheritdoc cref="PutAsync{T}(ILoomStore, string, T, long, CancellationToken)"/>
    public static ValueTask<Revision> PutAsync<T>(
        this FencedStore store,
        string key,
        T value,
        long lease,
        JsonTypeInfo<T> type,
        CancellationToken cancellationToken = default
    ) => PlainRecords.PutAsync(Writer.Of(store), key, PlainValues.Of(type).Write(value), lease, cancellationToken);

    /// <inheritdoc cref="PutAsync{T}(ILoomStore, string, T, TimeSpan, CancellationToken)"/>
    [RequiresUnreferencedCode(LoomSerializer.Reflects), RequiresDynamicCode(LoomSerializer.Reflects)]
    public static ValueTask<Revision> PutAsync<T>(
        this FencedStore store,
        string key,
        T value,
        TimeSpan timeToLive,
        CancellationToken cancellationToken = default
    ) => PlainRecords.PutAsync(Writer.Of(store), key, PlainValues.Of<T>().Write(value), timeToLive, cancellationToken);

    /// <inheritdoc cref="PutAsync{T}(ILoomStore, string, T, TimeSpan, CancellationToken)"/>
    public static ValueTask<Revision> PutAsync<T>(
        this FencedStore store,
        string key,
        T value,
        TimeSpan timeToLive,
        JsonTypeInfo<T> type,
        CancellationToken cancellationToken = default
    ) => PlainRecords.PutAsync(Writer.Of(store), key, PlainValues.Of(type).Write(value), timeToLive, cancellationToken);

    /// <inheritdoc cref="UpdateAsync{T}(ILoomStore, string, Func{T, T}, CancellationToken)"/>
    [RequiresUnreferencedCode(LoomSerializer.Reflects), RequiresDynamicCode(LoomSerializer.Reflects)]
    public static ValueTask<T?> UpdateAsync<T>(
        this FencedStore store,
        string key,
        Func<T?, T?> update,
        CancellationToken cancellationToken = default
    ) => PlainRecords.UpdateAsync(Writer.Of(store), key, update, PlainValues.Of<T>(), cancellationToken);

    /// <inheritdoc cref="UpdateAsync{T}(ILoomStore, string, Func{T, T}, CancellationToken)"/>
    public static ValueTask<T?> UpdateAsync<T>(
        this FencedStore store,
        string key,
        Func<T?, T?> update,
        JsonTypeInfo<T> type,
        CancellationToken cancellationToken = default
    ) => PlainRecords.UpdateAsync(Writer.Of(store), key, update, PlainValues.Of(type), cancellationToken);

    /// <inheritdoc cref="AddAsync(ILoomStore, string, long, CancellationToken)"/>
    public static ValueTask<long> AddAsync(
        this FencedStore store,
        string key,
        long amount,
        CancellationToken cancellationToken = default
    ) => PlainRecords.AddAsync(Writer.Of(store), key, amount, cancellationToken);

    /// <inheritdoc cref="DeleteAsync(ILoomStore, string, CancellationToken)"/>
    public static ValueTask<bool> DeleteAsync(
        this FencedStore store,
        string key,
        CancellationToken cancellationToken = default
    ) => PlainRecords.DeleteAsync(Writer.Of(store), key, cancellationToken);

    /// <inheritdoc cref="CommitAsync(ILoomStore, Action{TransactionBuilder}, CancellationToken)"/>
    public static ValueTask<TransactionResult> CommitAsync(
        this FencedStore store,
        Action<TransactionBuilder> build,
        CancellationToken cancellationToken = default
    ) => CommitLoop.RunAsync(Writer.Of(store), build, cancellationToken);

    /// <inheritdoc cref="CommitAsync(ILoomStore, Action{TransactionBuilder}, CancellationToken)"/>
    [OverloadResolutionPriority(1)]
    public static ValueTask<TransactionResult> CommitAsync(
        this FencedStore store,
        Func<TransactionBuilder, Task> build,
        CancellationToken cancellationToken = default
    ) => CommitLoop.RunAsync(Writer.Of(store), build, cancellationToken);

    /// <inheritdoc cref="CommitAsync(ILoomStore, Action{TransactionBuilder}, CancellationToken)"/>
    public static ValueTask<TransactionResult> CommitAsync(
        this FencedStore store,
        Func<TransactionBuilder, ValueTask> build,
        CancellationToken cancellationToken = default
    ) => CommitLoop.RunAsync(Writer.Of(store), build, cancellationToken);
}
