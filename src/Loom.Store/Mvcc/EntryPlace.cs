namespace Loom.Store.Mvcc;

/// <summary>The place of a key in the entries of a leaf. The search compares the encoded keys, and decodes none.</summary>
/// <param name="Start">The offset of the key's live entry, or else of the first entry with a greater key, or the end.</param>
/// <param name="Shared">How many bytes the key shares with that of the entry before that place.</param>
/// <param name="IsLive">Whether the key has a live entry.</param>
internal readonly record struct EntryPlace(int Start, int Shared, bool IsLive)
{
    public static EntryPlace Find(ReadOnlySpan<byte> entries, ReadOnlySpan<byte> key)
    {
        int common = 0;
        for (ReadOnlySpan<byte> rest = entries; !rest.IsEmpty; )
        {
            int start = entries.Length - rest.Length;
            int shared = (int)Varint.Take(ref rest);

            // An entry that keeps the byte at which the previous one was smaller than the key is smaller too.
            int matched = common;
            int order = shared > common ? -1 : ZeroRuns.Compare(rest, key, from: shared, out matched);
            rest = rest[ZeroRuns.SizeOf(rest)..];
            Varint.Skip(ref rest);
            bool isLive = rest[0] == 0;
            Varint.Skip(ref rest);
            if (order > 0 || (order == 0 && isLive))
            {
                return new(start, common, IsLive: order == 0);
            }

            common = matched;
        }

        return new(entries.Length, common, IsLive: false);
    }
}
