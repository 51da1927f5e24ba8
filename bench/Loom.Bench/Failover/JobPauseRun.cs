using System.CommandLine;
using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using Loom.Bench.Cluster;
using Loom.TestSupport;
using static System.FormattableString;

namespace Loom.Bench.Failover;

/// <summary>
/// What one <c>SilenceTimeout</c> costs and gives: the bytes that heartbeats write, the jobs that begin again after
/// pauses of their processes, and the time of a takeover after a death.
/// </summary>
internal sealed class JobPauseRun(string root, int silence, CancellationToken token) : IDisposable
{
    private const int Observers = 10;
    private const int WritingWorkers = 5;
    private static readonly TimeSpan WritingTime = TimeSpan.FromSeconds(35);

    private readonly List<ChildProcess> nodes = [];

    public static Command Create(string commandLine, Option<string> output, Option<string> root)
    {
        Option<int> pauses = new("--pauses") { DefaultValueFactory = _ => 200 };
        Option<string> seconds = new("--seconds")
        {
            Description = "The shortest and the longest pause",
            DefaultValueFactory = _ => "0,10",
        };
        Option<string> silences = new("--silence")
        {
            Description = "Values of SilenceTimeout in ms, each with a new cluster. 0 is the default",
            DefaultValueFactory = _ => "0,1000",
        };
        Command command = new("job-pauses", "jobs under SIGSTOP and kill -9, and the bytes that their heartbeats write")
        {
            pauses,
            seconds,
            silences,
            output,
            root,
        };
        command.SetAction(
            (parsed, token) =>
                Program.WithRootAsync(parsed.GetValue(root)!, directory => RunAsync(parsed, directory, token))
        );
        return command;

        async Task<int> RunAsync(ParseResult parsed, string directory, CancellationToken token)
        {
            string page = Header(commandLine);
            foreach (int silence in Program.Numbers(parsed.GetValue(silences)!))
            {
                using JobPauseRun run = new(Path.Combine(directory, Invariant($"{silence}")), silence, token);
                page += await run.MeasureAsync(parsed.GetValue(pauses), Program.Numbers(parsed.GetValue(seconds)!));
            }

            await Report.WriteAsync(Program.Output(parsed.GetValue(output)!, "job-pauses"), page, token);
            return 0;
        }
    }

    public void Dispose() => nodes.ForEach(node => node.Dispose());

    private static string Header(string commandLine) =>
        Invariant(
            $"""
            `{commandLine}`

            Commit {Report.Commit()}, {DateTime.UtcNow:yyyy-MM-dd HH:mm} UTC, {Report.Machine()}.

            Three voters and {Observers} observers each hold one job. The bytes are those of one voter, while {WritingWorkers} observers hold theirs. "To the disk" is a third of all that the machine writes, so it must be quiet. "Dirtied" is the count of the process, in which Linux rounds each write up to a unit of its page cache. The observers pause side by side, and the voters one at a time. At last each observer is killed, and a voter takes over.

            | `SilenceTimeout`, ms | to the disk in a day, GiB | dirtied in a day, GiB | pauses | jobs that began again | takeover, median, ms | takeover, worst, ms |
            |---|---|---|---|---|---|---|

            """
        );

    private static string QueueOf(int node) => Invariant($"q{node}");

    private static long BytesToDisks()
    {
        string line = File.ReadLines("/proc/vmstat").First(one => one.StartsWith("pgpgout ", StringComparison.Ordinal));
        return 1024 * long.Parse(line.Split(' ')[1], CultureInfo.InvariantCulture);
    }

    private async Task<string> MeasureAsync(int pauses, int[] seconds)
    {
        await StartAsync();
        int[] all = [.. Enumerable.Range(0, nodes.Count)];
        int[] voters = all[..PauseNode.Voters];
        int[] observers = all[PauseNode.Voters..];
        await HoldAsync(observers[..WritingWorkers]);
        (double toDisk, double dirtied) = await GibibytesInDayAsync(voters);

        await HoldAsync([.. voters, .. observers[WritingWorkers..]]);
        int startsBefore = await CountStartsAsync(all);
        int left = pauses;
        int[][] lanes = [voters, .. observers.Chunk(1)];
        await Task.WhenAll(lanes.Select(lane => PauseAsync(lane, seconds, () => Interlocked.Decrement(ref left) >= 0)));

        // A job whose workers were lost in a row waits before it begins again.
        await Task.Delay(pauses == 0 ? TimeSpan.Zero : TimeSpan.FromSeconds(35), token);
        int again = await CountStartsAsync(all) - startsBefore;

        double[] takeovers = await TakeoversAsync(observers);
        string setting = silence == 0 ? "default" : Invariant($"{silence}");
        return Invariant(
            $"| {setting} | {toDisk:0.0} | {dirtied:0.0} | {pauses} | {again} | {takeovers[takeovers.Length / 2]:0} | {takeovers[^1]:0} |\n"
        );
    }

