using Loom.Store.Rules;

namespace Loom.Store.Mvcc;

/// <summary>
/// A consistent state to read: a published one (<see cref="ReadView"/>), or the one that an entry is building
/// (<see cref="StagedView"/>).
/// </summary>
internal interface IReadState
{
    /// <summary>Current revision: the header of a response.</summary>
    long Revision { get; }

    /// <summary>Compacted revision; -1 when never compacted.</summary>
    long CompactRevision { get; }

    /// <summary>Newest version of a live key without reading its record where the index knows it.</summary>
    bool TryGetHead(ReadOnlyMemory<byte> key, out KeyHead head);

    /// <summary>The pair of a key at a revision (≤ 0: the newest), or null.</summary>
    KeyValue? Find(ReadOnlyMemory<byte> key, long revision);

    /// <summary>
    /// Walks the live keys of a range at a revision (≤ 0: the newest), in key order or last first, with what the index knows of them
    /// (<see cref="KeyHead.IsKnown"/>). No record is read.
    /// The visitor must not wait or read from a disk: it takes a page of places, and <see cref="Read"/> brings their
    /// pairs.
    /// </summary>
    void Visit<TVisitor>(KeyRange range, long revision, ref TVisitor visitor, bool isDescending = false)
        where TVisitor : struct, IKeyVisitor;

    /// <summary>
    /// Of a key that a walk of the newest state gives: its lease, or 0. False: only the record tells.
    /// </summary>
    bool TryGetLease(ReadOnlySpan<byte> key, in KeyHead head, out long lease);

    /// <summary>Adds the pairs at the places that a walk gave. The caller bounds what they weigh together.</summary>
    void Read(ReadOnlySpan<RecordKey> places, List<KeyValue> pairs);

    /// <summary>How many keys of a range are live at a revision (≤ 0: the newest).</summary>
    long Count(KeyRange range, long revision);

    /// <summary>
    /// The response will hold so many more bytes until it has left. Called before they are read, where that is known.
    /// </summary>
    void Hold(long bytes);

    /// <summary>The same for each key of a range, up to a limit (≤ 0: all): asked before they are gathered.</summary>
    void Hold(KeyRange range, long revision, long limit, long bytesOfEach);
}
