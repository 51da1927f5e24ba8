using Loom.Core.Runtime;

namespace Loom.Core.Transactions;

/// <summary>
/// Holds the one object of each key that a run of a transaction's function has read or put, and finds the changes that
/// the commit would lose (rule X2). The lock <see cref="TransactionReads.Gate"/> guards it.
/// </summary>
/// <remarks>
/// It replaces no read: the caller reads and deserializes as always, and then exchanges the copy for the key's object.
/// So conditions, rights and errors do not depend on it.
/// </remarks>
/// <param name="writes">The writes of the run. They tell whether a delete or a put of bytes has replaced an object.</param>
internal sealed class IdentityMap(WriteList writes) : IDisposable
{
    /// <summary>Beyond this size, the read of a further key returns a copy that is not tracked.</summary>
    public const int MaxBytes = 32 << 20;

    /// <summary>The same limit for the records of queries. It is lower, so that a scan leaves room for single reads.</summary>
    public const int MaxBytesOfQueries = MaxBytes / 2;

    private const int OverheadBytes = 256;

    /// <summary>Only the objects beyond this size count in the <see cref="QueryMemory"/>, so a usual transaction never lacks any.</summary>
    private const int FreeBytes = 512 << 10;

    /// <summary>The memory for each stored byte: that byte, and its share of the object, whose text is UTF-16. It was measured as 3.7.</summary>
    public const int MemoryPerByte = 4;

    private readonly Dictionary<KeyRange, Entry> entries = [];

    // The key of each mutable object. An object has only one, or a change of one record would show in another.
    private Dictionary<object, Entry>? owners;
    private InvalidOperationException? lostInOtherType;
    private MemoryShare? share;
    private long bytes;

    /// <summary>
    /// The objects of the application that the function has put and then got back from a read, each as it was put. It
    /// is null if there are none.
    /// </summary>
    public Dictionary<object, TrackedValue>? Lent { get; private set; }

    /// <summary>Whether its objects count in the <see cref="QueryMemory"/>.</summary>
    public bool HoldsMemory => share?.Bytes > 0;

    /// <summary>Notes that the function reads a key, and returns the value that it is to get.</summary>
    /// <param name="key">The key. Its bytes must not change.</param>
    /// <param name="copy">The value that the read has deserialized, or null if the key does not exist.</param>
    /// <param name="position">How many of the function's writes the read has seen.</param>
    /// <param name="isQuery">Whether the read is a step of a loop. It then gets the key's object even if the loop has
    /// put that after its start.</param>
    /// <exception cref="LoomException">Overloaded: the memory of all queries is used up.</exception>
    public TrackedValue? Read(KeyRange key, TrackedValue? copy, int position, bool isQuery)
    {
        if (!entries.TryGetValue(key, out Entry? entry))
        {
            if (bytes >= (isQuery ? MaxBytesOfQueries : MaxBytes))
            {
                return copy;
            }

            Hold(OverheadBytes + key.Start.Length + (MemoryPerByte * (copy?.Bytes.Length ?? 0)));
            entry = Add(key, position);
        }

        if (IsWrittenBetween(key, entry.Position, position))
        {
            Clear(entry);
            entry.Position = position;
        }

        TrackedValue? known = copy is null ? null : entry.Find(copy);
        bool isOutdated = position < entry.PutPosition || IsWrittenBetween(key, position, entry.Position);

        // A read that a put has overtaken would have returned the same object before that put.
        bool isSameObject = known is { IsFromStore: true, MutableObject: not null };
        if (isOutdated && (known is null || !(isQuery || isSameObject)))
        {
            return copy;
        }

        if (known is null)
        {
            Attach(entry, copy);
        }
        else if (known is { IsFromStore: false, MutableObject: { } lent })
        {
            Lent ??= new(ReferenceEqualityComparer.Instance);
            Lent.TryAdd(lent, known);
        }

        return known ?? copy;
    }

