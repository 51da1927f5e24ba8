using System.Text.Json.Nodes;
using Loom.Server.Cli.Shell;

namespace Loom.Server.Cli.Diagnosis;

/// <summary>The JSON output of <c>loom why</c>. Values that are not known are left out.</summary>
internal sealed record WhyOutput(IEnumerable<SlowWriteOutput> Writes, IEnumerable<string> Problems) : IJsonOutput;

/// <summary>One slow write in the JSON output of <c>loom why</c>.</summary>
internal readonly struct SlowWriteOutput(WriteReport write)
{
    public string Began => WhyText.Began(write);
    public double DurationMs => write.Duration.TotalMilliseconds;
    public string Member => write.Member;
    public string Operation => write.Operation;
    public string? Key => write.Key.IsEmpty ? null : DataWriter.TryText(write.Key);
    public byte[]? KeyBase64 => DataWriter.TryBinary(write.Key);
    public int Size => write.Bytes;
    public long? Index => write.Index != 0 ? write.Index : null;
    public long? Term => write.Term != 0 ? write.Term : null;
    public string? Leader => DataWriter.NullIfEmpty(write.Leader);
    public string? Failure => write.Failure;
    public string Cause => WhyText.Word(write.Cause);
    public string? CauseMember => DataWriter.NullIfEmpty(write.CauseMember);
    public string? Explanation => DataWriter.NullIfEmpty(write.Explanation);
    public string? Advice => DataWriter.NullIfEmpty(write.Advice);
    public string? TraceId => write.TraceId;
    public NamedValues StagesMs =>
        new(WhyText.Stages(write).Select(stage => (stage.Name, JsonValue.Create(stage.Took.TotalMilliseconds))));
    public IEnumerable<SlowMemberOutput> Members => write.Members.Select(member => new SlowMemberOutput(member));
}

/// <summary>One member's part in a slow write, in the JSON output of <c>loom why</c>.</summary>
internal readonly struct SlowMemberOutput(MemberWrite member)
{
    public string Name => member.Name;
    public string Datacenter => member.Datacenter;
    public string Role => WhyText.Word(member.Role);
    public bool Durable => member.IsDurable;
    public double? DurableAfterMs => member.DurableAfter?.TotalMilliseconds;
    public double? AcknowledgedAfterMs => member.AcknowledgedAfter?.TotalMilliseconds;
    public double? NetworkMs => member.Network?.TotalMilliseconds;
    public double? DiskMs => member.Disk?.TotalMilliseconds;
    public string? Problem => member.Problem;
}
