using Loom.Store.Repair;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Loom.Store.Storage;

/// <summary>The settings of the record store. Sizes are in bytes, and are powers of two.</summary>
internal sealed record RecordStoreOptions
{
    /// <summary>
    /// The memory for the newest records. Older ones are read from the disk or the kernel's page cache. Pages are
    /// allocated when they are first used, and are never released.
    /// </summary>
    public long MemoryBytes { get; set; } = 64L << 20;

    /// <summary>
    /// The size of a page, which is the unit in which FASTER writes its log. A record must fit into a page, so keep it
    /// far above the limit of a request.
    /// </summary>
    public long PageBytes { get; set; } = 4L << 20;

    /// <summary>
    /// How long FASTER may take to start a checkpoint, in milliseconds. It waits only for threads that are inside
    /// FASTER, which takes microseconds (rule N3).
    /// </summary>
    public int FenceMilliseconds { get; set; } = 10_000;

    /// <summary>
    /// How long a closing store waits for threads that a hanging disk holds up, in milliseconds (rule N5). After that,
    /// the directory stays locked until the process ends, so the time must allow for one slow flush of a busy disk.
    /// </summary>
    public int CloseMilliseconds { get; set; } = 4000;

    /// <summary>
    /// The size of a record file. Space is freed only in whole files, and a smaller size means more files.
    /// </summary>
    public long SegmentBytes { get; set; } = 16L << 20;

    /// <summary>
    /// The disk space that is allocated ahead of need. On a full disk it serves the operations that free space, above
    /// all deletes (rule S6).
    /// </summary>
    public long ReserveBytes { get; set; } = 16L << 20;

    /// <summary>
    /// Returns the other members, from which damaged records can be fetched, or null if they are not known yet. It is
    /// called from any thread.
    /// </summary>
    public Func<IReadOnlyList<CopySource>?> Sources { get; set; } = static () => [];

    /// <summary>
    /// How long a lost record keeps its page from being reclaimed, in milliseconds. After that, a stub replaces the
    /// record. Until then the record is read again and again, because a disk may recover.
    /// </summary>
    public int KeepLostMilliseconds { get; set; } = 60_000;

    /// <summary>
    /// The time from the store's start until it first verifies all records in the background (a scrub), in
    /// milliseconds.
    /// </summary>
    public int FirstScrubMilliseconds { get; set; } = 60_000;

    /// <summary>
    /// The time from the end of one background verification of all records (a scrub) to the start of the next, in
    /// milliseconds.
    /// </summary>
    public int ScrubMilliseconds { get; set; } = 24 * 3_600_000;

    /// <summary>
    /// The rate at which the background verification of all records (a scrub) reads. At the default rate, 8 GB take
    /// about a quarter of an hour.
    /// </summary>
    public int ScrubBytesPerSecond { get; set; } = 8 << 20;

    /// <summary>The logger to which damage and repairs are reported.</summary>
    public ILogger Log { get; set; } = NullLogger.Instance;

    /// <summary>
    /// For tests: is called with the address up to which space is allocated, and may throw to simulate a full disk.
    /// </summary>
    public Action<long>? BeforeAllocate { get; set; }
}
