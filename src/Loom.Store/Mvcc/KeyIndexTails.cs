namespace Loom.Store.Mvcc;

// This part holds what the indexes of maps need: the newest tail of each key, and the entries that follow from tails.
internal sealed partial class KeyIndex
{
    private readonly TailSlab tails = new();

    public SecondaryIndexes Secondary { get; } = new();

    public OldTails OldTails { get; } = new();

    /// <summary>Returns a copy of the tail of a key's newest version. Only the writer calls it.</summary>
    public byte[] TailOf(ReadOnlySpan<byte> key) =>
        Find(key) is not EntrySlab.None and int entry ? tails.Read(entries.TailOf(entry)).ToArray() : [];

    /// <summary>Sets the tail of the version that was just added, which may be empty. Only the writer calls it.</summary>
    public void SetTail(ReadOnlySpan<byte> key, ReadOnlySpan<byte> tail)
    {
        if (tails.UsedBlocks > 0 || !tail.IsEmpty)
        {
            ref int block = ref entries.TailOf(Find(key));
            OldTails.Add(newest.Main, tails.Free(block));
            block = tails.Add(tail);
        }
    }
}
