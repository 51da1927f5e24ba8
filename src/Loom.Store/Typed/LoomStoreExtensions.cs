using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization.Metadata;
using Loom.Store.Typed;

namespace Loom.Store;

/// <summary>
/// The short calls of a store, a <see cref="FencedStore"/> and a transaction: string keys, text, bytes and typed values.
/// Durability, visibility and errors are those of <see cref="ILoomStore"/>.
/// </summary>
/// <remarks>
/// <para>A key is its UTF-8 bytes. Text and bytes are stored as they are. Any other value is its JSON
/// (<see cref="LoomSerializer.Json{T}()"/>), so every client can read it. Trimmed and native programs use the overloads
/// with a <see cref="JsonTypeInfo{T}"/>. Do not write the keys of a <see cref="LoomMap{TKey, TValue}"/> with these calls.</para>
/// <para>A stored value that is exactly one JSON string reads as text without its quotes, also if another client wrote
/// it. Read such a value as <c>byte[]</c>. Bytes that are a Base64 string in quotes are decoded by a call with a nullable
/// type or a <see cref="JsonTypeInfo{T}"/>. Such a call refuses to write them, with <see cref="NotSupportedException"/>.</para>
/// <para>Under a fence, each write throws <see cref="FenceLostException"/> and changes nothing once the lock is lost.</para>
/// <para>In a transaction, each write counts as one operation, and values are not split into chunks. Reads need
/// <c>CommitAsync</c>, <c>CompleteAsync</c> or <c>HeartbeatAsync</c>, and throw <see cref="InvalidOperationException"/>
/// elsewhere. So do an update, and a put or delete on a map with indexes: they read the old value. The store and the
/// fence of the transaction count, not those of the map.</para>
/// </remarks>
public static partial class LoomStoreExtensions
{
    /// <summary>Puts a value; returns its revision. The key stays until it is deleted.</summary>
    /// <exception cref="LoomException">
    /// RequestTooLarge: a <see cref="LoomMap{TKey, TValue}"/> takes larger values, in chunks.
    /// </exception>
    [RequiresUnreferencedCode(LoomSerializer.Reflects), RequiresDynamicCode(LoomSerializer.Reflects)]
    public static ValueTask<Revision> PutAsync<T>(
        this ILoomStore store,
        string key,
        T value,
        CancellationToken cancellationToken = default
    ) => PlainRecords.PutAsync(Writer.Of(store), key, PlainValues.Of<T>().Write(value), lease: 0, cancellationToken);

    /// <inheritdoc cref="PutAsync{T}(ILoomStore, string, T, CancellationToken)"/>
    public static ValueTask<Revision> PutAsync<T>(
        this ILoomStore store,
        string key,
        T value,
        JsonTypeInfo<T> type,
        CancellationToken cancellationToken = default
    ) => PlainRecords.PutAsync(Writer.Of(store), key, PlainValues.Of(type).Write(value), lease: 0, cancellationToken);

    /// <summary>Puts a value that is deleted when a lease ends (<see cref="ILoomStore.Leases"/>); returns its revision.</summary>
    /// <exception cref="LoomException">LeaseNotFound. RequestTooLarge.</exception>
    [RequiresUnreferencedCode(LoomSerializer.Reflects), RequiresDynamicCode(LoomSerializer.Reflects)]
    public static ValueTask<Revision> PutAsync<T>(
        this ILoomStore store,
        string key,
        T value,
        long lease,
        CancellationToken cancellationToken = default
    ) => PlainRecords.PutAsync(Writer.Of(store), key, PlainValues.Of<T>().Write(value), lease, cancellationToken);

    /// <inheritdoc cref="PutAsync{T}(ILoomStore, string, T, long, CancellationToken)"/>
    public static ValueTask<Revision> PutAsync<T>(
        this ILoomStore store,
        string key,
        T value,
        long lease,
        JsonTypeInfo<T> type,
        CancellationToken cancellationToken = default
    ) => PlainRecords.PutAsync(Writer.Of(store), key, PlainValues.Of(type).Write(value), lease, cancellationToken);

    /// <summary>
    /// Puts a value that is deleted after a time; returns its revision. It lives at least so long from the call.
    /// It may live 2 % and 3 s longer, and longer while there is no leader.
    /// </summary>
    /// <remarks>Puts that end at about the same time share a lease. Do not revoke or renew it.</remarks>
    [RequiresUnreferencedCode(LoomSerializer.Reflects), RequiresDynamicCode(LoomSerializer.Reflects)]
    public static ValueTask<Revision> PutAsync<T>(
        this ILoomStore store,
        string key,
        T value,
        TimeSpan timeToLive,
        CancellationToken cancellationToken = default
    ) => PlainRecords.PutAsync(Writer.Of(store), key, PlainValues.Of<T>().Write(value), timeToLive, cancellationToken);

    /// <inheritdoc cref="PutAsync{T}(ILoomStore, string, T, TimeSpan, CancellationToken)"/>
    public static ValueTask<Revision> PutAsync<T>(
        this ILoomStore store,
        string key,
        T value,
        TimeSpan timeToLive,
        JsonTypeInfo<T> type,
        CancellationToken cancellationToken = default
    ) => PlainRecords.PutAsync(Writer.Of(store), key, PlainValues.Of(type).Write(value), timeToLive, cancellationToken);

