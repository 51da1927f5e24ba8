using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Loom.Store.Mvcc;

/// <summary>Keeps the hash, count and size of all versions that the state holds. Only the applier uses it.</summary>
/// <remarks>
/// <para>The state holds every version above the compacted revision, and each key's newest one at or below it, unless
/// that is a tombstone strictly below (rule S2). The sums depend on the log alone: a compaction counts in full as soon
/// as it is applied, however much has been trimmed. So replicas at the same index have the same sums (rule S5).</para>
/// <para>That is possible because a version's expiry is known as soon as it is written or replaced. A version that is
/// replaced at revision r is dropped by a compaction at r or later. A tombstone at m is dropped at m + 1 or later, or
/// at m if its own transaction puts the key again:</para>
/// <code>
///   put@2 put@4 del@6 put@9      2 leaves at 4, 4 at 6, the tombstone 6 at 7; 9 stays
/// </code>
/// </remarks>
internal sealed class StateContent
{
    private readonly ExpiringVersions replaced = new();
    private readonly ExpiringVersions tombstones = new();

    // The tombstones of the newest revision, in the order of their sub-revisions. Its transaction may still put their
    // keys again.
    private readonly List<(RecordKey At, RecordMark Mark, bool Replaced)> fresh = [];

    /// <summary>The sums over all versions that the state holds.</summary>
    public ContentSums Sums { get; private set; }

    /// <summary>The count and size of the versions that a later compaction can drop. Its hash is always 0.</summary>
    public ContentSums History => new(0, replaced.Versions + tombstones.Versions, replaced.Bytes + tombstones.Bytes);

    /// <summary>
    /// Creates the running hash, count and size for a state that was just loaded (<see cref="ContentLoader"/>).
    /// <paramref name="expiring"/> has the versions that a later compaction will drop, in any order. The tombstones of
    /// the newest delete are passed separately, because an import from etcd may still add to that revision.
    /// </summary>
    public static StateContent Load(
        ContentSums sums,
        List<(long Expiry, RecordMark Mark)> expiring,
        List<KeyVersion> newestTombstones
    )
    {
        StateContent content = new() { Sums = sums };
        expiring.Sort(static (a, b) => a.Expiry.CompareTo(b.Expiry));
        foreach ((long expiry, RecordMark mark) in expiring)
        {
            content.replaced.Add(expiry, mark);
        }

        content.fresh.AddRange(newestTombstones.Select(version => (version.At, version.Mark, false)));
        content.fresh.Sort(BySub);
        return content;
    }

    /// <summary>
    /// Counts a new version. <paramref name="old"/> is the key's previous newest version, if it has one. Revisions must
    /// not decrease from call to call.
    /// </summary>
    public void Add(RecordKey at, bool isTombstone, in RecordMark mark, in KeyHead? old)
    {
        Settle(at.Main);
        Sums = Sums.With(mark);
        if (old is { } replacedHead)
        {
            Replace(replacedHead, at.Main);
        }

        if (isTombstone)
        {
            fresh.Add((at, mark, false));
        }
    }

    /// <summary>
    /// Subtracts the versions that a compaction at <paramref name="revision"/> drops from the state's hash, count and
    /// size. That revision must not be above the newest one.
    /// </summary>
    public void Compact(long revision)
    {
        // An import may raise the revision without a record, and a loaded state may have newer revisions.
        Settle(revision);
        Sums = Sums.Without(replaced.Take(revision)).Without(tombstones.Take(revision));
    }

    /// <inheritdoc cref="ExpiringVersions.RevisionThatDrops"/>
    /// <remarks>
    /// Tombstones are dropped right after the versions that they have replaced, so somewhat more goes than was asked
    /// for.
    /// </remarks>
    public long RevisionThatDrops(long bytes, long versions, int overheadBytes) =>
        replaced.RevisionThatDrops(bytes, versions, overheadBytes);

    private void Replace(in KeyHead old, long by)
    {
        Debug.Assert(old.At.Main <= by, "revisions grow");
        if (!old.IsDeleted)
        {
            replaced.Add(by, old.Mark);
        }
        else if (old.At.Main == by)
        {
            replaced.Add(by, old.Mark);
            int place = fresh.BinarySearch((old.At, default, default), BySub);
            fresh[place] = fresh[place] with { Replaced = true };
        }
    }

    private void Settle(long revision)
    {
        if (fresh.Count == 0 || fresh[0].At.Main >= revision)
        {
            return;
        }

        foreach ((RecordKey at, RecordMark mark, bool isReplaced) in CollectionsMarshal.AsSpan(fresh))
        {
            if (!isReplaced)
            {
                tombstones.Add(at.Main + 1, mark);
            }
        }

        // One huge delete must not pin its memory for ever.
        fresh.Clear();
        if (fresh.Capacity > 65_536)
        {
            fresh.Capacity = 0;
        }
    }

    private static readonly Comparer<(RecordKey At, RecordMark Mark, bool Replaced)> BySub = Comparer<(
        RecordKey At,
        RecordMark Mark,
        bool Replaced
    )>.Create(static (a, b) => a.At.CompareTo(b.At));
}
