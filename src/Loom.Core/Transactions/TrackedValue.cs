namespace Loom.Core.Transactions;

/// <summary>A typed value that a transaction's function has read or put, as the <see cref="IdentityMap"/> holds it.</summary>
internal abstract class TrackedValue
{
    /// <summary>The value if it is an object that the function can change, and otherwise null.</summary>
    public abstract object? MutableObject { get; }

    /// <summary>The value if it is an object, or null for a struct or a string, which have no identity.</summary>
    public abstract object? Identity { get; }

    /// <summary>Whether later reads of the key may return this same value. A buffer may not, because callers reuse it.</summary>
    public abstract bool IsShareable { get; }

    /// <summary>The value's bytes at the time of its read or put.</summary>
    public ReadOnlyMemory<byte> Bytes { get; init; }

    /// <summary>Whether a read has created the value. Otherwise it is the application's, and may outlive the run.</summary>
    public bool IsFromStore { get; set; }

    /// <summary>
    /// Whether the value stands for its record after the commit, although no read of this run has created it. A later put
    /// of it must then not undo other writes.
    /// </summary>
    public bool IsBoundToKey { get; init; }

    /// <summary>The value of the same key that the function has read as another type, or null.</summary>
    public TrackedValue? Next { get; set; }

    /// <summary>Returns whether both values have the same declared type and format, so that one can replace the other.</summary>
    public abstract bool HasTypeOf(TrackedValue other);

    /// <summary>Notes that the value was that of a key at a revision.</summary>
    public abstract void NoteOrigin(ILoomStore store, ReadOnlySpan<byte> key, Revision revision);

    /// <summary>Compares the value with the state that it had when it was read or put.</summary>
    /// <returns>What has changed, such as <c>Account.Balance</c>, or null if nothing has.</returns>
    public abstract string? FindChange();

    /// <summary>Returns the same value with its current state as the basis of <see cref="FindChange"/>.</summary>
    /// <returns>Null if that state cannot be serialized.</returns>
    public abstract TrackedValue? Snapshot();
}
