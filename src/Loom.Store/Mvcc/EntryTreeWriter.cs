using System.Buffers;

namespace Loom.Store.Mvcc;

// This part adds entries and ends them. Each change copies the path to one leaf, unless the writer owns that already.
internal sealed partial class EntryTree
{
    private EntrySubtree top = new(new EntryLeaf(), [], EntrySummary.Empty);
    private bool isChanged;

    /// <summary>The memory that the tree takes.</summary>
    public long Bytes { get; private set; }

    /// <summary>The size of its encoded entries.</summary>
    public long EntryBytes { get; private set; }

    /// <summary>Adds a live entry for a key that has none.</summary>
    public void Add(ReadOnlySpan<byte> key, long revision) => Change(key, new(revision));

    /// <summary>Ends the live entry of a key at a revision after its birth.</summary>
    public void End(ReadOnlySpan<byte> key, long revision) => Change(key, new(0, revision));

    /// <summary>Shows the changes to readers. Only the <see cref="EntryArena"/> calls it.</summary>
    public void Publish()
    {
        published = top.Node;
        isChanged = false;
    }

    private void NoteChange()
    {
        if (!isChanged)
        {
            isChanged = true;
            arena.Changed.Add(this);
        }
    }

    private void Change(ReadOnlySpan<byte> key, EntryLife life)
    {
        NoteChange();
        if (Change(ref top, key, life, isRightmost: true) is { } right)
        {
            EntryBranch grown = new() { Generation = arena.Building, Children = { top, right } };
            top = new(grown, [], grown.Summarize());
        }
    }

    /// <summary>Adds an entry to a subtree if its life is live, or else ends one. After a split, it returns the new right neighbour.</summary>
    private EntrySubtree? Change(ref EntrySubtree subtree, ReadOnlySpan<byte> key, EntryLife life, bool isRightmost)
    {
        if (subtree.Node is EntryLeaf)
        {
            return life.IsLive ? Insert(ref subtree, key, life, isRightmost) : SetDeath(ref subtree, key, life.Death);
        }

        EntryBranch branch = arena.Own((EntryBranch)subtree.Node);
        int child = branch.ChildOf(key, isLast: true);
        long newestBefore = branch.Span[child].Summary.NewestBirth;
        isRightmost &= child == branch.Children.Count - 1;
        EntrySubtree? added = Change(ref branch.Span[child], key, life, isRightmost);
        bool mayHaveEndedNewest =
            newestBefore == subtree.Summary.NewestBirth && branch.Span[child].Summary.NewestBirth < newestBefore;
        if (added is not null)
        {
            branch.Children.Insert(child + 1, added.Value);
        }

        // Summing up all children is needed only after a split, or if the entry with the newest birth may have ended.
        EntrySubtree? right = branch.Children.Count == EntryBranch.Width ? Split(branch) : null;
        EntrySummary summary =
            right is not null || mayHaveEndedNewest ? branch.Summarize()
            : life.IsLive ? subtree.Summary.With(life)
            : subtree.Summary.WithEnd(life.Death);
        subtree = new(branch, subtree.Separator, summary);
        return right;
    }

    private EntrySubtree Split(EntryBranch branch)
    {
        const int Half = EntryBranch.Width / 2;
        EntryBranch right = new() { Generation = arena.Building };
        right.Children.AddRange(branch.Span[Half..]);
        branch.Children.RemoveRange(Half, Half);

        // The separator moves up, so that each is counted once in the size of the tree.
        byte[] separator = right.Children[0].Separator;
        right.Children[0] = right.Children[0] with { Separator = [] };
        return new(right, separator, right.Summarize());
    }

    private EntrySubtree? Insert(ref EntrySubtree leaf, ReadOnlySpan<byte> key, EntryLife life, bool isRightmost)
    {
        ReadOnlySpan<byte> entries = ((EntryLeaf)leaf.Node).Entries;
        EntryPlace place = EntryPlace.Find(entries, key);
        ArrayBufferWriter<byte> draft = BeginDraft([]);
        EntryLeaf.Write(draft, key, place.Shared, life);

        // The next key may share more with the new one than it did with its old neighbour.
        EntryReader next = ReaderAt(entries[place.Start..], key);
        bool isAtEnd = !next.MoveNext();
        if (!isAtEnd)
        {
            EntryLeaf.Write(draft, next.Key, next.Key.CommonPrefixLength(key), next.Life);
        }

        // Ascending keys, such as dates, would leave each leaf half empty for ever after an even split.
        int splitAt = isAtEnd && isRightmost ? place.Start : (place.Start + draft.WrittenCount + next.Rest.Length) / 2;
        return Splice(ref leaf, entries[..place.Start], next.Rest, leaf.Summary.With(life), splitAt);
    }

