namespace Loom;

// Writes of one record. Those inside a larger transaction are in LoomTransaction.
public sealed partial class LoomMap<TKey, TValue>
{
    /// <summary>Puts a record that stays until it is deleted; returns its revision.</summary>
    /// <remarks>It replaces the whole record, also members that your type does not know. An update keeps those.</remarks>
    /// <exception cref="LoomException">
    /// UniqueViolation. OutdatedMap. RequestTooLarge: more than 1.5 MiB by default. Conflict or Overloaded: other
    /// writers of this key used up <see cref="LoomMapOptions.Timeout"/>. Nothing was applied in these cases.
    /// </exception>
    public ValueTask<Revision> PutAsync(TKey key, TValue value, CancellationToken cancellationToken = default) =>
        writes.PutAsync(Layout.IdOf(key), value, lease: 0, cancellationToken);

    /// <summary>Puts a record that is deleted when a lease ends, together with its index entries.</summary>
    /// <inheritdoc cref="PutAsync(TKey, TValue, CancellationToken)"/>
    public ValueTask<Revision> PutAsync(
        TKey key,
        TValue value,
        long lease,
        CancellationToken cancellationToken = default
    ) => writes.PutAsync(Layout.IdOf(key), value, lease, cancellationToken);

    /// <summary>
    /// Puts a record that is deleted after a time, together with its index entries; returns its revision.
    /// It lives at least so long from the call. It may live 2 % and 3 s longer, and longer while there is no leader.
    /// </summary>
    /// <inheritdoc cref="PutAsync(TKey, TValue, CancellationToken)"/>
    public ValueTask<Revision> PutAsync(
        TKey key,
        TValue value,
        TimeSpan timeToLive,
        CancellationToken cancellationToken = default
    ) => writes.PutAsync(Layout.IdOf(key), value, timeToLive, cancellationToken);

    /// <summary>Puts a record, without a time to live, only if it has not changed since it was read.</summary>
    /// <remarks>This is an update, so the record keeps the members that your type does not know.</remarks>
    /// <param name="key">The key.</param>
    /// <param name="value">The value.</param>
    /// <param name="expected">The revision of the record (<see cref="GetRecord"/>); 0: it must be missing.</param>
    /// <param name="cancellationToken">Stops the waiting, not the write.</param>
    /// <returns>The new revision; null if the record has another revision, and nothing was applied.</returns>
    /// <inheritdoc cref="PutAsync(TKey, TValue, CancellationToken)"/>
    public ValueTask<Revision?> PutIfUnchangedAsync(
        TKey key,
        TValue value,
        Revision expected,
        CancellationToken cancellationToken = default
    ) => writes.TryPutAsync(Layout.IdOf(key), value, expected, cancellationToken);

    /// <summary>Changes a record atomically, and returns its new value. The record keeps its time to live.</summary>
    /// <remarks>It also keeps the members that your type does not know, or the call fails with OutdatedMap.</remarks>
    /// <param name="key">The key.</param>
    /// <param name="update">
    /// Gets the value, or the default of the type if the key is missing. Returns the new value, or null to delete the
    /// record. It may run several times, so it must have no other effects. At most one of its results is written. Its
    /// exception ends the call with nothing applied.
    /// </param>
    /// <param name="cancellationToken">Stops the waiting, not a write that was sent.</param>
    /// <exception cref="OutcomeUnknownException">The change is applied once or not at all. Read the record.</exception>
    /// <exception cref="LoomException">As for a put, and UnreadableRecord.</exception>
    public ValueTask<TValue?> UpdateAsync(
        TKey key,
        Func<TValue?, TValue?> update,
        CancellationToken cancellationToken = default
    ) => writes.UpdateAsync(Layout.IdOf(key), update, cancellationToken);

    /// <summary>Deletes a record with its index entries. Returns whether it was there.</summary>
    /// <exception cref="LoomException">OutdatedMap, Conflict or Overloaded, as for a put.</exception>
    public ValueTask<bool> DeleteAsync(TKey key, CancellationToken cancellationToken = default) =>
        writes.DeleteAsync(Layout.IdOf(key), cancellationToken);
}
