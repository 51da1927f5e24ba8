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

    /// <summary>Adds an entry. If it is live, the key must have no other live entry.</summary>
    public void Add(ReadOnlySpan<byte> key, EntryLife life) => Change(key, life, isNew: true);

    /// <summary>Ends the live entry of a key at a revision after its birth.</summary>
    public void End(ReadOnlySpan<byte> key, long revision) => Change(key, new(0, revision), isNew: false);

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

    private void Change(ReadOnlySpan<byte> key, EntryLife life, bool isNew)
    {
        NoteChange();
        if (Change(ref top, key, life, isNew, isRightmost: true) is { } right)
        {
            EntryBranch grown = new() { Generation = arena.Building, Children = { top, right } };
            top = new(grown, [], grown.Summarize());
        }
    }

    /// <summary>Changes a subtree. If that splits it, the result is its new right neighbour.</summary>
    private EntrySubtree? Change(
        ref EntrySubtree subtree,
        ReadOnlySpan<byte> key,
        EntryLife life,
        bool isNew,
        bool isRightmost
    )
    {
        if (subtree.Node is EntryLeaf)
        {
            return isNew ? Insert(ref subtree, key, life, isRightmost) : SetDeath(ref subtree, key, life.Death);
        }

        EntryBranch branch = arena.Own((EntryBranch)subtree.Node);
        int child = branch.ChildOf(key, isLast: true);
        isRightmost &= child == branch.Children.Count - 1;
        if (Change(ref branch.Span[child], key, life, isNew, isRightmost) is { } added)
        {
            branch.Children.Insert(child + 1, added);
        }

        EntrySubtree? right = branch.Children.Count == EntryBranch.Width ? Split(branch) : null;
        EntrySummary summary = isNew && right is null ? subtree.Summary.With(life) : branch.Summarize();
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
        EntryReader next = new(entries);
        int offset = 0;
        int shared = 0;
        while (next.MoveNext())
        {
            int common = next.Key.CommonPrefixLength(key);
            int order = ByteAt(next.Key, common) - ByteAt(key, common);
            if (order > 0 || (order == 0 && !life.IsLive))
            {
                break;
            }

            while (next.TrySkip(common))
            {
                // This entry is before the new one too.
            }

            shared = common;
            offset = entries.Length - next.Rest.Length;
        }

        ArrayBufferWriter<byte> draft = BeginDraft(entries[..offset]);
        EntryLeaf.Write(draft, key, shared, life);
        bool isAtEnd = offset == entries.Length;
        if (!isAtEnd)
        {
            // The next key may share more with the new one than it did with its old neighbour.
            EntryLeaf.Write(draft, next.Key, next.Key.CommonPrefixLength(key), next.Life);
            draft.Write(next.Rest);
        }

        // Ascending keys, such as dates, would leave each leaf half empty for ever after an even split.
        int splitAt = isAtEnd && isRightmost ? offset : draft.WrittenCount / 2;
        return StoreDraft(ref leaf, leaf.Summary.With(life), splitAt);
    }

    /// <summary>Returns a byte of a key, or -1 behind its end, where it sorts before all longer keys.</summary>
    private static int ByteAt(ReadOnlySpan<byte> key, int position) => position < key.Length ? key[position] : -1;

    private EntrySubtree? SetDeath(ref EntrySubtree leaf, ReadOnlySpan<byte> key, long death)
    {
        ReadOnlySpan<byte> entries = ((EntryLeaf)leaf.Node).Entries;
        EntrySummary summary = EntrySummary.Empty;
        int offset = 0;
        for (EntryReader entry = new(entries); entry.MoveNext(); offset = entries.Length - entry.Rest.Length)
        {
            EntryLife life = entry.Life;
            if (life.IsLive && entry.Key.SequenceEqual(key))
            {
                life = life with { Death = death };
                ArrayBufferWriter<byte> draft = BeginDraft(entries[..offset]);
                EntryLeaf.Write(draft, key, entry.Shared, life);
                draft.Write(entry.Rest);
                if (life.Birth < leaf.Summary.NewestBirth)
                {
                    // The newest birth stays, so the rest of the leaf need not be read.
                    summary = leaf.Summary.With(life) with { Live = leaf.Summary.Live - 1 };
                    break;
                }
            }

            summary = summary.With(life);
            int common = entry.Key.CommonPrefixLength(key);
            while (entry.TrySkip(common))
            {
                summary = summary.With(entry.Life);
            }
        }

        return summary.Live == leaf.Summary.Live - 1
            ? StoreDraft(ref leaf, summary, splitAt: entries.Length / 2)
            : throw new InvalidOperationException("an index lacks an entry that the tail of a record names");
    }

    private ArrayBufferWriter<byte> BeginDraft(ReadOnlySpan<byte> first)
    {
        arena.Draft.ResetWrittenCount();
        arena.Draft.Write(first);
        return arena.Draft;
    }

    /// <summary>Makes the draft the content of a leaf. If it is too large, the result is a leaf with its second part.</summary>
    private EntrySubtree? StoreDraft(ref EntrySubtree leaf, EntrySummary summary, int splitAt)
    {
        ReadOnlySpan<byte> entries = arena.Draft.WrittenSpan;
        EntrySubtree? right = entries.Length > EntryLeaf.FullBytes ? CutOff(ref entries, splitAt) : null;
        EntryLeaf own = Fill((EntryLeaf)leaf.Node, entries);
        leaf = new(own, leaf.Separator, right is null ? summary : own.Summarize());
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

    /// <summary>Returns a leaf with these entries, to be used in place of <paramref name="old"/>.</summary>
    private EntryLeaf Fill(EntryLeaf old, ReadOnlySpan<byte> entries)
    {
        AddBytes(-old.MemoryBytes, -old.Entries.Length);
        EntryLeaf own = arena.Replace(old);
        own.Assign(entries);
        AddBytes(own.MemoryBytes, entries.Length);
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
