using System.Buffers;

namespace Loom.Store.Mvcc;

// This part removes the entries that no readable revision has any more, and joins the leaves that have become small.
internal sealed partial class EntryTree
{
    /// <summary>Trims one leaf that has entries which ended at or before a revision. Returns false if there is none.</summary>
    public bool TryTrimLeaf(long revision)
    {
        if (top.Summary.OldestDeath > revision)
        {
            return false;
        }

        NoteChange();
        Trim(ref top, revision);
        while (top.Node is EntryBranch { Children: [var only] })
        {
            AddBytes(-only.Separator.Length);
            top = only with { Separator = [] };
        }

        return true;
    }

    private void Trim(ref EntrySubtree subtree, long revision)
    {
        EntryNode trimmed = subtree.Node is EntryLeaf leaf
            ? Trim(leaf, revision)
            : Trim((EntryBranch)subtree.Node, revision);
        subtree = new(trimmed, subtree.Separator, trimmed.Summarize());
    }

    private EntryLeaf Trim(EntryLeaf leaf, long revision)
    {
        ArrayBufferWriter<byte> draft = BeginDraft([]);

        // Two keys share at least the shortest prefix that any two neighbours between them share.
        int shared = 0;
        for (EntryReader entry = new(leaf.Entries); entry.MoveNext(); )
        {
            shared = Math.Min(shared, entry.Shared);
            if (entry.Life.Death > revision)
            {
                EntryLeaf.Write(draft, entry.Key, shared, entry.Life);
                shared = int.MaxValue;
            }
        }

        return Fill(leaf, draft.WrittenSpan);
    }

    private EntryBranch Trim(EntryBranch old, long revision)
    {
        EntryBranch branch = arena.Own(old);
        int child = branch.Children.FindIndex(one => one.Summary.OldestDeath <= revision);
        Trim(ref branch.Span[child], revision);
        if (branch.Children[child].Summary == EntrySummary.Empty)
        {
            RemoveChild(branch, child);
        }
        else
        {
            JoinIfSmall(branch, child);
            JoinIfSmall(branch, child - 1);
        }

        return branch;
    }

    private void JoinIfSmall(EntryBranch branch, int left)
    {
        if (
            left < 0
            || branch.Span[left..] is not [{ Node: EntryLeaf first }, { Node: EntryLeaf second }, ..]
            || first.Entries.Length + second.Entries.Length > EntryLeaf.RoomyBytes
        )
        {
            return;
        }

        BeginDraft(first.Entries).Write(second.Entries);
        EntryLeaf joined = Fill(first, arena.Draft.WrittenSpan);
        branch.Children[left] = new(joined, branch.Children[left].Separator, joined.Summarize());
        AddBytes(-second.MemoryBytes, -second.Entries.Length);
        RemoveChild(branch, left + 1);
    }

    private void RemoveChild(EntryBranch branch, int child)
    {
        AddBytes(-branch.Children[child].Separator.Length);
        branch.Children.RemoveAt(child);
    }
}
