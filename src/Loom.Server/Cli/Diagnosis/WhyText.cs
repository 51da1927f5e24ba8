using System.Globalization;
using Loom.Client.Protos.Admin;
using Loom.Server.Cli.Shell;

namespace Loom.Server.Cli.Diagnosis;

/// <summary>Slow writes for people: a block for each. With <c>-o plain</c>, one line for each.</summary>
internal static class WhyText
{
    public static void Write(DataWriter data, IReadOnlyList<SlowWrite> writes)
    {
        if (data.Mode == OutputMode.Plain)
        {
            data.Table([], [.. writes.Select(PlainRow)]);
            return;
        }

        for (int i = 0; i < writes.Count; i++)
        {
            if (i > 0)
            {
                data.Line("");
            }

            Write(data, writes[i]);
        }
    }

    public static string Began(SlowWrite write) =>
        DateTimeOffset
            .FromUnixTimeMilliseconds(write.BeganUnixMs)
            .ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);

    private static void Write(DataWriter data, SlowWrite write)
    {
        string key = write.Key.IsEmpty ? "" : " " + DataWriter.Printable(write.Key.Memory);
        data.Line(
            $"{Time(write.DurationMs)}: {write.Operation}{key} ({write.Size} bytes) on {write.Member} at {Began(write)}"
        );
        data.Fact("cause", write.Explanation);
        data.Fact("advice", write.Advice);
        if (write.Failure.Length > 0)
        {
            data.Fact("error", write.Failure);
        }

        if (write.Stages.Count > 0)
        {
            data.Fact(
                "stages",
                string.Join(", ", write.Stages.Select(stage => $"{stage.Name} {Time(stage.DurationMs)}"))
            );
        }

        if (write.TraceId.Length > 0)
        {
            data.Fact("trace", write.TraceId);
        }

        foreach (SlowWriteMember silent in write.Members.Where(member => member.Problem.Length > 0))
        {
            data.Fact("no figures", silent.Problem);
        }

        if (write.Members.Count > 0)
        {
            data.Table(
                ["MEMBER", "DATACENTER", "ROLE", "NETWORK", "DISK", "ON DISK AFTER"],
                [.. write.Members.Select(member => MemberRow(member, write.Leader))]
            );
        }
    }

    private static string[] MemberRow(SlowWriteMember member, string leader) =>
        [
            member.Name,
            member.Datacenter,
            member.Name == leader ? "leader" : member.Role,
            member.HasNetworkMs && member.Name != leader ? Time(member.NetworkMs) : "-",
            member.HasDiskMs ? Time(member.DiskMs) : "-",
            member switch
            {
                { HasDurableAfterMs: true } => Time(member.DurableAfterMs),
                { HasAcknowledgedAfterMs: true } => "at most " + Time(member.AcknowledgedAfterMs),
                { Durable: true } => "yes, time not known",
                { Problem.Length: > 0 } => "not known",
                _ => "not when asked",
            },
        ];

    private static string[] PlainRow(SlowWrite write) =>
        [
            Began(write),
            write.DurationMs.ToString("0.0", CultureInfo.InvariantCulture),
            write.Member,
            write.Operation,
            DataWriter.Printable(write.Key.Memory),
            write.Cause,
            write.CauseMember,
            write.Explanation,
            write.Advice,
        ];

    private static string Time(double milliseconds) =>
        string.Create(CultureInfo.InvariantCulture, $"{milliseconds:0.0} ms");
}
