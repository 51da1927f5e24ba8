using System.Runtime.CompilerServices;
using Loom.Core.Runtime;
using Loom.Core.Transactions;
using Loom.Core.Values;

namespace Loom.Core.Records;

/// <summary>
/// Remembers from which record each object was read, so that a put of that object cannot undo a later write (rule X12).
/// </summary>
/// <remarks>
/// The <em>origin</em> of an object is a revision at which it was the value of its key. The object is <em>stale</em> if
/// the key was written or deleted after that revision. A put under another key or into another store is a copy, and has
/// no origin.
/// </remarks>
internal static class RecordOrigins
{
    /// <summary>The origin of an object that was not read from the key.</summary>
    public const long None = 0;

    private static readonly WeakTable<(int Place, long Revision)> Origins = new();

    /// <summary>Notes that a value was deserialized from a stored record, and returns the value.</summary>
    public static T NoteRead<T>(ILoomStore store, KeyValue record, T value)
    {
        if (record.ModRevision.Number != OwnWrites.Uncommitted)
        {
            Note(store, record.Key.Span, value, record.ModRevision);
        }

        return value;
    }

    /// <summary>Notes that an object was the value of a key at a revision.</summary>
    public static void Note<T>(ILoomStore store, ReadOnlySpan<byte> key, T value, Revision revision)
    {
        if (!typeof(T).IsValueType && Traits<T>.HasOwnIdentity(value))
        {
            Origins.Set(value!, (PlaceOf(store, key), revision.Number));
        }
    }

    /// <summary>
    /// Returns whether an object that an insert or an update stores gets that write as its origin. The caller may change and put it, as
    /// it would a tracked entity. But a put of a new object that cannot change can only be meant to overwrite.
    /// </summary>
    public static bool FollowsWrite<T>(ILoomStore store, ReadOnlySpan<byte> key, T value) =>
        TrackedRecord<T>.CanChange(value) || Of(store, key, value) != None;

    /// <summary>Notes that an insert or an update has stored an object.</summary>
    public static void NoteWrite<T>(ILoomStore store, ReadOnlySpan<byte> key, T value, Revision written)
    {
        if (FollowsWrite(store, key, value))
        {
            Note(store, key, value, written);
        }
    }

    /// <summary>Moves the origins of a transaction's objects to its commit, which has checked or written their keys.</summary>
    public static void NoteCommit(TransactionReads run, Revision revision, bool hasWritten)
    {
        lock (run.Gate)
        {
            foreach ((KeyRange key, TrackedValue value) in run.Objects.All())
            {
                if (value.IsFromStore || (value.IsBoundToKey && hasWritten))
                {
                    value.NoteOrigin(run.Store, key.Start.Span, revision);
                }
            }
        }
    }

    /// <summary>Returns the origin of an object that is about to be put under a key, or <see cref="None"/>.</summary>
    public static long Of<T>(ILoomStore store, ReadOnlySpan<byte> key, T value) =>
        !typeof(T).IsValueType
        && Traits<T>.HasOwnIdentity(value)
        && Origins.Find(value!) is (int place, long revision)
        && place == PlaceOf(store, key)
            ? revision
            : None;

    /// <summary>Reads a key in a transaction, whose commit then protects it, and throws if it has changed since an origin.</summary>
    /// <exception cref="LoomException">Conflict.</exception>
    public static async ValueTask RequireCurrentAsync(Reader reader, byte[] key, long origin)
    {
        if (origin == None)
        {
            return;
        }

        KeyValue? stored = await MapWrites.ReadOldAsync(reader.BeforeOwnWrites(), key).ConfigureAwait(false);
        if (stored is null || stored.ModRevision.Number > origin)
        {
            throw TypedErrors.Stale(KeyText.Of(key), isDeleted: stored is null);
        }
    }

    /// <summary>A hash costs no allocation. If two places collide, the put of a copy is rejected, and nothing is lost.</summary>
    private static int PlaceOf(ILoomStore store, ReadOnlySpan<byte> key)
    {
        HashCode hash = default;
        hash.Add(RuntimeHelpers.GetHashCode(store.History));
        hash.AddBytes(key);
        return hash.ToHashCode();
    }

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
