using Loom.Raft;
using Loom.Raft.Log;
using Loom.Testing.Disk;

namespace Loom.Testing.Cluster;

/// <summary>The disk of one member, which survives its crash. It holds Loom's real log, in memory.</summary>
/// <remarks>
/// A member writes and flushes each batch in one step, and dies only between steps. So these files never have an
/// unflushed entry, vote or commit hint that a power loss could destroy.
/// </remarks>
internal sealed class MemberDisk(Member member, Configuration initial)
{
    public const ulong ClusterId = 0x7E57;

    private const string Directory = "raft";

    // The segments are small, because a restart reads a whole segment.
    private static readonly DurableLogOptions Sizes = new()
    {
        SegmentBytes = 1024 * 1024,
        ZeroFillBytes = 0,
        SpareSegments = 1,
    };

    // The log is never trimmed. So a member that was away finds all entries that it lacks, and needs no snapshot.
    private readonly MemoryFileSystem disk = new(capacityBytes: 1L << 30);

    public Member Member => member;

    /// <summary>How often the member was started.</summary>
    public ulong Starts { get; private set; }

    public RecoveredLog Open()
    {
        LogIdentity identity = new(ClusterId, member.Id);
        return ++Starts == 1
            ? LogDirectory.Create(disk, Directory, identity, initial, Starts, Sizes)
            : LogDirectory.Open(disk, Directory, identity, Starts, Sizes);
    }

    public static IOException Full(Exception cause) =>
        new("A store in memory keeps 1 GiB of writes at most. Write less, or test with a store on a disk", cause);
}