    private async Task StartAsync()
    {
        string ports = string.Join(',', FreePorts.Take(PauseNode.Voters));
        for (int node = 0; node < PauseNode.Voters + Observers; node++)
        {
            string number = Invariant($"{node}");
            string directory = Directory.CreateDirectory(Path.Combine(root, number)).FullName;
            nodes.Add(ChildProcess.OfRole([PauseNode.Role, Invariant($"{silence}"), directory, number, ports]));
            if (node >= PauseNode.Voters - 1)
            {
                await AskAsync(node, "ready");
            }
        }
    }

    private Task<JobStart[][]> HoldAsync(int[] holders) =>
        Task.WhenAll(holders.Select(node => AskAsync(node, $"hold {QueueOf(node)}")));

    private async Task<int> CountStartsAsync(int[] asked) =>
        (await Task.WhenAll(asked.Select(node => AskAsync(node, "starts")))).Sum(starts => starts.Length);

    private async Task<(double ToDisk, double Dirtied)> GibibytesInDayAsync(int[] voters)
    {
        // Without this, the files of the start would reach the disk during the measurement.
        using Process sync = Process.Start("sync");
        await sync.WaitForExitAsync(token);
        await Task.Delay(TimeSpan.FromSeconds(5), token);
        long Dirtied() => voters.Sum(node => nodes[node].DirtiedBytes());
        long diskBefore = BytesToDisks();
        long dirtiedBefore = Dirtied();
        await Task.Delay(WritingTime, token);
        double scale = TimeSpan.FromDays(1) / WritingTime / voters.Length / (1 << 30);
        return ((BytesToDisks() - diskBefore) * scale, (Dirtied() - dirtiedBefore) * scale);
    }

    /// <summary>Pauses the nodes of a lane in turn. Between two pauses they get time for a heartbeat at any phase.</summary>
    /// <remarks>
    /// That time counts from when the node has reached the cluster again. An observer whose source is paused just then
    /// would otherwise turn two pauses into one silence of more than 20 s.
    /// </remarks>
    private async Task PauseAsync(int[] lane, int[] seconds, Func<bool> takePause)
    {
        for (int turn = 0; takePause(); turn++)
        {
            int number = lane[turn % lane.Length];
            ChildProcess node = nodes[number];
            node.Pause();
            await Task.Delay(Random.Shared.Next(1000 * seconds[0], (1000 * seconds[1]) + 1), token);
            node.Resume();
            await AskAsync(number, "write");
            await Task.Delay(Random.Shared.Next(1000, 3000), token);
        }
    }

    /// <summary>Kills each observer with a new job, and returns the ms until the first voter has started it, sorted.</summary>
    private async Task<double[]> TakeoversAsync(int[] observers)
    {
        foreach (int node in observers)
        {
            await AskAsync(node, $"hold last-{QueueOf(node)}");
            await AskAsync(0, $"work last-{QueueOf(node)}");
        }

        Dictionary<string, long> killedAt = [];
        foreach (int node in observers)
        {
            await Task.Delay(Random.Shared.Next(200, 600), token);
            killedAt[$"last-{QueueOf(node)}"] = Stopwatch.GetTimestamp();
            nodes[node].Kill();
        }

        JobStart[] starts = [];
        for (int second = 0; starts.Length < observers.Length; second++)
        {
            await Task.Delay(second < 120 ? 1000 : throw new TimeoutException("A job was not taken over."), token);
            starts =
            [
                .. (await AskAsync(0, "starts"))
                    .Where(one => killedAt.ContainsKey(one.Queue))
                    .DistinctBy(one => one.Queue),
            ];
        }

        return
        [
            .. starts
                .Select(one => Stopwatch.GetElapsedTime(killedAt[one.Queue], one.Timestamp).TotalMilliseconds)
                .Order(),
        ];
    }

    private async Task<JobStart[]> AskAsync(int node, string line)
    {
        nodes[node].Say(line);
        string response = await nodes[node].ReadLineAsync(token).WaitAsync(TimeSpan.FromMinutes(1), token)
            ?? throw new InvalidOperationException($"A node has ended at '{line}':\n{nodes[node].Tail(20)}");
        return JsonSerializer.Deserialize<JobStart[]>(response)!;
    }
}
