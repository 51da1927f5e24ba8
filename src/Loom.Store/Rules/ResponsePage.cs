using System.Runtime.InteropServices;
using Loom.Store.Mvcc;

namespace Loom.Store.Rules;

/// <summary>
/// Keys of a response, in its order, whose records are read together. What is read and not returned (values of "keys
/// only") is never more than a page.
/// It keeps of each key only what is needed to read it: most responses are a few small pairs, and what is gathered for
/// them costs as much as reading them.
/// </summary>
/// <param name="isKeysOnly">The response is without values.</param>
internal sealed class ResponsePage(bool isKeysOnly)
{
    public const int MaxBytes = 1 << 20;
    private const int MaxKeys = 256;

    /// <summary>What counts for a record whose size the index does not know: an older version.</summary>
    public const int UnknownBytes = MaxBytes / 16;

    private readonly List<RecordKey> places = new(isKeysOnly ? 0 : 32);

    // Of a response without values: the pairs for which the index is enough; null where the record is read.
    private readonly List<KeyValue?>? known = isKeysOnly ? [] : null;

    // Where in the page the size of a pair is known only when it is read.
    private List<int>? unsized;

    // Bytes that the response is known to hold, and those that are only read for it or are guessed.
    private long held;
    private long passing;

    public int Count => known is null ? places.Count : known.Count;

    /// <summary>Takes the next key. False: the page is full with it.</summary>
    /// <param name="head">Its version.</param>
    /// <param name="key">The key, where the response needs no record (<see cref="KeyIfAll"/>); else null.</param>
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
    /// The key, if a response without values is complete from the index. Only newest versions say whether they have a
    /// lease.
    /// </summary>
    public static byte[]? KeyIfAll(bool isKeysOnly, ReadOnlySpan<byte> key, in KeyHead head) =>
        isKeysOnly && head.IsKnown && head.Mark is { Bytes: > 0, HasLease: false } ? key.ToArray() : null;

    /// <summary>
    /// Adds the pairs of the page, and empties it. What they take counts before they are read, as far as the index
    /// knows it.
    /// </summary>
    public void MoveTo<TState>(TState state, List<KeyValue> pairs)
        where TState : IReadState
    {
        state.Hold((ResponseBound.PairBytes * Count) + held);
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
        held = passing = 0;
    }
}
