using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using System.Text.RegularExpressions;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios.Drills;

/// <summary>
/// Knows nothing of the disaster. It starts members that are down, reads what the doctor says, and runs the commands that
/// stand in that text. Where the text names no command, it waits.
/// </summary>
internal sealed partial class Operator(Site site)
{
    // These are about the machine of the test.
    private const string Ignored =
        "disk-slow,disk-low,data-not-local,data-in-memory,memory-low,file-limit-low,link-slow";

    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(4);

    private readonly ProcessCluster cluster = site.Cluster;
    private string said = "";

    private string Endpoints => string.Join(',', cluster.Members.Select(member => member.Endpoint));

    /// <summary>Ends when the doctor has no warning, also after it has read every record.</summary>
    public async Task WorkAsync()
    {
        for (Stopwatch worked = Stopwatch.StartNew(); worked.Elapsed < Limit; await Task.Delay(500))
        {
            StartStopped();
            (bool isWell, Finding[] findings) = await ExamineAsync();
            if (isWell && site.Undo is { } undo)
            {
                site.Undo = null;
                _ = await RequireAsync([.. undo, "--yes", "--timeout", "60s", "--endpoints", Endpoints]);
            }

            if (isWell && (await site.RunAsync("doctor", "--hashes", "--endpoints", Endpoints)).Code == 0)
            {
                return;
            }

            foreach (Finding finding in findings)
            {
                if (await FollowAsync(finding))
                {
                    break;
                }
            }
        }

        Assert.Fail($"The advice leads nowhere:\n{said}");
    }

    [GeneratedRegex("""(?<=")d/\d+(?=")""")]
    private static partial Regex Key();

    [GeneratedRegex(@"--lost ([\w,]+)")]
    private static partial Regex Lost();

    [GeneratedRegex(@"for (\w+), copy (\S+) to its machine, and run there: loom (backup restore .*)")]
    private static partial Regex RestoreOfMember();

    [GeneratedRegex(@"(?<=loom )backup restore FILE [^.]*")]
    private static partial Regex RestoreOfCopy();

    private static bool Names(Finding finding, string advice) =>
        $"{finding.Seen} {finding.Fix}".Contains(advice, StringComparison.Ordinal);

    private void StartStopped()
    {
        foreach (MemberProcess member in cluster.Members.Where(member => !member.IsRunning))
        {
            if (
                member.Error.Contains(
                    "To join the new cluster, start this member with an empty directory",
                    StringComparison.Ordinal
                )
            )
            {
                member.DataDirectory += ".empty";
            }

            site.Note($"starts {member.Name}{(member.ShouldRun ? $", which has ended: {member.Tail(1)}" : "")}");
            cluster.Start(member);
        }
    }

    private async Task<(bool, Finding[])> ExamineAsync()
    {
        CommandRun run = await CommandRun.OfAsync(
            "doctor",
            "-o",
            "json",
            "--wait",
            "5s",
            "--ignore",
            Ignored,
            "--endpoints",
            Endpoints
        );
        Finding[] findings =
            run.Output.Length == 0
                ? []
                : JsonSerializer.Deserialize<Report>(run.Output, JsonSerializerOptions.Web)!.Findings;
        string now =
            run.Error + string.Join('\n', findings.Select(one => $"          {one.Severity} {one.Code}: {one.Seen}"));
        if (now != said)
        {
            site.Note($"the doctor exits with {run.Code}\n{said = now}".TrimEnd());
        }

        return (run.Code == 0, findings);
    }

    /// <summary>False: the finding asks for nothing that can be done now.</summary>
    private async Task<bool> FollowAsync(Finding finding)
    {
        Task? work = finding switch
        {
            { Code: "value-lost" } when Names(finding, "loom del KEY") => MendKeyAsync(finding),
            { Code: "history-lost" } when Names(finding, "loom compact --all") => site.RunAsync(
                "compact",
                "--all",
                "--endpoints",
                Endpoints
            ),
            { Code: "clock-offset" } when Names(finding, "Synchronize the clocks of all machines") => SetDateAsync(),
            { Code: "observer-newer" } when Names(finding, "loom backup save FILE --endpoints OBSERVER") =>
                SaveObserverAsync(finding),
            { Code: "writes-stalled" } when Names(finding, "Check the disk") => MendAsync(() =>
                cluster[finding.Members[0]].Disk?.Mend()
            ),
            { Code: "writes-stalled" } when Names(finding, "large packets") => MendAsync(MendLinks),
            { Code: "link-cut" or "link-one-way" or "member-cut-off" or "member-down" } when site.Relays is not null =>
                MendAsync(MendLinks),
            { Code: "archive-ahead" } => GiveUpArchivedAsync(finding),
            _ when finding.Seen.Contains("--restore-from", StringComparison.Ordinal) => RestoreAsync(finding),
            _ when finding.Seen.Contains("loom recover", StringComparison.Ordinal)
                    && cluster.Members.All(member => member.IsRunning) => RecoverAsync(),
            _ => null,
        };
        await (work ?? Task.CompletedTask);
        return work is not null;
    }

    private static Task MendAsync(Action mend)
    {
        mend();
        return Task.CompletedTask;
    }

    private void MendLinks() => cluster.Members.ToList().ForEach(member => site.Relays?[member].DropLargePacketsOf(0));

