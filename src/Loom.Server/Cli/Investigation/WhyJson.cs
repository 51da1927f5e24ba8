using System.Text.Json;
using Loom.AspNetCore.Admin.Protos;
using Loom.Server.Cli.Output;

namespace Loom.Server.Cli.Investigation;

/// <summary>Slow writes for programs. What is not known is left out.</summary>
internal static class WhyJson
{
    public static void Write(Utf8JsonWriter json, SlowestWritesResponse slow)
    {
        json.WriteStartArray("writes");
        foreach (SlowWrite write in slow.Writes)
        {
            Write(json, write);
        }

        json.WriteEndArray();
        DataWriter.Texts(json, "problems", slow.Problems);
    }

    private static void Write(Utf8JsonWriter json, SlowWrite write)
    {
        json.WriteStartObject();
        json.WriteString("began", WhyText.Began(write));
        json.WriteNumber("duration_ms", write.DurationMs);
        json.WriteString("member", write.Member);
        json.WriteString("operation", write.Operation);
        if (!write.Key.IsEmpty)
        {
            DataWriter.Bytes(json, "key", write.Key);
        }

        json.WriteNumber("size", write.Size);
        Number(json, "index", write.Index != 0, write.Index);
        Number(json, "term", write.Term != 0, write.Term);
        Text(json, "leader", write.Leader);
        Text(json, "failure", write.Failure);
        Text(json, "cause", write.Cause);
        Text(json, "cause_member", write.CauseMember);
        Text(json, "explanation", write.Explanation);
        Text(json, "advice", write.Advice);
        Text(json, "trace_id", write.TraceId);
        json.WriteStartObject("stages_ms");
        foreach (SlowWriteStage stage in write.Stages)
        {
            json.WriteNumber(stage.Name, stage.DurationMs);
        }

        json.WriteEndObject();
        json.WriteStartArray("members");
        foreach (SlowWriteMember member in write.Members)
        {
            Write(json, member);
        }

        json.WriteEndArray();
        json.WriteEndObject();
    }

    private static void Write(Utf8JsonWriter json, SlowWriteMember member)
    {
        json.WriteStartObject();
        json.WriteString("name", member.Name);
        json.WriteString("datacenter", member.Datacenter);
        json.WriteString("role", member.Role);
        json.WriteBoolean("durable", member.Durable);
        Number(json, "durable_after_ms", member.HasDurableAfterMs, member.DurableAfterMs);
        Number(json, "acknowledged_after_ms", member.HasAcknowledgedAfterMs, member.AcknowledgedAfterMs);
        Number(json, "network_ms", member.HasNetworkMs, member.NetworkMs);
        Number(json, "disk_ms", member.HasDiskMs, member.DiskMs);
        Text(json, "problem", member.Problem);
        json.WriteEndObject();
    }

    private static void Number(Utf8JsonWriter json, string name, bool isKnown, double value)
    {
        if (isKnown)
        {
            json.WriteNumber(name, value);
        }
    }

    private static void Text(Utf8JsonWriter json, string name, string text)
    {
        if (text.Length > 0)
        {
            json.WriteString(name, text);
        }
    }
}
