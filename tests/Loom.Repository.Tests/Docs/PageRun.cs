using System.Diagnostics;
using System.Text;
using Loom.Jobs;
using Loom.TestSupport;

namespace Loom.Repository.Tests.Docs;

/// <summary>
/// Runs the blocks of one page in one bash, in an empty folder. The shell has its own network, mounts and processes.
/// So ports and addresses work as written, and nothing that it starts outlives it.
/// </summary>
internal sealed class PageRun : IDisposable
{
    /// <summary>It needs an S3 server, which only <see cref="Tier.Full"/> has.</summary>
    public const string SetupWithS3 = "lost";

    public static readonly string Setups = Path.Combine(
        TestRun.Repository,
        "tests/Loom.Repository.Tests/Docs/setups.sh"
    );

    private const string SetupWithDuckDb = "reports";

    /// <summary>Below the ten minutes after which .ci/run ends a test without its output.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(6);

    private static readonly string[] Namespaces =
    [
        .. Environment.IsPrivilegedProcess ? [] : (string[])["--map-root-user"],
        "--net",
        "--mount-proc",
        "--pid",
        "--kill-child",
    ];

    private readonly string root = Directory.CreateTempSubdirectory("loom-docs-").FullName;
    private readonly DocPage page;
    private readonly ShellBlock[] blocks;

    private PageRun(DocPage page)
    {
        this.page = page;
        blocks = [.. page.Blocks.Where(block => block.IsForRunner)];
    }

    /// <summary>Says which block failed, with its output and the logs of the members; null: the page works.</summary>
    public static async Task<string?> FaultOfAsync(DocPage page)
    {
        Interop.Require("ip", "iproute2");
        if (Interop.Run("unshare", [.. Namespaces, "true"], mayFail: true) is { Length: > 0 } refusal)
        {
            TestRun.Lack($"this machine gives the test no namespaces: {refusal}");
        }

        using PageRun run = new(page);
        if (page.Setup == "jobs")
        {
            await run.EnqueueJobAsync();
        }

        if (page.Setup == "records")
        {
            await run.AddRecordsAsync();
        }

        if (page.Setup == SetupWithDuckDb)
        {
            await ReportRecords.AddAsync(Path.Combine(run.root, "work", "loom-data"));
        }

        return await run.RunAsync();
    }

    public void Dispose() => Directory.Delete(root, recursive: true);

    private static string Quote(string text) => "'" + text.Replace("'", @"'\''", StringComparison.Ordinal) + "'";

    /// <summary>Only the library makes jobs. The node then starts from this directory.</summary>
    private async Task EnqueueJobAsync()
    {
        await using LoomStore store = await LoomStore.OpenAsync(
            new LoomOptions { Name = "default", DataDirectory = Path.Combine(root, "work", "loom-data") }
        );
        JobQueue jobs = new(store, "exports");
        JobOptions once = new() { Kind = "Export", MaxAttempts = 1 };
        await jobs.EnqueueManyAsync(["undo-9", "undone-4", "wire-5", "review-2"], id => once with { Id = id });
        await jobs.SignalAsync("review-2", new MisspeltApproval("ann"));
        using CancellationTokenSource stop = new();
        TaskCompletionSource wiring = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Task working = jobs.RunWorkerAsync(
            (claim, token) => claim.Id == "wire-5" ? WireAsync(token) : claim.RunWorkflowAsync(UploadAsync),
            new JobWorkerOptions { DrainTimeout = TimeSpan.Zero },
            stop.Token
        );
        await Task.WhenAll(jobs.WaitForCompletionAsync("undo-9"), jobs.WaitForCompletionAsync("undone-4"), wiring.Task);
        using CancellationTokenSource limit = new(Timeout);
        while ((await jobs.GetAsync("review-2"))!.Info.State != JobState.Parked)
        {
            await Task.Delay(10, limit.Token);
        }

        await stop.CancelAsync();
        await working;
        await jobs.EnqueueAsync("orders"u8.ToArray(), new() { Id = "stuck-3", Kind = "Export" });
        await jobs.EnqueueAsync("orders"u8.ToArray(), new() { Id = "request-7", Kind = "Export" });
        await jobs.ScheduleAsync("nightly", "30 2 * * *", "all"u8.ToArray(), new() { Kind = "Export" });

        Task WireAsync(CancellationToken token)
        {
            wiring.SetResult();
            return Task.Delay(Timeout, token);
        }

        static async Task UploadAsync(WorkflowContext job)
        {
            if (job.Id == "review-2")
            {
                await job.WaitForSignalAsync<Approval>(TimeSpan.FromDays(1));
            }

            await job.StepAsync(
                "upload",
                _ => Task.CompletedTask,
                undo: _ => job.Id == "undo-9" ? throw new IOException("locked") : Task.CompletedTask
            );
            throw new JobFailedException("refused");
        }
    }