    private async Task MendKeyAsync(Finding finding)
    {
        foreach (string key in Key().Matches(finding.Seen).Select(match => match.Value))
        {
            Assert.That(site.Clients.IsExcused(key), $"The doctor calls {key} lost, and a member has a copy.");
            CommandRun? copy = Names(finding, "loom get KEY --endpoints OBSERVER")
                ? await site.RunAsync("get", key, "-o", "plain", "--timeout", "60s", "--endpoints", site.ObserverUrl)
                : null;
            string[] mend = copy is { Code: 0 } ? ["put", key, copy.Output.TrimEnd('\n').Split('\t')[1]] : ["del", key];
            _ = await site.RunAsync([.. mend, "--endpoints", Endpoints]);
        }
    }

    private async Task SaveObserverAsync(Finding finding)
    {
        if (!await site.IsObserverAheadAsync())
        {
            // The members remember an observer for some seconds after its restart.
            return;
        }

        string file = Path.Combine(cluster.Root, $"{Guid.NewGuid():N}.backup");
        _ = await RequireAsync("backup", "save", file, "--timeout", "60s", "--endpoints", site.ObserverUrl);
        string copy = Path.Combine(cluster.Root, Path.GetFileNameWithoutExtension(file));
        _ = await RequireAsync([
            .. RestoreOfCopy()
                .Match(finding.Fix)
                .Value.Split(' ')
                .Select(word =>
                    word switch
                    {
                        "FILE" => file,
                        "COPY" => copy,
                        _ => word,
                    }
                ),
        ]);
        string url = $"http://127.0.0.1:{FreePorts.Take()}";
        using WatchedProcess node = NodeProgram.Serve(
            cluster.Root,
            ["--exit-with-stdin", "--data-dir", copy, "--listen-client-urls", url]
        );
        await node.WaitUntilReadyAsync();
        await site.Clients.WriteBackAsync(url);
        site.Note("restarts the observer");
        site.Observer.Restart();
        await site.Observer.WaitUntilReadyAsync();
    }

    private async Task SetDateAsync()
    {
        foreach (MemberProcess member in cluster.Members.Where(member => member.Environment is { Count: > 0 }))
        {
            site.Note($"corrects the date of {member.Name}");
            member.Environment = null;
            _ = await member.TerminateAsync();
        }
    }

    private async Task RestoreAsync(Finding finding)
    {
        string flags = Regex.Match(finding.Seen, @"--restore-from \S+ --replaces \w+").Value;
        await StopAllAsync();
        site.Note($"starts all members with {flags}");
        cluster.Members.ToList().ForEach(member => cluster.Start(member, flags.Split(' ')));
        await cluster.WaitUntilReadyAsync();
    }

    /// <summary>
    /// The clients have written since, so this operator keeps the cluster. Any member may start the next generation: a
    /// member reports the problem until its next round, also if another one has solved it meanwhile.
    /// </summary>
    private async Task GiveUpArchivedAsync(Finding finding)
    {
        Match advice = Regex.Match(finding.Seen, @"--ignore-backups-of g(\d+)-\w+");
        string flag = advice.Value;
        int next = int.Parse(advice.Groups[1].Value, CultureInfo.InvariantCulture) + 1;
        MemberProcess member = cluster[finding.Members[0]];
        site.Note($"restarts {member.Name} with {flag}");
        _ = await member.TerminateAsync();
        cluster.Start(member, flag.Split(' '));
        await cluster.WaitUntilReadyAsync();
        _ = await Wait.UntilAsync(
            () => Task.FromResult(string.Join('\n', cluster.Members.SelectMany(one => one.Lines))),
            lines => Regex.IsMatch(lines, $@"loom-g{next:d4}-\S+ is written and verified")
        );
    }

    private async Task RecoverAsync()
    {
        await StopAllAsync();
        string[] command =
        [
            "recover",
            .. cluster
                .Members.Select(member => member.DataDirectory)
                .Where(one => Directory.Exists(Path.Combine(one, "raft"))),
        ];
        CommandRun plan = await site.RunAsync(command);
        if (Lost().Match(plan.Error) is { Success: true } lost)
        {
            command = [.. command, "--lost", lost.Groups[1].Value];
            plan = await site.RunAsync(command);
        }

        if (plan.Error.Contains("start these members", StringComparison.Ordinal))
        {
            return;
        }

        Assert.That(plan.Error, Does.Contain("--data-dir NEW"), plan.Output);
        MemberProcess best = cluster.Members.Single(member =>
            Regex.IsMatch(plan.Output, $@"(?m)^best\W.* of {member.Name}(:| lacks)")
        );
        cluster.Members.ToList().ForEach(member => member.DataDirectory += ".new");
        CommandRun made = await RequireAsync([
            .. command,
            "--data-dir",
            best.DataDirectory,
            "--initial-cluster",
            cluster.InitialCluster,
        ]);
        foreach (GroupCollection advice in RestoreOfMember().Matches(made.Error).Select(match => match.Groups))
        {
            string file = advice[2].Value;
            _ = await RequireAsync([
                .. advice[3]
                    .Value.Split(' ')
                    .Select(word =>
                        word == "NEW" ? cluster[advice[1].Value].DataDirectory
                        : word == Path.GetFileName(file) ? file
                        : word
                    ),
            ]);
        }
    }

    private Task<int[]> StopAllAsync() =>
        Task.WhenAll(cluster.Members.Where(member => member.IsRunning).Select(member => member.TerminateAsync()));

    private async Task<CommandRun> RequireAsync(params string[] words)
    {
        CommandRun run = await site.RunAsync(words);
        Assert.That(run.Code, Is.Zero, run.Error);
        return run;
    }

    private sealed record Report(Finding[] Findings);

    private sealed record Finding(string Code, string Severity, string Seen, string Fix, string[] Members);
}
