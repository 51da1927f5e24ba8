using System.CommandLine;
using Google.Protobuf.Collections;
using Loom.Client.Protos.Admin;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Diagnosis;

/// <summary>Defines <c>loom events</c>, which shows the events of all members in one list.</summary>
internal static class EventsCommand
{
    public static Command Create(CommandLineOptions common)
    {
        Command command = new("events", "Show elections, lost members, alarms and other events of all members");
        Option<string> since = command.Option<string>("--since", SinceOption.Help, helpName: "time", usual: "24h");
        return common.SetAction(command, async (parsed, session) =>
        {
            ListEventsRequest request = new() { SinceMicros = SinceOption.Parse(parsed.GetValue(since)!) };
            ListEventsResponse found = await session.Client.ReadAsync(
                (invoker, options) => new Events.EventsClient(invoker).ListAsync(request, options)
            );
            Write(session, found.Events);
            return ExitCode.Ok;
        });
    }

    private static void Write(CommandSession session, RepeatedField<MemberEvent> events)
    {
        if (session.Data.IsJson)
        {
            session.Data.JsonList(events.Select(one => new EventOutput(one)), "events");
        }
        else if (events.Count == 0)
        {
            session.Note("no member that responds has an event in that time");
        }
        else
        {
            session.Data.Table(["TIME", "MEMBER", "LEVEL", "EVENT", "TEXT"], [.. events.Select(Row)], isWide: true);
        }
    }

    private static string[] Row(MemberEvent one) =>
        [SinceOption.Text(one.TimeMicros), one.Member, one.Level, one.Name, one.Text];
}
