using Loom.Raft;
using Loom.Raft.Log;
using Loom.Testing.Disk;

namespace Loom.Testing.Cluster;

/// <summary>
/// What outlives a crash of a member: the shipped log, in memory. A member writes and flushes each batch in one step, and
/// dies only between steps. So a power loss finds no entry, vote or commit hint in these files that it could take.
/// </summary>
internal sealed class MemberDisk(Member member, Configuration initial)
{
    public const ulong ClusterId = 0x7E57;

    private const string Directory = "raft";

    // Small, because a restart reads a whole segment.
    private static readonly DurableLogOptions Sizes = new()
    {
        SegmentBytes = 1024 * 1024,
        ZeroFillBytes = 0,
        SpareSegments = 1,
    };

    // The log is never cut: a member that was away finds all that it lacks, and needs no snapshot.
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
