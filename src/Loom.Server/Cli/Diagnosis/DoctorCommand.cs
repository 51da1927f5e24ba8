using System.CommandLine;
using Loom.AspNetCore.Doctor;
using Loom.Core.Options;
using Loom.Platform;
using Loom.Store.Inspection;

namespace Loom.Server.Cli.Diagnosis;

/// <summary>Defines <c>loom doctor</c>, which examines all members, and says what is wrong and how to fix it.</summary>
internal static class DoctorCommand
{
    public static Command Create(CommandLineOptions common)
    {
        DurationOption wait = WaitOption(DoctorRpc.UsualWait);
        Command command = new(
            "doctor",
            "Examine disks, clocks, links, limits and certificates of all members; exit code 8 for a warning, 9 for a critical finding"
        );
        command.Add(wait);
        Option<string[]> ignore = command.Option<string[]>(
            "--ignore",
            "findings to leave out, also of the exit code (loom explain lists the codes)",
            helpName: "code,..."
        );
        Option<bool> hashes = command.Flag(
            "--hashes",
            "only compare the members' keys, which reads them all; exit code 9 if they differ, 8 if some cannot be compared"
        );
        return common.SetAction(command, async (parsed, session) =>
        {
            if (parsed.GetValue(hashes))
            {
                return await HashComparison.RunAsync(session);
            }

            Check[] ignored = Ignored(parsed.GetValue(ignore) ?? []);
            await using DoctorClient doctor = new(session, wait.Read(parsed));
            Observations seen = await doctor.ObserveAsync();
            DoctorReport report = new(
                seen,
                [.. AspNetCore.Doctor.Diagnosis.Of(seen).Where(found => !ignored.Contains(found.Check))]
            );
            report.Write(session.Data);
            return report.Exit;
        });
    }

    public static DurationOption WaitOption(TimeSpan usual) =>
        new("--wait", "how long an endpoint or a member may take to respond, 100ms to 15s", GoDuration.Write(usual))
        {
            Least = DoctorRpc.ShortestWait,
            Most = DoctorRpc.LongestWait,
        };

    private static Check[] Ignored(string[] lists) =>
        [
            .. lists
                .SelectMany(list =>
                    list.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)
                )
                .Select(code => Checks.Find(code) ?? throw Unknown(code)),
        ];

    private static CommandException Unknown(string code) =>
        CommandException.Usage(
            $"the doctor has no code '{code}'",
            Spelling.Nearest(code, Checks.All.Select(check => check.Code)) is { } near
                ? $"did you mean {near}?"
                : "loom explain lists the codes"
        );
}