    /// <summary>Changes a value atomically, and returns the new value. The key keeps its time to live.</summary>
    /// <remarks>
    /// The function gets the value, or the default of the type if the key is missing. It returns the new value, or null
    /// to delete the key. It may run several times, so it must have no other effects. At most one of its results is
    /// written. Its exception ends the call with nothing applied. Callers of one process take turns.
    /// </remarks>
    /// <exception cref="OutcomeUnknownException">The change is applied once or not at all. Read the key.</exception>
    /// <exception cref="LoomException">
    /// Overloaded: 10,000 callers wait for this key, or this one has waited 30 s. Conflict: other processes came first
    /// for 30 s. UnreadableRecord. Nothing was applied in these cases.
    /// </exception>
    [RequiresUnreferencedCode(LoomSerializer.Reflects), RequiresDynamicCode(LoomSerializer.Reflects)]
    public static ValueTask<T?> UpdateAsync<T>(
        this ILoomStore store,
        string key,
        Func<T?, T?> update,
        CancellationToken cancellationToken = default
    ) => PlainRecords.UpdateAsync(Writer.Of(store), key, update, PlainValues.Of<T>(), cancellationToken);

    /// <inheritdoc cref="UpdateAsync{T}(ILoomStore, string, Func{T, T}, CancellationToken)"/>
    public static ValueTask<T?> UpdateAsync<T>(
        this ILoomStore store,
        string key,
        Func<T?, T?> update,
        JsonTypeInfo<T> type,
        CancellationToken cancellationToken = default
    ) => PlainRecords.UpdateAsync(Writer.Of(store), key, update, PlainValues.Of(type), cancellationToken);

    /// <summary>
    /// Adds to a number atomically, and returns the sum. A missing key counts as 0. The value is decimal text, which
    /// <c>Get&lt;long&gt;</c> reads. Turns and errors are those of <c>UpdateAsync</c>.
    /// </summary>
    /// <exception cref="OverflowException">The sum is no long. Nothing was applied.</exception>
    public static ValueTask<long> AddAsync(
        this ILoomStore store,
        string key,
        long amount,
        CancellationToken cancellationToken = default
    ) => PlainRecords.AddAsync(Writer.Of(store), key, amount, cancellationToken);

    /// <summary>Deletes a key. Returns whether it was there.</summary>
    /// <remarks>This reads the key, too. A user who may only write passes <c>KeyRange.Single(key)</c>.</remarks>
    public static ValueTask<bool> DeleteAsync(
        this ILoomStore store,
        string key,
        CancellationToken cancellationToken = default
    ) => PlainRecords.DeleteAsync(Writer.Of(store), key, cancellationToken);

    /// <summary>
    /// Runs a function as one strictly serializable transaction. Its reads see one revision and its own writes. Its
    /// writes are applied only if nothing that it has read has changed. Otherwise the function runs again.
    /// </summary>
    /// <remarks>
    /// The function may be async. It may run several times, so it must have no other effects. At most one run is applied.
    /// A plain read of this store inside it is part of the transaction, and a plain write throws.
    /// Turns and errors are those of <c>UpdateAsync</c>.
    /// </remarks>
    /// <returns><see cref="TransactionResult.Succeeded"/> is false only if a condition of your own does not hold.</returns>
    /// <exception cref="LoomException">TooManyOperations: the function has read more than 10,000 keys and ranges.</exception>
    public static ValueTask<TransactionResult> CommitAsync(
        this ILoomStore store,
        Action<TransactionBuilder> build,
        CancellationToken cancellationToken = default
    ) => CommitLoop.RunAsync(Writer.Of(store), build, cancellationToken);

    /// <inheritdoc cref="CommitAsync(ILoomStore, Action{TransactionBuilder}, CancellationToken)"/>
    [OverloadResolutionPriority(1)]
    public static ValueTask<TransactionResult> CommitAsync(
        this ILoomStore store,
        Func<TransactionBuilder, Task> build,
        CancellationToken cancellationToken = default
    ) => CommitLoop.RunAsync(Writer.Of(store), build, cancellationToken);

    /// <inheritdoc cref="CommitAsync(ILoomStore, Action{TransactionBuilder}, CancellationToken)"/>
    public static ValueTask<TransactionResult> CommitAsync(
        this ILoomStore store,
        Func<TransactionBuilder, ValueTask> build,
        CancellationToken cancellationToken = default
    ) => CommitLoop.RunAsync(Writer.Of(store), build, cancellationToken);

    /// <summary>An id that no other call for this key gets, in any process. The first is 1.</summary>
    /// <remarks>
    /// One write reserves 100 ids for this process and user, so most calls need no network. Ids have gaps, and their order
    /// between processes says nothing. The key holds the largest reserved id: never delete or lower it. After any error
    /// it is safe to call again.
    /// </remarks>
    public static ValueTask<long> NextIdAsync(
        this ILoomStore store,
        string key,
        CancellationToken cancellationToken = default
    ) => store.NextIdAsync(key, IdBlocks.DefaultSize, cancellationToken);

    /// <summary>An id that no other call for this key gets, from blocks of the given size (at least 1).</summary>
    /// <remarks>With a size of 1, each call is a write, and ids rise in the order of the calls in all processes.</remarks>
    public static ValueTask<long> NextIdAsync(
        this ILoomStore store,
        string key,
        int blockSize,
        CancellationToken cancellationToken = default
    ) => IdBlocks.NextAsync(Writer.Of(store).Store, key, blockSize, cancellationToken);
}
