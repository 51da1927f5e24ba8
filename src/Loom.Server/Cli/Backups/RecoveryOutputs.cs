using System.Text.Json;
using System.Text.Json.Serialization;
using Loom.Raft;
using Loom.Server.Cli.Shell;

namespace Loom.Server.Cli.Backups;

/// <summary>The JSON output of <c>loom verify</c>.</summary>
internal sealed record VerifyOutput(
    string Directory,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] string? Name,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] string? Token,
    string MemberId,
    string ClusterId,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] string? RestoredFrom,
    LogOutput? Log,
    IEnumerable<CheckpointOutput> Checkpoints,
    IEnumerable<string> Damage,
    bool WouldStart,
    string Start
) : IJsonOutput
{
    public static VerifyOutput Of(LoomDirectoryReport report) =>
        new(
            report.Path,
            report.Raft.Name,
            report.Raft.Token,
            $"{report.Raft.MemberId.Value:x}",
            $"{report.Raft.ClusterId:x}",
            report.Raft.RestoredFrom,
            report.Raft.Log is { } log ? LogOutput.Of(log) : null,
            report.Checkpoints.Select(one => new CheckpointOutput(one)),
            report.Damage,
            report.WouldStart,
            report.Start
        );
}

/// <summary>The Raft log in the JSON output of <c>loom verify</c>.</summary>
internal sealed record LogOutput(int Segments, long Bytes, long BaseIndex, long LastIndex, long CommitHint, long Term)
{
    public static LogOutput Of(RaftLogReport log) =>
        new(log.Segments, log.Bytes, log.BaseIndex, log.LastIndex, log.CommitHint, log.Term);
}

/// <summary>One checkpoint in the JSON output of <c>loom verify</c>.</summary>
internal readonly struct CheckpointOutput(CheckpointReport report)
{
    public string File => report.File;
    public long Index => report.Index;
    public long Term => report.Term;
    public bool Installed => report.IsInstalled;
    public long Revision => report.Revision;
    public long CompactRevision => report.CompactRevision;
    public long Keys => report.Keys;
    public long Records => report.Records;
    public long Bytes => report.Bytes;

    [JsonIgnore(Condition = JsonIgnoreCondition.Never)]
    public string? Damage => report.Damage;
}

/// <summary>
/// The JSON output of <c>loom recover</c>. <see cref="SurvivorJson"/> reads its directories back on another machine.
/// </summary>
internal sealed record RecoverOutput(
    JsonElement Directories,
    JsonElement Archives,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] string? Best,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] string? BestMachine,
    bool HasQuorum,
    bool MayLose,
    long CommittedRevision,
    IEnumerable<string> Missing,
    IEnumerable<string> NotExamined,
    IEnumerable<string> Open
) : IJsonOutput
{
    public static RecoverOutput Of(IReadOnlyList<LoomSurvivor> survivors, LoomRecoveryPlan plan) =>
        new(
            SurvivorJson.Of(survivors),
            SurvivorJson.Of(plan.Archives),
            plan.ForkedArchive is null ? plan.NewerArchive?.Place ?? plan.Best?.Path : null,
            plan.ForkedArchive is null ? plan.NewerArchive?.Machine ?? plan.Best?.Machine : null,
            plan.HasQuorum,
            plan.MayLose,
            plan.CommittedRevision,
            plan.Missing,
            plan.NotExamined,
            plan.Open
        );
}
