using System.Runtime.InteropServices;
using Loom.Store.Mvcc;

namespace Loom.Store.Rules;

/// <summary>Collects the next keys of a response, in order, so that their records can be read together.</summary>
/// <remarks>
/// A page is bounded, so a query for keys only never holds more than a page of values that it will not return. For each
/// key the page keeps only what is needed to read it, because most responses are a few small pairs, for which the
/// bookkeeping costs as much as the reading.
/// </remarks>
/// <param name="isKeysOnly">True if the response has no values.</param>
internal sealed class ResponsePage(bool isKeysOnly)
{
    public const int MaxBytes = 1 << 20;
    private const int MaxKeys = 256;

    /// <summary>
    /// The size that is assumed for the record of an older version, whose size the index does not know.
    /// </summary>
    public const int UnknownBytes = MaxBytes / 16;

    private readonly List<RecordKey> places = new(isKeysOnly ? 0 : 32);

    // In a response without values, this has each pair for which the index is enough, and null where the record must be
    // read.
    private readonly List<KeyValue?>? known = isKeysOnly ? [] : null;

    // The positions in the page whose size is known only after reading.
    private List<int>? unsized;

    // The bytes that the response is known to hold, and those that are only guessed, or read and not returned.
    private long held;
    private long passing;

    // The known size of the records that are read only for their lease.
    private long discarded;

    public int Count => known is null ? places.Count : known.Count;

    /// <summary>
    /// Adds the next key of a response to those whose records are read together. Returns false if no more keys fit
    /// after it.
    /// </summary>
    /// <param name="head">The key's version.</param>
    /// <param name="key">The key's bytes if the response needs no record (<see cref="KeyIfAll"/>), and otherwise
    /// null.</param>
    public bool Add(in KeyHead head, byte[]? key)
    {
        if (known is null && head.Mark.Bytes > 0)
        {
            held += head.Mark.Bytes;
            places.Add(head.At);
        }
        else if (key is null)
        {
            passing += head.Mark.Bytes > 0 ? head.Mark.Bytes : UnknownBytes;
            discarded += head.Mark.Bytes;
            (unsized ??= []).Add(Count);
            known?.Add(null);
            places.Add(head.At);
        }
        else
        {
            held += key.Length;
            known!.Add(
                new KeyValue(
                    key,
                    default,
                    new Revision(head.Create),
                    new Revision(head.At.Main),
                    head.Version,
                    LeaseId.None
                )
            );
        }

        return Count < MaxKeys && held + passing < MaxBytes;
    }

    /// <summary>
    /// Returns a copy of <paramref name="key"/> if a keys-only response can be made without reading the key's record,
    /// or else null. That needs a newest version without a lease, because the index knows only of the newest whether it
    /// has one.
    /// </summary>
    public static byte[]? KeyIfAll(bool isKeysOnly, ReadOnlySpan<byte> key, in KeyHead head) =>
        isKeysOnly && head.IsKnown && head.Mark is { Bytes: > 0, HasLease: false } ? key.ToArray() : null;

    /// <summary>
    /// Reads the key-value pairs of the collected keys into <paramref name="pairs"/>, and forgets those keys. Their
    /// size counts against the memory limit of the response before they are read, as far as the index knows it.
    /// </summary>
    public void MoveTo<TState>(TState state, List<KeyValue> pairs)
        where TState : IReadState
    {
        state.Hold((ResponseBound.PairBytes * Count) + held);

        // A replica that builds no response reads no record, and must still count the same work.
        state.Meter?.Charge(discarded);
        int first = pairs.Count;
        pairs.EnsureCapacity(first + Count);
        if (known is null)
        {
            state.Read(CollectionsMarshal.AsSpan(places), pairs);
        }
        else
        {
            List<KeyValue> read = new(places.Count);
            state.Read(CollectionsMarshal.AsSpan(places), read);
            int next = 0;
            foreach (KeyValue? pair in known)
            {
                pairs.Add(pair ?? RangeReads.Strip(read[next++]));
            }
        }

        if (unsized is not null)
        {
            state.Hold(unsized.Sum(i => (long)ResponseBound.BytesOf(pairs[first + i])));
        }

        Clear();
    }

    private void Clear()
    {
        places.Clear();
        known?.Clear();
        unsized = null;
        held = 0;
        passing = 0;
        discarded = 0;
    }
}
