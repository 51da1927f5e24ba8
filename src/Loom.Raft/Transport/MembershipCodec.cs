using Loom.Raft.Proposals;

namespace Loom.Raft.Transport;

/// <summary>
/// Encodes and decodes the membership changes that a member forwards to the leader, and their outcomes. The <c>tag</c>
/// pairs an outcome with its request, <c>since</c> is the log index of the configuration that was committed when the
/// caller asked, and <c>risk</c> is the caller's reason for accepting a risky change:
/// <code>
/// change  = term i64 | tag u64 | since i64 | risk text (empty: none) | count u32
///           { kind u8 | id u64 | name text | datacenter text | role u8 | peer URLs texts }*
///           then, if it changes a setting: name text | value text
/// outcome = term i64 | tag u64 | error u8 | refusal u8 | reason text | index i64
/// </code>
/// </summary>
internal static class MembershipCodec
{
    private const int LeastStep = 1 + 8 + 4 + 4 + 1 + 4;

    public static void Encode(WireWriter writer, ForwardChange message)
    {
        writer.Int64(message.Term);
        writer.UInt64(message.Tag);
        writer.Int64(message.Since);
        writer.Text(message.Change.AcceptRisk ?? "");
        writer.UInt32((uint)message.Change.Steps.Count);
        foreach (MemberStep step in message.Change.Steps)
        {
            writer.Byte((byte)step.Kind);
            writer.UInt64(step.Id.Value);
            writer.Text(step.Name);
            writer.Text(step.Datacenter);
            writer.Byte((byte)step.Role);
            writer.Texts(step.PeerUrls);
        }

        if (message.Change.Setting is (string name, string value))
        {
            writer.Text(name);
            writer.Text(value);
        }
    }

    public static void Encode(WireWriter writer, ForwardChangeOutcome message)
    {
        writer.Int64(message.Term);
        writer.UInt64(message.Tag);
        writer.Byte((byte)message.Outcome.Error);
        writer.Byte((byte)message.Outcome.Refusal);
        writer.Text(message.Outcome.Reason);
        writer.Int64(message.Outcome.Index);
    }

    /// <summary>Decodes a change, from the bytes after the sender and the receiver.</summary>
    /// <exception cref="WireException">The bytes are not a valid change.</exception>
    public static ForwardChange DecodeChange(ref WireReader reader, MemberId from, MemberId to)
    {
        long term = reader.Int64();
        ulong tag = reader.UInt64();
        long since = reader.Int64();
        string risk = reader.Text();
        MemberStep[] steps = reader.List(LeastStep, DecodeStep);
        (string, string)? setting = reader.Remaining > 0 ? (reader.Text(), reader.Text()) : null;
        reader.End();
        return new ForwardChange(
            from,
            to,
            term,
            tag,
            since,
            new MembershipChange(steps) { AcceptRisk = risk.Length == 0 ? null : risk, Setting = setting }
        );
    }

    /// <summary>Decodes the outcome of a change, from the bytes after the sender and the receiver.</summary>
    /// <exception cref="WireException">The bytes are not a valid outcome.</exception>
    public static ForwardChangeOutcome DecodeOutcome(ref WireReader reader, MemberId from, MemberId to)
    {
        long term = reader.Int64();
        ulong tag = reader.UInt64();
        MembershipOutcome outcome = new(
            (RaftErrorCode)reader.Byte(),
            (MembershipRefusal)reader.Byte(),
            reader.Text(),
            reader.Int64()
        );
        reader.End();
        return new ForwardChangeOutcome(from, to, term, tag, outcome);
    }

    private static MemberStep DecodeStep(ref WireReader reader)
    {
        MemberStepKind kind = (MemberStepKind)reader.Byte();
        MemberId id = new(reader.UInt64());
        string name = reader.Text();
        string datacenter = reader.Text();
        MemberRole role = (MemberRole)reader.Byte();
        string[] urls = reader.Texts();
        return kind switch
        {
            MemberStepKind.Add => MemberStep.Add(id, name, datacenter, role, urls),
            MemberStepKind.Promote => MemberStep.Promote(id),
            MemberStepKind.Demote => MemberStep.Demote(id),
            MemberStepKind.Remove => MemberStep.Remove(id),
            MemberStepKind.Update => MemberStep.Update(id, urls),
            _ => throw new WireException($"unknown step {kind} of a change of the members"),
        };
    }
}
