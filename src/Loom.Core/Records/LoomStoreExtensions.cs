using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Loom.Store.Records;

namespace Loom;

/// <summary>
/// The short calls of a store and of a <see cref="FencedStore"/>: string keys, text, bytes and typed values.
/// Durability, visibility and errors are those of <see cref="ILoomStore"/>.
/// </summary>
/// <remarks>
/// <para>A key is its UTF-8 bytes. Text and bytes are stored as they are. Any other value is its JSON
/// (<see cref="ILoomStore.JsonOptions"/>), so every client can read it. Do not write the keys of a
/// <see cref="LoomMap{TKey, TValue}"/> with these calls.</para>
/// <para>Under a fence, each write throws <see cref="FenceLostException"/> and changes nothing once the lock is lost.</para>
/// </remarks>
public static partial class LoomStoreExtensions
{
    /// <summary>The map of this name: typed records in the order of their keys, with indexes. It calls nothing yet.</summary>
    /// <remarks>Keep the map, because its indexes belong to the object. Its values are JSON.</remarks>
    /// <exception cref="ArgumentException">A part of the name between slashes is empty, r or i.</exception>
    /// <exception cref="NotSupportedException"><typeparamref name="TKey"/> cannot be a key.</exception>
    public static LoomMap<TKey, TValue> Map<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TKey,
        TValue
    >(this ILoomStore store, string name)
        where TKey : notnull => new(store, name);

    /// <summary>Puts a value; returns its revision. The key stays until it is deleted.</summary>
    /// <remarks>It replaces the whole value, also members that your type does not know. An update keeps those.</remarks>
    /// <exception cref="LoomException">RequestTooLarge: more than 1.5 MiB by default.</exception>
    public static ValueTask<Revision> PutAsync<T>(
        this ILoomKeys store,
        string key,
        T value,
        CancellationToken cancellationToken = default
    ) => store.PutAsync<T>(key, value, lease: 0, cancellationToken);

    /// <summary>Puts a value that is deleted when a lease ends (<see cref="ILoomStore.Leases"/>); returns its revision.</summary>
    /// <exception cref="LoomException">LeaseNotFound. RequestTooLarge.</exception>
    public static ValueTask<Revision> PutAsync<T>(
        this ILoomKeys store,
        string key,
        T value,
        long lease,
        CancellationToken cancellationToken = default
    )
    {
        byte[] stored = ValuesOf<T>(store).Write(value);
        byte[] bytes = KeyText.Bytes(key);
        Writer writer = Writer.Of(store);
        WriteOrder order = writer.Order;
        return order.SendAsync(
            writer,
            key,
            () => store.PutAsync(bytes, stored, lease, cancellationToken),
            cancellationToken
        );
    }

    /// <summary>
    /// Puts a value that is deleted after a time; returns its revision. It lives at least so long from the call.
    /// It may live 2 % and 3 s longer, and longer while there is no leader.
    /// </summary>
    /// <remarks>Puts that end at about the same time share a lease. Do not revoke or renew it.</remarks>
    public static ValueTask<Revision> PutAsync<T>(
        this ILoomKeys store,
        string key,
        T value,
        TimeSpan timeToLive,
        CancellationToken cancellationToken = default
    ) => PlainRecords.PutAsync(Writer.Of(store), key, ValuesOf<T>(store).Write(value), timeToLive, cancellationToken);

    /// <summary>Changes a value atomically, and returns the new value. The key keeps its time to live.</summary>
    /// <remarks>
    /// The function gets the value, or the default of the type if the key is missing. It returns the new value, or null
    /// to delete the key. It may run several times, so it must have no other effects. At most one of its results is
    /// written. Its exception ends the call with nothing applied. Updates of one key that wait in this process commit
    /// together, in the order of their calls. They share one revision, and a watch sees only the last value.
    /// The value keeps the members that your type does not know, or the call fails with OutdatedMap.
    /// </remarks>
    /// <exception cref="OutcomeUnknownException">The change is applied once or not at all. Read the key.</exception>
    /// <exception cref="LoomException">
    /// Overloaded: 10,000 callers wait for this key, or this one has waited 30 s. Conflict: other processes came first
    /// for 30 s. UnreadableRecord. Nothing was applied in these cases.
    /// </exception>
    public static ValueTask<T?> UpdateAsync<T>(
        this ILoomKeys store,
        string key,
        Func<T?, T?> update,
        CancellationToken cancellationToken = default
    ) => PlainRecords.UpdateAsync(Writer.Of(store), key, update, ValuesOf<T>(store), cancellationToken);

    /// <summary>
    /// Adds to a number atomically, and returns the sum. A missing key counts as 0. The value is decimal text, which
    /// <c>Get&lt;long&gt;</c> reads. The key keeps its time to live.
    /// </summary>
    /// <remarks>
    /// The store adds when it applies the write, so no other writer can come between. Through a decorator of the store
    /// it is an update, with the turns and errors of <c>UpdateAsync</c>.
    /// </remarks>
    /// <exception cref="OutcomeUnknownException">The amount is added once or not at all.</exception>
    /// <exception cref="LoomException">UnreadableRecord: the value is no number. Nothing was applied.</exception>
    /// <exception cref="OverflowException">The sum is no long. Nothing was applied.</exception>
    public static ValueTask<long> IncrementAsync(
        this ILoomKeys store,
        string key,
        long amount,
        CancellationToken cancellationToken = default
    ) => PlainRecords.AddAsync(Writer.Of(store), key, amount, cancellationToken);

    /// <summary>Deletes a key. Returns whether it was there.</summary>
    /// <remarks>This reads the key, too. A user who may only write passes <c>KeyRange.Single(key)</c>.</remarks>
    public static ValueTask<bool> DeleteAsync(
        this ILoomKeys store,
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
    /// Callers of one process that change the same key take turns. Errors are those of <c>UpdateAsync</c>.
    /// </remarks>
    /// <returns><see cref="TransactionResult.Succeeded"/> is false only if a condition of your own does not hold.</returns>
    /// <exception cref="LoomException">TooManyOperations: the function has read more than 10,000 keys and ranges.</exception>
    public static ValueTask<TransactionResult> CommitAsync(
        this ILoomKeys store,
        Action<LoomTransaction> build,
        CancellationToken cancellationToken = default
    ) => Writer.Of(store).Loop.RunAsync(build, cancellationToken);

    /// <inheritdoc cref="CommitAsync(ILoomKeys, Action{LoomTransaction}, CancellationToken)"/>
    [OverloadResolutionPriority(1)]
    public static ValueTask<TransactionResult> CommitAsync(
        this ILoomKeys store,
        Func<LoomTransaction, Task> build,
        CancellationToken cancellationToken = default
    ) => Writer.Of(store).Loop.RunAsync(build, cancellationToken);

    /// <inheritdoc cref="CommitAsync(ILoomKeys, Action{LoomTransaction}, CancellationToken)"/>
    public static ValueTask<TransactionResult> CommitAsync(
        this ILoomKeys store,
        Func<LoomTransaction, ValueTask> build,
        CancellationToken cancellationToken = default
    ) => Writer.Of(store).Loop.RunAsync(build, cancellationToken);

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

    private static ILoomSerializer<T> ValuesOf<T>(ILoomKeys store) => StoreJson.OfPlainKey<T>(Writer.Of(store).Store);
}
