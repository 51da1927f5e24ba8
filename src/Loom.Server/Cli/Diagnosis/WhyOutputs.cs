using System.Text.Json.Nodes;
using Loom.Client.Protos.Admin;
using Loom.Server.Cli.Shell;

namespace Loom.Server.Cli.Diagnosis;

/// <summary>Slow writes for programs. What is not known is left out.</summary>
internal sealed record WhyOutput(IEnumerable<SlowWriteOutput> Writes, IEnumerable<string> Problems) : IJsonOutput;

internal sealed record SlowWriteOutput(
    string Began,
    double DurationMs,
    string Member,
    string Operation,
    string? Key,
    byte[]? KeyBase64,
    int Size,
    long? Index,
    long? Term,
    string? Leader,
    string? Failure,
    string? Cause,
    string? CauseMember,
    string? Explanation,
    string? Advice,
    string? TraceId,
    NamedValues StagesMs,
    IEnumerable<SlowMemberOutput> Members
)
{
    public static SlowWriteOutput Of(SlowWrite write) =>
        new(
            WhyText.Began(write),
            write.DurationMs,
            write.Member,
            write.Operation,
            write.Key.IsEmpty ? null : DataWriter.TryText(write.Key.Memory),
            DataWriter.TryBinary(write.Key.Memory),
            write.Size,
            write.Index != 0 ? write.Index : null,
            write.Term != 0 ? write.Term : null,
            DataWriter.NullIfEmpty(write.Leader),
            DataWriter.NullIfEmpty(write.Failure),
            DataWriter.NullIfEmpty(write.Cause),
            DataWriter.NullIfEmpty(write.CauseMember),
            DataWriter.NullIfEmpty(write.Explanation),
            DataWriter.NullIfEmpty(write.Advice),
            DataWriter.NullIfEmpty(write.TraceId),
            new NamedValues(write.Stages.Select(stage => (stage.Name, JsonValue.Create(stage.DurationMs)))),
            write.Members.Select(SlowMemberOutput.Of)
        );
}

internal sealed record SlowMemberOutput(
    string Name,
    string Datacenter,
    string Role,
    bool Durable,
    double? DurableAfterMs,
    double? AcknowledgedAfterMs,
    double? NetworkMs,
    double? DiskMs,
    string? Problem
)
{
    public static SlowMemberOutput Of(SlowWriteMember member) =>
        new(
            member.Name,
            member.Datacenter,
            member.Role,
            member.Durable,
            member.HasDurableAfterMs ? member.DurableAfterMs : null,
            member.HasAcknowledgedAfterMs ? member.AcknowledgedAfterMs : null,
            member.HasNetworkMs ? member.NetworkMs : null,
            member.HasDiskMs ? member.DiskMs : null,
            DataWriter.NullIfEmpty(member.Problem)
        );
}