    private EntrySubtree? SetDeath(ref EntrySubtree leaf, ReadOnlySpan<byte> key, long death)
    {
        ReadOnlySpan<byte> entries = ((EntryLeaf)leaf.Node).Entries;
        EntryPlace place = EntryPlace.Find(entries, key);
        if (!place.IsLive)
        {
            throw new InvalidOperationException("an index lacks an entry that the tail of a record names");
        }

        EntryReader entry = ReaderAt(entries[place.Start..], key);
        _ = entry.MoveNext();
        EntryLeaf.Write(BeginDraft([]), key, entry.Shared, entry.Life with { Death = death });
        EntrySummary? summary = entry.Life.Birth < leaf.Summary.NewestBirth ? leaf.Summary.WithEnd(death) : null;
        return Splice(ref leaf, entries[..place.Start], entry.Rest, summary, splitAt: entries.Length / 2);
    }

    /// <summary>Returns a reader that starts at the place of a key. What the entry there shares with its neighbour, the key has too.</summary>
    private static EntryReader ReaderAt(ReadOnlySpan<byte> entries, scoped ReadOnlySpan<byte> key)
    {
        key.CopyTo(EntryReader.BufferOfThread);
        return new(entries);
    }

    private ArrayBufferWriter<byte> BeginDraft(ReadOnlySpan<byte> first)
    {
        arena.Draft.ResetWrittenCount();
        arena.Draft.Write(first);
        return arena.Draft;
    }

    /// <summary>Puts the draft between two parts of a leaf. If that is too large, the result is a leaf with its second part.</summary>
    /// <param name="leaf">The leaf.</param>
    /// <param name="before">The start of its entries, which stays.</param>
    /// <param name="behind">The end of its entries, which stays.</param>
    /// <param name="summary">The summary of the new content, or null if it must be computed.</param>
    /// <param name="splitAt">About the offset in the new content at which to split it.</param>
    private EntrySubtree? Splice(
        ref EntrySubtree leaf,
        ReadOnlySpan<byte> before,
        ReadOnlySpan<byte> behind,
        EntrySummary? summary,
        int splitAt
    )
    {
        ReadOnlySpan<byte> middle = arena.Draft.WrittenSpan;
        if (before.Length + middle.Length + behind.Length <= EntryLeaf.FullBytes)
        {
            EntryLeaf changed = Fill((EntryLeaf)leaf.Node, middle, before, behind);
            leaf = new(changed, leaf.Separator, summary ?? changed.Summarize());
            return null;
        }

        ReadOnlySpan<byte> entries = (byte[])[.. before, .. middle, .. behind];
        EntrySubtree? right = CutOff(ref entries, splitAt);
        EntryLeaf left = Fill((EntryLeaf)leaf.Node, entries);
        leaf = new(left, leaf.Separator, left.Summarize());
        return right;
    }

    /// <summary>Moves the entries from about an offset on into a new leaf. Returns null if there is only one entry.</summary>
    private EntrySubtree? CutOff(ref ReadOnlySpan<byte> entries, int splitAt)
    {
        EntryReader entry = new(entries);
        _ = entry.MoveNext();
        while (!entry.Rest.IsEmpty)
        {
            int offset = entries.Length - entry.Rest.Length;
            _ = entry.MoveNext();
            if (offset < splitAt && !entry.Rest.IsEmpty)
            {
                continue;
            }

            ArrayBufferWriter<byte> second = new();
            EntryLeaf.Write(second, entry.Key, shared: 0, entry.Life);
            second.Write(entry.Rest);
            byte[] separator = entry.Key.ToArray();
            AddBytes(separator.Length);
            entries = entries[..offset];
            EntryLeaf right = Fill(new() { Generation = arena.Building }, second.WrittenSpan);
            return new(right, separator, right.Summarize());
        }

        return null;
    }

    /// <summary>Returns a leaf to be used in place of <paramref name="old"/>. It has these entries, between two parts of the old ones.</summary>
    private EntryLeaf Fill(
        EntryLeaf old,
        ReadOnlySpan<byte> entries,
        ReadOnlySpan<byte> before = default,
        ReadOnlySpan<byte> behind = default
    )
    {
        AddBytes(-old.MemoryBytes, -old.Entries.Length);
        EntryLeaf own = arena.Replace(old);
        own.Assign(before, entries, behind);
        AddBytes(own.MemoryBytes, own.Entries.Length);
        return own;
    }

    private void AddBytes(long bytes, long ofEntries = 0)
    {
        EntryBytes += ofEntries;
        arena.EntryBytes += ofEntries;
        Bytes += bytes;
        arena.Bytes += bytes;
    }
}
