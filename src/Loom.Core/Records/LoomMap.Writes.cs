namespace Loom;

// Writes of one record. Those inside a larger transaction are in LoomTransaction.
public partial class LoomMap<TKey, TValue>
{
    /// <summary>Inserts or replaces a record, together with its index entries. It stays until it is deleted.</summary>
    /// <remarks>
    /// A put replaces all properties of your type, and the time to live. It keeps the JSON properties that your type does not
    /// know, as an SQL <c>UPDATE</c> leaves the other columns. Where it cannot, it fails with OutdatedMap.
    /// </remarks>
    /// <returns>The revision of the write.</returns>
    /// <exception cref="UniqueViolationException">Another record has one of its unique values. Nothing was
    /// applied.</exception>
    /// <exception cref="LoomException">
    /// Conflict, if the value was read from this key, and the record has changed or been deleted since: use
    /// <see cref="UpdateAsync"/> instead. OutdatedMap, if this object lacks a stored index. IndexNotBuilt, if it has one that still needs its build.
    /// RequestTooLarge, above 1.5 MiB by default. Conflict or Overloaded, if other writers of this key have used up
    /// <see cref="LoomMapOptions.ContentionTimeout"/>. Nothing was applied in these cases.
    /// </exception>
    public Task<Revision> PutAsync(TKey key, TValue value, CancellationToken cancellationToken = default) =>
        writes.PutAsync(Layout.IdOf(key), value, LeaseId.None, cancellationToken);

    /// <summary>Inserts or replaces a record that is deleted, with its index entries, when a lease ends.</summary>
    /// <inheritdoc cref="PutAsync(TKey, TValue, CancellationToken)"/>
    public Task<Revision> PutAsync(
        TKey key,
        TValue value,
        LeaseId lease,
        CancellationToken cancellationToken = default
    ) => writes.PutAsync(Layout.IdOf(key), value, lease, cancellationToken);

    /// <summary>
    /// Inserts or replaces a record that expires, with its index entries, after its time to live (TTL).
    /// </summary>
    /// <returns>The revision of the write.</returns>
    /// <inheritdoc cref="LoomStoreExtensions.PutAsync{T}(ILoomKeys, string, T, TimeSpan, CancellationToken)" path="/remarks"/>
    public Task<Revision> PutAsync(
        TKey key,
        TValue value,
        TimeSpan timeToLive,
        CancellationToken cancellationToken = default
    ) => writes.PutAsync(Layout.IdOf(key), value, timeToLive, cancellationToken);

    /// <summary>Stores a record only if it still has the revision at which you read it.</summary>
    /// <remarks>
    /// This is an update, so the record keeps its time to live, and the JSON properties that your type does not know.
    /// </remarks>
    /// <param name="key">The key.</param>
    /// <param name="value">The value.</param>
    /// <param name="expected">The revision that <see cref="GetRecordAsync"/> gave, or <c>default</c> if the key must
    /// not exist.</param>
    /// <param name="cancellationToken">Stops the waiting, not the write.</param>
    /// <returns>The new revision; null if the record has another revision, and nothing was applied.</returns>
    /// <inheritdoc cref="PutAsync(TKey, TValue, CancellationToken)"/>
    public Task<Revision?> PutIfUnchangedAsync(
        TKey key,
        TValue value,
        Revision expected,
        CancellationToken cancellationToken = default
    ) => writes.TryPutAsync(Layout.IdOf(key), value, expected, timeToLive: null, cancellationToken);

    /// <summary>
    /// Stores a record with a new time to live (TTL), only if it still has the revision at which you read it.
    /// </summary>
    /// <param name="key">The key.</param>
    /// <param name="value">The value.</param>
    /// <param name="expected">The revision that <see cref="GetRecordAsync"/> gave, or <c>default</c> if the key must
    /// not exist.</param>
    /// <param name="timeToLive">It counts from now. <see cref="TimeSpan.MaxValue"/> removes the time to
    /// live.</param>
    /// <param name="cancellationToken">Stops the waiting, not the write.</param>
    /// <returns>The new revision; null if the record has another revision, and nothing was applied.</returns>
    public Task<Revision?> PutIfUnchangedAsync(
        TKey key,
        TValue value,
        Revision expected,
        TimeSpan timeToLive,
        CancellationToken cancellationToken = default
    ) => writes.TryPutAsync(Layout.IdOf(key), value, expected, timeToLive, cancellationToken);

    /// <summary>Adds a new record. Unlike a put, it never replaces one.</summary>
    /// <returns>The revision of the write.</returns>
    /// <exception cref="UniqueViolationException">Another record has one of its unique values. Nothing was
    /// applied.</exception>
    /// <exception cref="LoomException">RecordExists, if the map has this key. Nothing was applied.</exception>
    /// <example>
    /// <code>
    /// LoomMap&lt;long, string&gt; names = store.Map&lt;long, string&gt;("names");
    /// await names.InsertAsync(await store.NextIdAsync("name"), "Ann");
    /// </code>
    /// </example>
    public Task<Revision> InsertAsync(TKey key, TValue value, CancellationToken cancellationToken = default) =>
        InsertAsync(key, value, TimeSpan.MaxValue, cancellationToken);

    /// <summary>
    /// Adds a new record that expires after its time to live (TTL). Unlike a put, it never replaces one.
    /// </summary>
    /// <inheritdoc cref="InsertAsync(TKey, TValue, CancellationToken)" path="/returns|/exception"/>
    public Task<Revision> InsertAsync(
        TKey key,
        TValue value,
        TimeSpan timeToLive,
        CancellationToken cancellationToken = default
    ) => writes.InsertAsync(Layout.IdOf(key), value, timeToLive, cancellationToken);

    /// <summary>Changes a record atomically, and returns its new value. The record keeps its time to live.</summary>
    /// <remarks>
    /// It also keeps the JSON properties that your type does not know, or the call fails with OutdatedMap.
    /// </remarks>
    /// <param name="key">The key.</param>
    /// <param name="update">
    /// Gets the value, or the default of the type if the key is missing. Returns the new value, or null to delete the
    /// record. It may run several times, so it must have no other effects. At most one of its results is written. Its
    /// exception ends the call with nothing applied.
    /// </param>
    /// <param name="cancellationToken">Stops the waiting, not a write that was sent.</param>
    /// <exception cref="OutcomeUnknownException">No response came. The change is applied once or not at all, possibly
    /// after your next read.</exception>
    /// <exception cref="LoomException">As for a put, and UnreadableRecord.</exception>
    public Task<TValue?> UpdateAsync(
        TKey key,
        Func<TValue?, TValue?> update,
        CancellationToken cancellationToken = default
    ) => writes.UpdateAsync(Layout.IdOf(key), update, cancellationToken);

    /// <summary>Deletes a record with its index entries.</summary>
    /// <returns>Whether the record existed.</returns>
    /// <exception cref="LoomException">OutdatedMap, Conflict or Overloaded, as for a put.</exception>
    public Task<bool> DeleteAsync(TKey key, CancellationToken cancellationToken = default) =>
        writes.DeleteAsync(Layout.IdOf(key), cancellationToken);
}
