using System.Runtime.InteropServices;
using Loom.Store.Mvcc;

namespace Loom.Store.State;

/// <summary>
/// Remembers the deletes that a compaction has dropped, so that a start can skip their keys when it reads the record
/// files.
/// </summary>
/// <remarks>
/// <para>Until their space is reclaimed, those files still hold many keys that came and went. Loading them all could
/// take twice the memory of the running member, so a member that had fit could not start again (rule S10).</para>
/// <para>Only a 64-bit hash of each key is kept. If two keys collide, a needed record is skipped. The sums of the
/// checkpoint detect that (rule S5), and the next process has other hashes.</para>
/// </remarks>
internal sealed class CompactedDeletes(long compactRevision)
{
    private readonly Dictionary<ulong, RecordKey> newest = [];

    /// <summary>
    /// Remembers a stored record if it is a delete before the compacted revision, so that a start can skip it and the
    /// earlier versions of its key.
    /// </summary>
    public void Note(RecordKey at, in RecordHeader header)
    {
        if (at.Sub < 0 || at.Main >= compactRevision || !header.IsTombstone)
        {
            return;
        }

        ref RecordKey known = ref CollectionsMarshal.GetValueRefOrAddDefault(
            newest,
            KeyEquality.Hash(header.Key),
            out _
        );
        if (at.CompareTo(known) > 0)
        {
            known = at;
        }
    }

    /// <summary>
    /// Returns whether a record is a known delete before the compacted revision, or an earlier version of such a
    /// deleted key. No read can reach it then.
    /// </summary>
    public bool Covers(RecordKey at, ReadOnlySpan<byte> key) =>
        at.Main < compactRevision
        && newest.Count > 0
        && newest.TryGetValue(KeyEquality.Hash(key), out RecordKey delete)
        && at.CompareTo(delete) <= 0;

    /// <summary>Forgets all deletes, and gives their memory back.</summary>
    public void Clear()
    {
        newest.Clear();
        newest.TrimExcess();
    }
}
