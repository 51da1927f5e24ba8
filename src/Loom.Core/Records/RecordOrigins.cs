using System.Runtime.CompilerServices;
using Loom.Core.Runtime;
using Loom.Core.Transactions;
using Loom.Core.Values;
using Loom.Platform;

namespace Loom.Core.Records;

/// <summary>When an object was the value of its key.</summary>
/// <param name="Revision">A revision at which it was.</param>
/// <param name="Checksum">The checksum of the bytes that the key had then.</param>
internal readonly record struct RecordOrigin(long Revision, uint Checksum);

/// <summary>
/// Remembers from which record each object was read, so that a put of that object cannot undo a later write (rule X12).
/// </summary>
/// <remarks>
/// An object is <em>stale</em> if its key was deleted after its origin, or has got other bytes. A write of the same bytes
/// leaves nothing to undo, so concurrent requests can each renew the time to live of a session. An object has one origin. Its
/// write under another key or into another store is a copy, and leaves that origin as it is.
/// </remarks>
internal static class RecordOrigins
{
    private static readonly WeakTable<(long Revision, uint Checksum, int Place)> Origins = new();

    /// <summary>Notes that a value was deserialized from a stored record, and returns the value.</summary>
    public static T NoteRead<T>(ILoomStore store, KeyValue record, T value)
    {
        if (record.ModRevision.Number != OwnWrites.Uncommitted)
        {
            Note(store, record.Key.Span, value, record.Value.Span, record.ModRevision);
        }

        return value;
    }

    /// <summary>Notes that an object with these bytes was the value of a key at a revision.</summary>
    public static void Note<T>(
        ILoomStore store,
        ReadOnlySpan<byte> key,
        T value,
        ReadOnlySpan<byte> bytes,
        Revision revision
    )
    {
        if (!typeof(T).IsValueType && Traits<T>.HasOwnIdentity(value))
        {
            Origins.Set(value!, (revision.Number, ChecksumOf(bytes), PlaceOf(store, key)));
        }
    }

    /// <summary>
    /// Returns whether an object that an insert or an update stores gets that write as its origin. The caller may change and put it, as
    /// it would a tracked entity. But a put of a new object that cannot change can only be meant to overwrite.
    /// </summary>
    public static bool FollowsWrite<T>(ILoomStore store, ReadOnlySpan<byte> key, T value) =>
        !typeof(T).IsValueType
        && Traits<T>.HasOwnIdentity(value)
        && (Origins.Find(value!) is { } known ? known.Place == PlaceOf(store, key) : TrackedRecord<T>.CanChange(value));

    /// <summary>Notes that an insert or an update has stored an object.</summary>
    public static void NoteWrite<T>(
        ILoomStore store,
        ReadOnlySpan<byte> key,
        T value,
        ReadOnlySpan<byte> bytes,
        Revision written
    )
    {
        if (FollowsWrite(store, key, value))
        {
            Note(store, key, value, bytes, written);
        }
    }

    /// <summary>Moves the origins of a transaction's objects to its commit, which has checked or written their keys.</summary>
    public static void NoteCommit(TransactionReads run, Revision revision, bool hasWritten)
    {
        lock (run.Gate)
        {
            foreach ((KeyRange key, TrackedValue value) in run.Objects.All())
            {
                if (value.IsBoundToKey ? hasWritten : value.IsFromStore)
                {
                    value.NoteOrigin(run.Store, key.Start.Span, revision);
                }
            }
        }
    }

    /// <summary>Returns the origin of an object that is about to be put under a key, or null if it was not read from there.</summary>
    public static RecordOrigin? Of<T>(ILoomStore store, ReadOnlySpan<byte> key, T value) =>
        !typeof(T).IsValueType
        && Traits<T>.HasOwnIdentity(value)
        && Origins.Find(value!) is { } known
        && known.Place == PlaceOf(store, key)
            ? new(known.Revision, known.Checksum)
            : null;

    /// <summary>Reads a key in a transaction, whose commit then protects it, and throws if it has changed since an origin.</summary>
    /// <exception cref="LoomException">Conflict.</exception>
    public static async ValueTask RequireCurrentAsync(Reader reader, byte[] key, RecordOrigin origin)
    {
        KeyValue? stored = await MapWrites.ReadOldAsync(reader.BeforeOwnWrites(), key).ConfigureAwait(false);
        if (
            stored is null
            || (stored.ModRevision.Number > origin.Revision && ChecksumOf(stored.Value.Span) != origin.Checksum)
        )
        {
            throw TypedErrors.Stale(KeyText.Of(key), isDeleted: stored is null);
        }
    }

    private static uint ChecksumOf(ReadOnlySpan<byte> bytes) => Crc32C.Append((uint)bytes.Length, bytes);

    /// <summary>A hash costs no allocation. If two places collide, the put of a copy is rejected, and nothing is lost.</summary>
    private static int PlaceOf(ILoomStore store, ReadOnlySpan<byte> key) =>
        (int)ChecksumOf(key) ^ RuntimeHelpers.GetHashCode(store.History);

    private static class Traits<T>
    {
        private static readonly bool IsTracked = TrackedRecord<T>.IsShareableType && typeof(T) != typeof(string);
        private static readonly object?[] Constants = IsTracked ? TypeFacts.ConstantsOf(typeof(T)) : [];

        /// <summary>
        /// Returns false for an object that any read may return and any caller may put, such as an empty array or
        /// <c>Priority.High</c>.
        /// </summary>
        public static bool HasOwnIdentity(T value)
        {
            if (!IsTracked || value is null or string or Array { Length: 0 })
            {
                return false;
            }

            foreach (object? constant in Constants)
            {
                if (ReferenceEquals(constant, value))
                {
                    return false;
                }
            }

            return true;
        }
    }
}
