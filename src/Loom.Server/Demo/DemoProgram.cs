using System.Globalization;
using System.Runtime.InteropServices;
using System.Text.Json.Nodes;
using Spectre.Console;

namespace Loom.Server.Demo;

/// <summary>
/// Runs <c>loom demo</c>: it chooses the view, runs the timeline, prints the verdict, and cleans up however the demo
/// ends.
/// </summary>
internal static class DemoProgram
{
    private const int Interrupted = 130;

    /// <summary>Runs the demo, and returns its exit code, which is 0 only if the audit passed.</summary>
    public static async Task<int> RunAsync(DemoOptions options)
    {
        using CancellationTokenSource stop = new();
        using PosixSignalRegistration interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, context =>
            Stop(context, stop)
        );
        using PosixSignalRegistration terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, context =>
            Stop(context, stop)
        );
        using PosixSignalRegistration hangUp = PosixSignalRegistration.Create(PosixSignal.SIGHUP, context =>
            Stop(context, stop)
        );
        TextWriter narration = options.Json ? Console.Error : Console.Out;
        try
        {
            await using DemoCluster cluster = DemoCluster.Create(options);
            bool live = !options.Json && !Console.IsOutputRedirected && !Console.IsInputRedirected;
            DemoResult result = live
                ? await RunLiveAsync(options, cluster, stop.Token)
                : await RunPlainAsync(options, cluster, narration, stop.Token);
            Print(options, result, narration);
            if (options.Keep)
            {
                await KeepAsync(cluster, narration, stop.Token);
            }

            return result.Passed ? 0 : 1;
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            narration.WriteLine("interrupted: processes and files are removed; nothing was audited");
            return Interrupted;
        }
        catch (Exception problem) when (problem is DemoException or LoomException)
        {
            Console.Error.WriteLine("error: " + problem.Message);
            return 1;
        }
    }

    private static void Stop(PosixSignalContext context, CancellationTokenSource stop)
    {
        context.Cancel = true; // The process ends by returning from Main, after the clean-up.
        stop.Cancel();
    }

    private static async Task<DemoResult> RunPlainAsync(
        DemoOptions options,
        DemoCluster cluster,
        TextWriter narration,
        CancellationToken token
    )
    {
        await using DemoRun run = new(options, cluster, new PlainView(narration));
        return await run.RunAsync(token);
    }

    private static async Task<DemoResult> RunLiveAsync(
        DemoOptions options,
        DemoCluster cluster,
        CancellationToken token
    )
    {
        DemoResult? result = null;
        await AnsiConsole
            .Live(new Markup("starting six nodes…"))
            .AutoClear(false)
            .StartAsync(async context =>
            {
                await using DemoRun run = new(options, cluster, new LiveView(context));
                Task<DemoResult> running = run.RunAsync(token);
                while (!running.IsCompleted)
                {
                    while (Console.KeyAvailable)
                    {
                        run.Press(Console.ReadKey(intercept: true).KeyChar);
                    }

                    await Task.WhenAny(running, Task.Delay(50, CancellationToken.None));
                }

                result = await running;
            });
        return result!;
    }

    private static string Summary(DemoResult result) =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"""

            The audit {(result.Passed ? "passed" : "FAILED")}.
              Writes:   {result.Acknowledged} acknowledged, {result.Audit.Lost} of them lost. {result.Unknown} more had an unknown outcome.
              Pause:    the longest time without a write was {result.LongestPauseMilliseconds:0} ms.
              Reads:    {result.LinearizableReads.Checked} asked for the newest write, and {result.LinearizableReads.Stale} got an older one.
              Jobs:     {result.Jobs.Finished} finished, {result.Jobs.Unfinished} did not. {result.Jobs.TakenOver} moved to another worker. {result.Jobs.WrongResults} steps are missing or done twice.
              Replicas: {(result.Audit.ReplicasEqual ? "all six have the same data" : "their data DIFFERS")}.
            """
        );

    private static void Print(DemoOptions options, DemoResult result, TextWriter narration)
    {
        AuditResult audit = result.Audit;
        JobAuditResult jobs = result.Jobs;
        foreach (ReadTime time in result.ReadTimes)
        {
            narration.WriteLine(
                $"a linearizable read in {time.Datacenter}: {time.Without:0.00} ms without leases, {time.With:0.00} ms with"
            );
        }

        narration.WriteLine(Summary(result));
        if (options.Json)
        {
            Console.Out.WriteLine(
                new JsonObject
                {
                    ["acknowledged"] = result.Acknowledged,
                    ["lost"] = audit.Lost,
                    ["longest_pause_ms"] = Math.Round(result.LongestPauseMilliseconds),
                    ["slowest_caller_ms"] = result.SlowestCallerMilliseconds,
                    ["replicas_equal"] = audit.ReplicasEqual,
                    ["unknown"] = result.Unknown,
                    ["local_reads"] = result.LocalReads,
                    ["linearizable_reads"] = result.LinearizableReads.Checked,
                    ["stale_reads"] = result.LinearizableReads.Stale,
                    ["read_ms"] = new JsonObject(
                        result.ReadTimes.Select(time =>
                            KeyValuePair.Create<string, JsonNode?>(
                                time.Datacenter,
                                new JsonObject
                                {
                                    ["without_leases"] = Math.Round(time.Without, 2),
                                    ["with_leases"] = Math.Round(time.With, 2),
                                }
                            )
                        )
                    ),
                    ["killed_datacenter"] = result.Killed,
                    ["revision"] = audit.Revision,
                    ["hash"] = audit.Hash,
                    ["jobs_finished"] = jobs.Finished,
                    ["jobs_unfinished"] = jobs.Unfinished,
                    ["jobs_taken_over"] = jobs.TakenOver,
                    ["refused_writes"] = jobs.RefusedWrites,
                    ["wrong_results"] = jobs.WrongResults,
                    ["audit_passed"] = result.Passed,
                    ["findings"] = new JsonArray([.. audit.Findings.Select(finding => JsonValue.Create(finding))]),
                }.ToJsonString()
            );
        }
    }

    private static async Task KeepAsync(DemoCluster cluster, TextWriter narration, CancellationToken token)
    {
        string endpoints = string.Join(',', cluster.Nodes.Select(n => n.Endpoint));
        narration.WriteLine("the cluster goes on; Ctrl-C ends it. Endpoints:");
        foreach (DemoNode node in cluster.Nodes)
        {
            narration.WriteLine(
                $"  {node.Name, -7} {node.Datacenter, -6} {(node.IsStandby ? "standby" : "voter"), -8} {node.Endpoint}"
            );
        }

        string first = cluster.Nodes[0].Endpoint;
        narration.WriteLine(
            $"""
            the page: {first}/loom
            try:
              loom status --endpoints {endpoints}
              loom jobs list --limit 5 --endpoints {first}
              loom put greeting hello --endpoints {first}
              loom get greeting --endpoints {cluster.Nodes[^1].Endpoint}
              etcdctl --endpoints {endpoints} endpoint status -w table
              etcdctl --endpoints {first} get clusters/ --prefix --keys-only --limit 5
            """
        );
        await Task.Delay(Timeout.Infinite, token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
