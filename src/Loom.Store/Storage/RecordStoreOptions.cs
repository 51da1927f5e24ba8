using Loom.Store.Repair;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Loom.Store.Storage;

/// <summary>Settings of the record store. Sizes are powers of two, in bytes.</summary>
internal sealed record RecordStoreOptions
{
    /// <summary>
    /// The newest records stay in this much memory; older ones are read from the disk (or the page cache). Pages are
    /// allocated when first used and never returned.
    /// </summary>
    public long MemoryBytes { get; set; } = 64L << 20;

    /// <summary>
    /// Unit of flushing. A record must fit into a page, so it stays above the limit of a request by far.
    /// </summary>
    public long PageBytes { get; set; } = 4L << 20;

    /// <summary>
    /// How long FASTER may take to begin a checkpoint: it waits for nothing but threads that are inside of it for
    /// microseconds (N3). In milliseconds.
    /// </summary>
    public int FenceMilliseconds { get; set; } = 10_000;

    /// <summary>
    /// How long a store that closes waits for its threads, which a hanging disk holds up (N5). In milliseconds.
    /// After that the directory stays locked for the life of the process, so one slow flush of a busy disk must fit.
    /// </summary>
    public int CloseMilliseconds { get; set; } = 4000;

    /// <summary>
    /// Size of a file. Space is given back in whole files; there are as many as this goes into the data.
    /// </summary>
    public long SegmentBytes { get; set; } = 16L << 20;

    /// <summary>
    /// Space that is taken ahead of what is needed: on a full disk it serves what makes space, deletes above all (S6).
    /// </summary>
    public long ReserveBytes { get; set; } = 16L << 20;

    /// <summary>The other members, which have copies of the records. Null: they are not known yet. Any thread.</summary>
    public Func<IReadOnlyList<CopySource>?> Sources { get; set; } = static () => [];

    /// <summary>
    /// How long a lost record keeps its page from being given back, in milliseconds. Then a stub takes its place. Until
    /// then it is read again and again, because a disk may recover.
    /// </summary>
    public int KeepLostMilliseconds { get; set; } = 60_000;

    /// <summary>From the start to the first scrub, in milliseconds.</summary>
    public int FirstScrubMilliseconds { get; set; } = 60_000;

    /// <summary>From the end of one scrub to the next, in milliseconds.</summary>
    public int ScrubMilliseconds { get; set; } = 24 * 3_600_000;

    /// <summary>How fast a scrub reads: 8 GB take a quarter of an hour.</summary>
    public int ScrubBytesPerSecond { get; set; } = 8 << 20;

    /// <summary>Is told of damage.</summary>
    public ILogger Log { get; set; } = NullLogger.Instance;

    /// <summary>For tests: throws in place of a full disk; the address up to which space is asked for.</summary>
    public Action<long>? BeforeAllocate { get; set; }
}