    /// <summary>
    /// Returns whether the function has already put another object under this key. The new value may then come from a
    /// read before that put, as in a transfer from an account to itself.
    /// </summary>
    public bool HasOtherPut(KeyRange key, TrackedValue value) =>
        entries.TryGetValue(key, out Entry? entry) && entry.PutPosition > 0 && !entry.Has(value.Identity);

    /// <summary>Returns whether the function has put this key after its first <paramref name="position"/> writes.</summary>
    public bool HasPutAfter(KeyRange key, int position) =>
        entries.TryGetValue(key, out Entry? entry) && entry.PutPosition > position;

    /// <summary>Makes a value that the function has put the object of its key.</summary>
    /// <param name="key">The key. Its bytes must not change.</param>
    /// <param name="value">The value.</param>
    /// <param name="position">The number of the function's writes, up to and with this put.</param>
    public void Put(KeyRange key, TrackedValue value, int position)
    {
        Entry entry = entries.TryGetValue(key, out Entry? known) ? known : Add(key, position);
        if (position < entry.PutPosition)
        {
            // An update has waited for its read, and the function has put the same object meanwhile.
            return;
        }

        Entry? owner = value.MutableObject is { } mutable ? owners?.GetValueOrDefault(mutable) : null;
        value.IsFromStore = owner?.First is { IsFromStore: true };
        lostInOtherType ??= FindChangeInOtherType(entry, value);
        WatchReplaced(entry, value);
        Clear(entry);
        entry.Position = position;
        entry.PutPosition = position;
        entry.LastPut = value.Identity;
        if (owner is not null && owner != entry)
        {
            // A record that is copied to a second key stays the object of its own key. But an object that the
            // application fills again for each put moves on, and so does one whose key was deleted.
            if (value.IsFromStore && !IsWrittenBetween(owner.Key, owner.Position, position))
            {
                return;
            }

            Clear(owner);
        }

        Attach(entry, value);
    }

    /// <summary>Frees the object of a key whose delete may still wait for a read, and so is not among the writes yet.</summary>
    public void NoteDelete(KeyRange key)
    {
        if (entries.TryGetValue(key, out Entry? entry))
        {
            Clear(entry);
        }
    }

    /// <summary>Returns each key with its object, unless a write without an object has replaced that.</summary>
    public IEnumerable<(KeyRange Key, TrackedValue Value)> All()
    {
        foreach ((KeyRange key, Entry entry) in entries)
        {
            bool isReplaced = entry.First is not null && IsWrittenBetween(key, entry.Position, writes.Count);
            for (TrackedValue? value = entry.First; value is not null && !isReplaced; value = value.Next)
            {
                yield return (key, value);
            }
        }
    }

    /// <summary>Returns the error for the first object with a change that no put has stored, or null.</summary>
    public InvalidOperationException? FindLostChange()
    {
        foreach ((KeyRange key, Entry entry) in entries)
        {
            for (TrackedValue? value = entry.First; value is not null; value = value.Next)
            {
                if (value.FindChange() is { } member && !IsWrittenBetween(key, entry.Position, writes.Count))
                {
                    return TransactionErrors.ChangedAndNotPut(key, member, wasPut: entry.PutPosition > 0);
                }
            }

            // An old object that the function has put under another key is tracked there.
            if (
                entry.Replaced is { } old
                && !owners!.ContainsKey(old.MutableObject!)
                && !IsWrittenBetween(key, entry.Position, writes.Count)
                && old.FindChange() is { } lost
            )
            {
                return TransactionErrors.ChangedAfterReplacement(key, lost);
            }
        }

        return lostInOtherType;
    }

    /// <summary>Gives its memory back to the queries. The commit can still use the objects.</summary>
    public void Dispose() => share?.Dispose();

