using System.CommandLine;
using Loom.Client.Protos.Admin;
using Loom.Server.Cli.Diagnosis;
using Loom.Server.Errors;
using Loom.Store.Inspection;

namespace Loom.Server.Cli.Cluster;

/// <summary>Defines <c>loom alarm</c>, which lists and disarms the alarms that stop writes.</summary>
internal static class AlarmCommands
{
    public static Command Create(CommandLineOptions common) =>
        new("alarm", "List and disarm the alarms that stop writes")
        {
            common.SetAction(new("list", "List the alarms, each with its member; needs no quorum"), ListAsync),
            Disarm(common),
        };

    /// <summary>
    /// Returns the cluster's alarms. This is a linearizable read that needs no permission on any key.
    /// </summary>
    public static Task<ListAlarmsResponse> ReadAsync(CommandSession session) =>
        session.Client.ReadAsync((invoker, call) => new Upkeep.UpkeepClient(invoker).ListAlarmsAsync(new(), call));

    private static async Task<int> ListAsync(ParseResult parsed, CommandSession session)
    {
        MemberReport status = await ReportCalls.FirstAsync(session);
        Write(session, status, status.Alarms.Select(alarm => (alarm.Kind, alarm.MemberId)));
        return ExitCode.Ok;
    }

    private static Command Disarm(CommandLineOptions common)
    {
        Command command = new("disarm", "Disarm alarms, and list them; an alarm whose cause remains comes back");
        Argument<string?> kind = command.Optional<string?>(
            "kind",
            "only these alarms; NOSPACE includes LOWDISK [all but LOSTWRITES]"
        );
        kind.AcceptOnlyFromAmong("NOSPACE", "CORRUPT", "LOSTWRITES");
        return common.SetAction(command, async (parsed, session) =>
        {
            MemberReport status = await ReportCalls.FirstAsync(session);
            string? only = parsed.GetValue(kind);
            RaisedAlarm[] alarms = [.. (await ReadAsync(session)).Alarms.Where(alarm => IsMeant(alarm, only))];
            foreach (RaisedAlarm alarm in alarms)
            {
                await session.Client.WriteAsync(
                    (invoker, call) => new Upkeep.UpkeepClient(invoker).DisarmAsync(alarm, call)
                );
            }

            Write(session, status, alarms.Select(alarm => (NameOf(alarm), alarm.Member)));
            return ExitCode.Ok;
        });
    }

    private static string NameOf(RaisedAlarm alarm) => ((AlarmKind)alarm.Kind).ToString().ToUpperInvariant();

    /// <summary>
    /// Returns whether an alarm is among those that the command names. LOSTWRITES is disarmed only by name. It marks the
    /// last copy of lost writes, so following the advice for another alarm must not clear it.
    /// </summary>
    private static bool IsMeant(RaisedAlarm alarm, string? only) =>
        (AlarmKind)alarm.Kind switch
        {
            AlarmKind.LostWrites => only == "LOSTWRITES",
            AlarmKind.LowDisk => only is null or "NOSPACE",
            _ => only is null || only == NameOf(alarm),
        };

    private static void Write(
        CommandSession session,
        MemberReport status,
        IEnumerable<(string Kind, ulong Member)> alarms
    )
    {
        AlarmOutput[] found =
        [
            .. alarms.Select(alarm => new AlarmOutput(
                alarm.Kind,
                $"{alarm.Member:x}",
                status.Members.FirstOrDefault(member => member.Id == alarm.Member)?.Name
            )),
        ];
        session.Data.Records(
            found,
            alarm => alarm,
            "alarms",
            ["ALARM", "MEMBER"],
            alarm => [alarm.Kind, alarm.Member ?? alarm.MemberId]
        );
        if (found.Length == 0)
        {
            session.Note("note: no alarm was found");
        }
    }
}
