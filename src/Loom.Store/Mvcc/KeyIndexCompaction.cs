namespace Loom.Store.Mvcc;

// This part compacts the index. It trims each history to what etcd keeps, and removes dead keys from the tree.
internal sealed partial class KeyIndex
{
    // Two neighbours are merged if they have no more than this together. That is far below the width, so that the next
    // insert does not split them again.
    private const int MergeBelow = KeyNode.Width / 2;

    // Each entry that has older changes or a tombstone is in this queue once. Compaction goes round it.
    private readonly Queue<int> withHistory = new();
    private int leftInRound;

    /// <summary>
    /// Removes a bounded number of compacted versions from the index, and makes the result visible to readers. Only the
    /// writer calls it.
    /// </summary>
    /// <remarks>
    /// Each key keeps every version above the revision, and the newest one at or below it, unless that is a tombstone
    /// strictly below. A tombstone exactly at the revision stays, because a watch from there must deliver that delete.
    /// Reads at or above the revision are not affected, and the caller must refuse those below it.
    /// </remarks>
    /// <param name="revision">The compacted revision.</param>
    /// <param name="budget">Roughly the max number of keys and versions to look at.</param>
    /// <param name="removed">Receives the records that are no longer needed.</param>
    /// <returns>True if the round over all keys has ended, so that the next step starts another.</returns>
    public bool Compact(long revision, int budget, List<RecordKey> removed)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(budget, 1);
        leftInRound = leftInRound == 0 ? withHistory.Count : leftInRound;

        // A key with millions of versions takes several steps.
        for (int work = 0; leftInRound > 0 && work < budget; )
        {
            if (Trim(withHistory.Peek(), revision, budget - work, removed, ref work) is not Trimmed.Partly and var end)
            {
                leftInRound--;
                int entry = withHistory.Dequeue();
                if (end == Trimmed.Wholly && entries[entry].HasHistory)
                {
                    withHistory.Enqueue(entry);
                }
            }
        }

        Publish();
        return leftInRound == 0;
    }

    /// <summary>
    /// Drops the versions that a compaction at <paramref name="revision"/> makes unreachable from the key with the
    /// number <paramref name="entry"/>. It drops the key itself if none is left.
    /// </summary>
    private Trimmed Trim(int entry, long revision, int budget, List<RecordKey> removed, ref int work)
    {
        work++;
        KeyState old = entries[entry];
        KeyHistory older = histories.Get(old.Older, old.OlderCount);
        bool headIsBase = old.Head.Main <= revision;
        int keep = headIsBase ? older.Length : older.NewestAtOrBelow(revision);
        if (keep < 0)
        {
            return Trimmed.Wholly;
        }

        KeyChange kept = headIsBase ? old.Head : older[keep];
        if (kept.IsDeleted && kept.Main < revision)
        {
            keep++;
        }

        if (keep == 0)
        {
            return Trimmed.Wholly;
        }

        changed = true;
        int limit = Math.Max(budget, KeyHistories.PageLength);
        int drop = Math.Min(keep, older.Length);
        bool last = drop <= limit;
        drop = last ? drop : limit;
        work += drop;
        for (int i = 0; i < drop; i++)
        {
            removed.Add(older[i].At);
        }

        if (last && keep > older.Length)
        {
            removed.Add(old.Head.At);
            histories.Retire(old.Older, old.OlderCount, left);
            RetireLeft();
            Remove(entry);
            return Trimmed.Gone;
        }

        KeyState state = old;
        state.Older = histories.DropOldest(old.Older, ref state.OlderCount, drop, left);
        entries.Write(entry, state);
        RetireLeft();
        return last ? Trimmed.Wholly : Trimmed.Partly;
    }

    /// <summary>
    /// Removes a key that has no version left, given by its number in the index. On the way up the tree, it removes
    /// empty nodes and merges small neighbours.
    /// </summary>
    private void Remove(int entry)
    {
        retiredEntries.Enqueue((building, entry));
        table.Remove(entry);
        lastFound = EntrySlab.None;
        Descend(entries.KeyOf(entry));
        OwnPath();
        pathLeaf.Remove(pathPosition);
        KeyNode child = pathLeaf;
        for (int level = pathDepth - 1; level >= 0; level--)
        {
            KeyBranch branch = pathBranches[level];
            int position = pathChildren[level];
            bool moved = child.Count == 0;
            if (moved)
            {
                branch.Remove(position);
                stamps.Free(child.Stamp);
            }
            else
            {
                moved = branch.FirstKeys[position] != FirstKey(child);
                branch.FirstKeys[position] = FirstKey(child);
                moved |= Merge(branch, position);
            }

            if (moved)
            {
                branch.Discriminate(entries);
            }

            child = branch;
        }

        ShortenTree();
    }

    /// <summary>Removes the top node for as long as it is a branch with fewer than two children.</summary>
    private void ShortenTree()
    {
        while (top is KeyBranch { Count: <= 1 } lonely)
        {
            stamps.Free(lonely.Stamp);
            top = lonely.Count == 1 ? lonely.Children[0]! : new KeyLeaf(building) { Stamp = stamps.Add() };
            stamps.SetParent(top.Stamp, SubtreeStamps.None);
        }
    }

    private bool Merge(KeyBranch branch, int position)
    {
        int left = position > 0 && Fits(branch, position - 1) ? position - 1 : position;
        if (left == position && !Fits(branch, position))
        {
            return false;
        }

        KeyNode first = branch.Children[left]!,
            second = branch.Children[left + 1]!;
        if (first is KeyLeaf leaf)
        {
            KeyLeaf target = leaf.Own(building, leaves);
            ((KeyLeaf)second).Own(building, leaves).MoveTo(target, 0);
            Sum(target);
            branch.Children[left] = target;
        }
        else
        {
            KeyBranch target = ((KeyBranch)first).Own(building, branches);
            ((KeyBranch)second).Own(building, branches).MoveTo(target, 0);
            target.Discriminate(entries);
            Sum(target);
            branch.Children[left] = target;
        }

        branch.Remove(left + 1);
        stamps.Free(second.Stamp);
        return true;
    }

    private static bool Fits(KeyBranch branch, int left) =>
        left + 1 < branch.Count && branch.Children[left]!.Count + branch.Children[left + 1]!.Count <= MergeBelow;

    private enum Trimmed
    {
        /// <summary>
        /// Only some of the key's compacted versions were dropped, because it has far more than one step of a
        /// compaction may handle. The rest is left for the next step.
        /// </summary>
        Partly,
        Wholly,
        Gone,
    }
}
