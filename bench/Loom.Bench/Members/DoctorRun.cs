using System.Diagnostics;
using System.Globalization;
using System.Text;
using Loom.Bench.Cluster;

namespace Loom.Bench.Members;

/// <summary>
/// Time of <c>loom doctor</c> on three members, from the start of its process to its end. The goal is 3 s, also when a
/// member has just frozen.
/// </summary>
internal static class DoctorRun
{
    private const double GoalSeconds = 3;

    /// <param name="Title">Its row.</param>
    /// <param name="Frozen">The member that is frozen; null: none.</param>
    /// <param name="Asked">How many of the members are in <c>--endpoints</c>, from the first on.</param>
    /// <param name="Expected">What the output must hold: a quick wrong response does not count.</param>
    private sealed record Case(string Title, int? Frozen, int Asked, string Expected);

    private static readonly Case[] Cases =
    [
        new("healthy", null, 1, "3 of 3 members examined"),
        new("another member is frozen", 2, 1, "member-down\tn3"),
        new("the first of three endpoints is frozen", 0, 3, "member-down\tn1"),
        new("the only endpoint is frozen", 0, 1, "endpoint-down"),
    ];

    public static async Task<int> RunAsync(
        int trials,
        string root,
        string output,
        string commandLine,
        CancellationToken token
    )
    {
        await using LoomNodePeer peer = new(Path.Combine(root, "loom"));
        await peer.StartAsync(token);
        StringBuilder text = new();
        text.AppendLine(CultureInfo.InvariantCulture, $"`{commandLine}`")
            .AppendLine()
            .AppendLine(
                CultureInfo.InvariantCulture,
                $"Commit {Report.Commit()}, {DateTime.UtcNow:yyyy-MM-dd HH:mm} UTC, {Report.Machine()}. Three members, default settings. A member is frozen with SIGSTOP just before the command starts. The goal is {GoalSeconds} s."
            )
            .AppendLine()
            .AppendLine("| case | median, s | longest, s | right answers |")
            .AppendLine("|---|---|---|---|");
        bool isMet = true;
        foreach (Case one in Cases)
        {
            List<(double Seconds, bool IsRight)> runs = [];
            while (runs.Count < Math.Max(1, trials))
            {
                runs.Add(await TrialAsync(peer, one, token));
            }

            runs.Sort();
            isMet &= runs.TrueForAll(run => run is { Seconds: <= GoalSeconds, IsRight: true });
            text.AppendLine(
                CultureInfo.InvariantCulture,
                $"| {one.Title} | {runs[runs.Count / 2].Seconds:0.00} | {runs[^1].Seconds:0.00} | {runs.Count(run => run.IsRight)} of {runs.Count} |"
            );
        }

        Directory.CreateDirectory(Path.GetDirectoryName(output) ?? ".");
        await File.WriteAllTextAsync(output + ".md", text.ToString(), token);
        Console.WriteLine(text.ToString());
        return isMet ? 0 : 1;
    }

    private static async Task<(double, bool)> TrialAsync(LoomNodePeer peer, Case one, CancellationToken token)
    {
        // The member of the trial before has to come back, and its pings have to be regular again.
        await Task.Delay(TimeSpan.FromSeconds(3), token);
        _ = await peer.LeaderAsync();
        (string file, IEnumerable<string> arguments) = NodeBuild.Command(
            NodeBuild.Program,
            ["doctor", "--endpoints", string.Join(',', peer.Endpoints.Take(one.Asked))]
        );
        ChildProcess? frozen = one.Frozen is { } index ? peer.Nodes[index] : null;
        frozen?.Freeze(true);
        try
        {
            long began = Stopwatch.GetTimestamp();
            using Process doctor = Process.Start(
                new ProcessStartInfo(file, arguments) { RedirectStandardOutput = true }
            )!;
            string said = await doctor.StandardOutput.ReadToEndAsync(token);
            await doctor.WaitForExitAsync(token);
            bool isRight = said.Contains(one.Expected, StringComparison.Ordinal);
            if (!isRight)
            {
                Console.Error.WriteLine($"{one.Title}: {said}");
            }

            return (Stopwatch.GetElapsedTime(began).TotalSeconds, isRight);
        }
        finally
        {
            frozen?.Freeze(false);
        }
    }
}
