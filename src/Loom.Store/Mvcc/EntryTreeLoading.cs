namespace Loom.Store.Mvcc;

// This part builds a whole tree from its leaves up, for a state that is being loaded.
internal sealed partial class EntryTree
{
    /// <summary>Branches keep some room, or the first writes would split all of them.</summary>
    private const int LoadedChildren = EntryBranch.Width * 3 / 4;

    /// <summary>Makes sorted leaves the content of this tree, which must be empty. There must be at least one.</summary>
    public void Load(IEnumerable<EntryLeaf> leaves)
    {
        EntrySubtree[] level = [.. leaves.Select((leaf, number) => Adopt(leaf, isFirst: number == 0))];
        while (level.Length > 1)
        {
            level = [.. level.Chunk(LoadedChildren).Select(BranchOver)];
        }

        NoteChange();
        top = level[0];
    }

    private EntrySubtree Adopt(EntryLeaf leaf, bool isFirst)
    {
        EntryReader entry = new(leaf.Entries);
        _ = entry.MoveNext();
        byte[] separator = isFirst ? [] : entry.Key.ToArray();
        leaf.Generation = arena.Building;
        AddBytes(leaf.MemoryBytes + separator.Length, leaf.Entries.Length);
        return new(leaf, separator, leaf.Summarize());
    }

    private EntrySubtree BranchOver(EntrySubtree[] children)
    {
        EntryBranch branch = new() { Generation = arena.Building };
        branch.Children.AddRange(children);

        // The separator moves up, so that each is counted once in the size of the tree.
        branch.Children[0] = children[0] with { Separator = [] };
        return new(branch, children[0].Separator, branch.Summarize());
    }
}