    /// <summary>Only the library makes indexes. The node then starts from this directory.</summary>
    private async Task AddRecordsAsync()
    {
        await using LoomStore store = await LoomStore.OpenAsync(
            new LoomOptions { Name = "default", DataDirectory = Path.Combine(root, "work", "loom-data") }
        );
        LoomMap<long, Dictionary<string, string>> customers = new(store, "customers");
        customers.AddIndex("email", customer => customer["Email"], unique: true);
        await customers.PutAsync(7, new() { ["Name"] = "Ann", ["Email"] = "ann@example.com" });
        await customers.PutAsync(42, new() { ["Name"] = "Zoë", ["Email"] = "zoe@exmaple.com" });
    }

    private async Task<string?> RunAsync()
    {
        await File.WriteAllTextAsync(Path.Combine(root, "page.sh"), WriteBlocks());
        ProcessStartInfo start = new("unshare", [.. Namespaces, "bash", "page.sh"]) { WorkingDirectory = root };

        // A node ends at a LOOM_ variable that it does not know, and a proxy cannot be reached from this network.
        foreach (string name in start.Environment.Keys.Where(IsForeign).ToArray())
        {
            start.Environment.Remove(name);
        }

        using Process bash = Process.Start(start)!;
        using CancellationTokenSource limit = new(Timeout);
        await using (limit.Token.Register(() => bash.Kill(entireProcessTree: true)))
        {
            await bash.WaitForExitAsync();
        }

        if (bash.ExitCode == 0 && Read("at") == "end\n")
        {
            return null;
        }

        string how = limit.IsCancellationRequested ? $"did not end in {Timeout}" : "failed";
        ShellBlock? block = Array.Find(blocks, block => Read("at") == $"{block.Line}\n");
        IEnumerable<string> logs = Directory
            .GetFiles(root, "*.log")
            .Select(log => $"--- {Path.GetFileName(log)}\n{string.Join('\n', File.ReadLines(log).TakeLast(20))}\n");
        return block is null
            ? $"{page.File}: the setup '{page.Setup}' {how}.\n{string.Concat(logs)}"
            : $"{page.File}:{block.Line}: this block {how}:\n{block.Commands}"
                + $"--- it printed\n{Read($"{block.Line}.out")}{Read($"{block.Line}.err")}{string.Concat(logs)}";
    }

    private static bool IsForeign(string variable) =>
        variable.StartsWith("LOOM_", StringComparison.Ordinal)
        || variable.StartsWith("ETCD", StringComparison.Ordinal)
        || variable.StartsWith("XDG_", StringComparison.Ordinal)
        || variable.EndsWith("_proxy", StringComparison.OrdinalIgnoreCase);

    /// <summary>Writes each block to LINE.sh, and gives the script that runs and checks them.</summary>
    private string WriteBlocks()
    {
        string loom = string.Join(' ', NodeProgram.Command(NodeProgram.Today).Select(Quote));
        List<string> script =
        [
            $"exec </dev/null >runner.log 2>&1; . {Quote(Setups)}",
            $"enter {Quote(TestRun.Repository)} {Quote(loom)}",
            $"setup_{page.Setup} {SetupArgument()}",
        ];
        foreach (ShellBlock block in blocks)
        {
            File.WriteAllText(Path.Combine(root, $"{block.Line}.sh"), block.Commands);
            script.AddRange([$"at {block.Line}", .. block.Before]);
            script.Add(
                block.IsBackground ? "run_in_background"
                : block.ExitCode != 0 ? $"run_to_exit_code {block.ExitCode}"
                : "run_block"
            );
            script.AddRange(block.After);
            script.AddRange(block.IsBackground ? [] : Checks(block));
        }

        // A later block may cause what a background block prints.
        foreach (ShellBlock block in blocks.Where(block => block.IsBackground))
        {
            script.AddRange([$"at {block.Line}", .. Checks(block).Select(check => "eventually " + check)]);
            script.Add("has_not_failed");
        }

        return new StringBuilder().AppendJoin('\n', script).Append("\nat end\n").ToString();
    }

    /// <summary>Returns the path of the program that the page's setup needs, if it needs one.</summary>
    private string SetupArgument() =>
        page.Setup switch
        {
            SetupWithS3 => Quote(Programs.Require("weed")),
            SetupWithDuckDb => Quote(Programs.Require("duckdb")),
            _ => "",
        };

    private static IEnumerable<string> Checks(ShellBlock block) =>
        [
            .. block.Output.Select(text => $"printed {Quote(text)}"),
            .. block.WholeOutput is { } whole ? [$"printed_just {Quote(whole)}"] : (string[])[],
        ];

    private string Read(string name) =>
        File.Exists(Path.Combine(root, name)) ? File.ReadAllText(Path.Combine(root, name)) : "";

    [JobKind("approve")]
    private sealed record Approval(string By);

    [JobKind("approve")]
    private sealed record MisspeltApproval(string Bye);
}
