using System.Globalization;
using Loom.Server.Cli.Shell;

namespace Loom.Server.Cli.Diagnosis;

/// <summary>
/// Prints slow writes for people, with a block for each. With <c>-o plain</c>, it prints one line for each.
/// </summary>
internal static class WhyText
{
    public static void Write(DataWriter data, IReadOnlyList<WriteReport> writes)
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

    public static string Began(WriteReport write) =>
        write.Began.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);

    /// <summary>
    /// Returns the stages of a write in their order, with times that add up to its duration. There are none if they are
    /// not known.
    /// </summary>
    public static (string Name, TimeSpan Took)[] Stages(WriteReport write) =>
        write.Stages is { } stages
            ?
            [
                ("election", stages.Election),
                ("queue", stages.Queue),
                ("forward", stages.Forward),
                ("commit", stages.Commit),
                ("flush", stages.Flush),
                ("apply", stages.Apply),
            ]
            : [];

    public static string Word(Enum value) => value.ToString().ToLowerInvariant();

    private static void Write(DataWriter data, WriteReport write)
    {
        string key = write.Key.IsEmpty ? "" : " " + DataWriter.Printable(write.Key);
        data.Line(
            $"{Time(write.Duration)}: {write.Operation}{key} ({write.Bytes} bytes) on {write.Member} at {Began(write)}"
        );
        data.Fact("cause", write.Explanation);
        data.Fact("advice", write.Advice);
        data.Fact("error", write.Failure);
        if (write.Stages is not null)
        {
            data.Fact("stages", string.Join(", ", Stages(write).Select(stage => $"{stage.Name} {Time(stage.Took)}")));
        }

        data.Fact("trace", write.TraceId);
        foreach (MemberWrite silent in write.Members.Where(member => member.Problem is not null))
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

    private static string[] MemberRow(MemberWrite member, string leader) =>
        [
            member.Name,
            member.Datacenter,
            member.Name == leader ? "leader" : Word(member.Role),
            member.Network is { } network && member.Name != leader ? Time(network) : "-",
            member.Disk is { } disk ? Time(disk) : "-",
            member switch
            {
                { DurableAfter: { } after } => Time(after),
                { AcknowledgedAfter: { } after } => "at most " + Time(after),
                { IsDurable: true } => "yes, time not known",
                { Problem: not null } => "not known",
                _ => "not when asked",
            },
        ];

    private static string[] PlainRow(WriteReport write) =>
        [
            Began(write),
            write.Duration.TotalMilliseconds.ToString("0.0", CultureInfo.InvariantCulture),
            write.Member,
            write.Operation,
            DataWriter.Printable(write.Key),
            Word(write.Cause),
            write.CauseMember,
            write.Explanation,
            write.Advice,
        ];

    private static string Time(TimeSpan time) =>
        string.Create(CultureInfo.InvariantCulture, $"{time.TotalMilliseconds:0.0} ms");
}
