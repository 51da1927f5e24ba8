using Loom.Raft.Consensus;
using Loom.Raft.Model;

namespace Loom.Raft.Log;

/// <summary>
/// The cluster and the member that own a log. Each segment's header and the file of the synced end record them, so that
/// another member's file is refused with an error that names its owner.
/// </summary>
internal readonly record struct LogIdentity(ulong ClusterId, MemberId MemberId);

/// <summary>A log that was just opened, and what its records say. All of it is flushed (rule L5).</summary>
/// <param name="Log">The log, ready for appends and reads. Dispose it last.</param>
/// <param name="HardState">The newest term and vote.</param>
/// <param name="CommitHint">The index up to which the log was known to be committed. It may be out of date, and is at
/// most the last index.</param>
/// <param name="Configurations">The configurations, from the one in force at the base to the newest. There is at least
/// one (rule L6).</param>
/// <param name="LastClusterTime">The cluster time in the last entry, or at the base if the log has no entries
/// (rule T5).</param>
internal sealed record RecoveredLog(
    DurableLog Log,
    HardState HardState,
    long CommitHint,
    IReadOnlyList<ConfigurationAt> Configurations,
    long LastClusterTime
)
{
    /// <summary>The last entry of this log that an earlier process has applied, or null if that is not known.</summary>
    public AppliedMark? Applied { get; init; }

    public LogSummary Summary => new(Configurations, CommitHint, Log.LastIndex);
}

/// <summary>The facts about its log that a member reports to its peers.</summary>
internal sealed record LogSummary(IReadOnlyList<ConfigurationAt> Configurations, long CommitHint, long LastIndex);
