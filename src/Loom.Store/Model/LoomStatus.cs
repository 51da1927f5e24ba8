using Loom.Raft;
using Loom.Store.Model;

namespace Loom.Administration;

/// <summary>State of a replica of the store.</summary>
public sealed record LoomStatus
{
    /// <summary>The consensus part.</summary>
    public required RaftNodeStatus Raft { get; init; }

    /// <summary>The configuration in force here: members, datacenters, roles.</summary>
    public required Raft.Configuration Configuration { get; init; }

    /// <summary>Current revision of this replica.</summary>
    public required Revision Revision { get; init; }

    /// <summary>Compacted revision, -1 when never compacted.</summary>
    public Revision CompactRevision { get; init; } = new(-1);

    /// <summary>
    /// Grows whenever this state is taken up again from a backup, in a new cluster: a revision that another epoch named
    /// is not of this history, even where the numbers fit.
    /// </summary>
    public long Epoch { get; init; }

    /// <summary>The alarms that are active, as applied here, by kind and member.</summary>
    public IReadOnlyList<Alarm> Alarms { get; init; } = [];

    /// <summary>
    /// Why puts are refused on this member, with <see cref="LoomErrorCode.NoSpace"/>, for the sake of disks; null: they
    /// are not. (An alarm may refuse them as well.)
    /// </summary>
    public string? SpaceRefusal { get; init; }

    /// <summary>Most bytes of state, compared with <see cref="SizeInUseBytes"/>; 0: no limit.</summary>
    public long QuotaBytes { get; init; }

    /// <summary>Free bytes of the data directory's file system; -1: not known.</summary>
    public long DiskFreeBytes { get; init; } = -1;

    /// <summary>Live keys.</summary>
    public long Keys { get; init; }

    /// <summary>Watches that are open on this member.</summary>
    public int Watches { get; init; }

    /// <summary>Versions of keys that are not compacted, deletions too. All beyond <see cref="Keys"/> are history.</summary>
    public long Versions { get; init; }

    /// <summary>Bytes held by records.</summary>
    public long SizeBytes { get; init; }

    /// <summary>Bytes of live records.</summary>
    public long SizeInUseBytes { get; init; }

    /// <summary>
    /// What an operator should mend on this member while it still works, in whole sentences. Examples are a peer
    /// certificate that expires within 30 days, and scheduled backups that fail. Empty: nothing.
    /// </summary>
    public IReadOnlyList<string> Warnings { get; init; } = [];

    /// <summary>The damaged records of this replica.</summary>
    internal DamageReport Damage { get; init; } = DamageReport.None;

    /// <summary>What may be lost: "You can lose any one datacenter." (PlacementProof).</summary>
    public string Placement { get; init; } = "";
}
