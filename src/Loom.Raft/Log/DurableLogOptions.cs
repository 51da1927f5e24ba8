namespace Loom.Raft.Log;

/// <summary>
/// The sizes that a <see cref="DurableLog"/> works with. The product uses the defaults. The simulator uses small
/// values, so that it crosses each boundary often.
/// </summary>
internal sealed record DurableLogOptions
{
    /// <summary>
    /// The size of a segment file in bytes, a multiple of 4 KiB. A batch that is too large for a segment gets a larger
    /// one.
    /// </summary>
    public int SegmentBytes { get; init; } = 16 * 1024 * 1024;

    /// <summary>
    /// How many bytes of a segment are filled with zeros at a time, ahead of the writer. A flush of overwritten space
    /// is 1.3 to 1.6 times as fast as a flush of appended space.
    /// </summary>
    public int ZeroFillBytes { get; init; } = 1024 * 1024;

    /// <summary>
    /// The bytes of entries at which a batch is full, and the next one starts. An entry is never split, so the last
    /// entry of a batch may exceed this size.
    /// </summary>
    public int BatchBytes { get; init; } = 512 * 1024;

    /// <summary>
    /// The max bytes of entries that stay in memory once they are flushed and applied. Older entries are read back from
    /// the segments.
    /// </summary>
    public long TailBytes { get; init; } = 4 * 1024 * 1024;

    /// <summary>
    /// The max bytes of entries that stay in memory while they are not applied yet. Beyond this size, flushed entries
    /// leave memory even before they are applied. A member that catches up receives faster than it applies, and so fills
    /// this room. In a small heap it must therefore be small.
    /// </summary>
    public long UnappliedTailBytes { get; init; } =
        Math.Min(96 << 20, GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 32);

    /// <summary>
    /// The distance in bytes between the offsets in a segment file that the <see cref="SegmentIndex"/> remembers. A
    /// read scans forward from the nearest one.
    /// </summary>
    public int IndexStrideBytes { get; init; } = 64 * 1024;

    /// <summary>
    /// The number of spare files that are kept with their disk space allocated. They are the log's reserve on a full
    /// disk (rule S6).
    /// </summary>
    public int SpareSegments { get; init; } = 2;

    /// <summary>
    /// The max number of freed segments that are kept beyond <see cref="SpareSegments"/>. A checkpoint frees several
    /// segments at once, and the log needs as many until the next one. Each that is deleted in between must be replaced
    /// by a new file, which is written twice: first with zeros, and then with entries.
    /// </summary>
    public int ExtraSpareSegments { get; init; } = 3;
}
