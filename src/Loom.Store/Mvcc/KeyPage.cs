namespace Loom.Store.Mvcc;

/// <summary>A key visitor that finds where the first page of a range ends. A page has at least one key.</summary>
/// <param name="keys">The max number of keys in the page.</param>
/// <param name="bytes">The size of records at which the page ends.</param>
internal struct KeyPage(int keys, long bytes) : IKeyVisitor
{
    /// <summary>The first key behind the page, or null if the page has the whole range.</summary>
    public byte[]? Next { get; private set; }

    /// <summary>Returns the part of the visited range that the page covers.</summary>
    public readonly KeyRange Within(KeyRange range) => Next is null ? range : range with { End = Next };

    public bool Visit(ReadOnlySpan<byte> key, in KeyHead head)
    {
        if (keys <= 0 || bytes <= 0)
        {
            Next = key.ToArray();
            return false;
        }

        keys--;
        bytes -= head.Mark.Bytes;
        return true;
    }
}
