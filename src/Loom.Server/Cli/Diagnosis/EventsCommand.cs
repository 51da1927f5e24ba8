using System.CommandLine;
using Google.Protobuf.Collections;
using Loom.Client.Protos.Admin;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Diagnosis;

/// <summary><c>loom events</c>: what happened on all members, in one list.</summary>
internal static class EventsCommand
{
    public static Command Create(CommandLineOptions common)
    {
        Option<string> since = new("--since")
        {
            DefaultValueFactory = _ => "24h",
            HelpName = "time",
            Description = SinceOption.Help,
        };
        Command command = new("events", "Show elections, lost members, alarms and other events of all members")
        {
            since,
        };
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
            session.Data.JsonList(events.Select(EventOutput.Of), items => new EventListOutput(items));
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