    /// <summary>
    /// Records the state of the object that a key was read as, when a put gives the key another one. The function may still
    /// hold the old object. Its changes up to a put may be a part of that put, because a copy shares its lists.
    /// </summary>
    private static void WatchReplaced(Entry entry, TrackedValue put)
    {
        TrackedValue? old = entry.Replaced ?? (entry.First is { IsFromStore: true } read ? read : null);
        entry.Replaced = old?.MutableObject is { } mutable && mutable != put.MutableObject ? old.Snapshot() : null;
    }

    /// <summary>Returns the error for a put that replaces a changed object of another class, which the same key was read as.</summary>
    private static InvalidOperationException? FindChangeInOtherType(Entry entry, TrackedValue put)
    {
        // With only one class read, a put of another is a conversion.
        for (
            TrackedValue? other = entry.First?.Next is null ? null : entry.First;
            other is not null;
            other = other.Next
        )
        {
            if (!other.HasTypeOf(put) && other.FindChange() is { } member)
            {
                return TransactionErrors.ChangedAndNotPut(entry.Key, member, wasPut: false);
            }
        }

        return null;
    }

    /// <summary>
    /// Takes the memory for a further object. A wait could last forever, because transactions keep theirs. And with an untracked
    /// copy, the load would decide whether a change is lost.
    /// </summary>
    private void Hold(long more)
    {
        long counted = bytes + more - FreeBytes;
        if (counted > 0 && !(share ??= new(QueryMemory.Current)).TryCover(counted, MemoryClaim.Urgent))
        {
            throw share.Memory.UsedUp("this transaction cannot wait for it");
        }

        bytes += more;
    }

    private Entry Add(KeyRange key, int position)
    {
        Entry entry = new(key) { Position = position };
        entries.Add(key, entry);
        return entry;
    }

    private void Attach(Entry entry, TrackedValue? value)
    {
        if (value is not { IsShareable: true })
        {
            return;
        }

        value.Next = entry.First;
        entry.First = value;
        if (value.MutableObject is { } mutable)
        {
            owners ??= new(ReferenceEqualityComparer.Instance);
            owners[mutable] = entry;
        }
    }

    private void Clear(Entry entry)
    {
        for (TrackedValue? value = entry.First; value is not null; value = value.Next)
        {
            if (value.MutableObject is { } mutable)
            {
                owners!.Remove(mutable);
            }
        }

        entry.First = null;
    }

    private bool IsWrittenBetween(KeyRange key, int from, int to) =>
        from < to && CountWrites(key, from) != CountWrites(key, to);

    private int CountWrites(KeyRange key, int position) => OwnWrites.Within(key, writes.Near(key, position)).Length;

    /// <summary>What the function has done with one key.</summary>
    private sealed class Entry(KeyRange key)
    {
        public KeyRange Key => key;

        /// <summary>The key's object, or null. A key that is read as several types has a list of them.</summary>
        public TrackedValue? First { get; set; }

        /// <summary>The object that was read and then replaced, as it was at the key's last put, or null.</summary>
        public TrackedValue? Replaced { get; set; }

        /// <summary>How many of the function's writes the key's object includes.</summary>
        public int Position { get; set; }

        /// <summary>The number of the function's writes up to and with its last put of this key, or 0.</summary>
        public int PutPosition { get; set; }

        /// <summary>The <see cref="TrackedValue.Identity"/> of the last put of this key.</summary>
        public object? LastPut { get; set; }

        /// <summary>Returns whether an object is that of the last put, or one that a later read has returned.</summary>
        public bool Has(object? identity)
        {
            bool isKnown = identity == LastPut;
            for (TrackedValue? value = First; value is not null; value = value.Next)
            {
                isKnown |= identity == value.Identity;
            }

            return isKnown && identity is not null;
        }

        public TrackedValue? Find(TrackedValue like)
        {
            TrackedValue? value = First;
            while (value is not null && !value.HasTypeOf(like))
            {
                value = value.Next;
            }

            return value;
        }
    }
}
