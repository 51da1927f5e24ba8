using System.Diagnostics;
using Loom.Jobs;
using Loom.Store.Inspection;

namespace Loom.Server.Demo;

/// <summary>Runs the demo's timeline, from the start of the nodes to the audit.</summary>
/// <remarks>
/// <para>All nodes start, read leases are turned on, and traffic runs in every datacenter. One node freezes with its
/// worker. After a third of the time the leader's datacenter dies silently, and after two thirds it comes back.</para>
/// <para>At the end the traffic stops, every datacenter is restarted, and all jobs must end. The audit then checks the
/// replicas against what was acknowledged.</para>
/// </remarks>
internal sealed class DemoRun(DemoOptions options, DemoCluster cluster, IDemoView view) : IAsyncDisposable
{
    private const int FrozenSeconds = 5;

    // The length that we suggest for watching. The datacenter stays dead for a third of it, which is long enough to see
    // its vote move.
    private const int LeisurelySeconds = 120;

    private readonly DemoLedger ledger = new();
    private readonly List<DemoApplication> applications = [];
    private readonly Stopwatch clock = new();
    private string phase = "starting";
    private string pageUrl = "";
    private double slowestCaller;
    private volatile bool paused;
    private volatile bool quit;
    private volatile bool hasTrafficEnded;

    /// <summary>
    /// Runs the demo's script of traffic and failures to its end, or until the user presses the quit key, and then
    /// checks that no acknowledged write was lost. Cancellation abandons the demo without that audit.
    /// </summary>
    public async Task<DemoResult> RunAsync(CancellationToken token)
    {
        view.Event("starting six nodes: east, west and south, a voter and a hot standby in each");
        cluster.StartAll();
        await cluster.WaitUntilServingAsync(token);
        DemoPage page = await DemoPage.ChooseAsync(cluster, token);
        pageUrl = page.Url;
        view.Event($"watch it in a browser: {page.Url} (a member in {page.Datacenter})");
        if (options.Seconds < LeisurelySeconds)
        {
            view.Event($"for more time to watch, run: loom demo --for {LeisurelySeconds}s");
        }

        IReadOnlyList<ReadTime> readTimes = await MakeReadsLocalAsync(token);
        clock.Start();
        foreach (string datacenter in DemoCluster.Datacenters)
        {
            applications.Add(
                new DemoApplication(cluster, datacenter, ledger, seed: datacenter.Length * 1000 + applications.Count)
            );
        }

        using CancellationTokenSource traffic = CancellationTokenSource.CreateLinkedTokenSource(token);
        using CancellationTokenSource picture = CancellationTokenSource.CreateLinkedTokenSource(token);
        Task showing = ShowAsync(picture.Token);
        Task working = Task.WhenAll(applications.Select(a => a.RunAsync(traffic.Token)));
        string? killed = await ScriptAsync(page, token);

        await StopTrafficAsync(traffic, working);
        phase = "finishing jobs";
        JobAuditResult jobs = await new DemoJobAudit(applications[0].Store).RunAsync(token);
        AuditResult audit = await AuditAsync(token);
        await picture.CancelAsync();
        await showing;
        return new DemoResult(
            ledger.Acknowledged,
            ledger.Unknown,
            ledger.LocalReads,
            ledger.LongestPauseMilliseconds,
            killed,
            slowestCaller,
            audit,
            jobs,
            readTimes,
            ledger.LinearizableReads
        );
    }

    public async ValueTask DisposeAsync()
    {
        foreach (DemoApplication application in applications)
        {
            await application.DisposeAsync();
        }
    }

    /// <summary>
    /// Handles a key: 1 to 3 kill or restart a datacenter, p pauses or resumes the traffic, and q quits.
    /// </summary>
    public void Press(char key)
    {
        switch (key)
        {
            case '1' or '2' or '3':
                Toggle(DemoCluster.Datacenters[key - '1']);
                break;
            case 'p' or 'P':
                Pause(!paused);
                break;
            case 'q' or 'Q':
                quit = true;
                break;
        }
    }

    /// <summary>Turns read leases on. It times reads only with simulated distances, since leases save nothing else.</summary>
    private async Task<IReadOnlyList<ReadTime>> MakeReadsLocalAsync(CancellationToken token)
    {
        DemoReadTimes reads = new(cluster, view);
        if (options.Wan.Count > 0)
        {
            return await reads.RunAsync(token);
        }

        view.Event("for the distances of real datacenters, run: loom demo --wan 20ms,40ms,80ms");
        await reads.TurnLeasesOnAsync(token);
        return [];
    }

    private async Task<string?> ScriptAsync(DemoPage page, CancellationToken token)
    {
        TimeSpan total = TimeSpan.FromSeconds(options.Seconds);
        phase = "traffic in three datacenters";
        await UntilAsync(total * 0.12, token);
        await FreezeAWorkerAsync(total * 0.3, token);
        await UntilAsync(total * 0.33, token);
        string? killed = null;
        if (!quit)
        {
            killed = await page.DoomedDatacenterAsync(token);
            view.Event(
                $"{killed} holds the leader, and dies in silence: its processes stop, and no connection is reset"
            );
            phase = $"{killed} is dead";
            _ = ledger.TakeSlowest(except: killed);
            cluster.SilenceDatacenter(killed, (int)options.Seconds);
            Task<string> elected = cluster.LeaderDatacenterAsync(token);

            // On a busy machine the death comes late. The outage keeps its length, or it would end before the failover.
            await UntilAsync(clock.Elapsed + (total * 0.33), token);
            slowestCaller = Math.Round(ledger.TakeSlowest(except: killed));
            view.Event($"the slowest caller in the other datacenters has waited {slowestCaller} ms");
            view.Event(
                $"{killed} comes back and catches up; {(elected.IsCompletedSuccessfully ? elected.Result : "no datacenter")} leads"
            );
            phase = $"{killed} is back";
            cluster.StartDatacenter(killed);
        }

        await UntilAsync(total, token);
        return killed;
    }

    /// <summary>
    /// Freezes a standby that runs a job, outside the datacenter that will be killed. It does nothing on Windows, which
    /// has no signal for that.
    /// </summary>
    private async Task FreezeAWorkerAsync(TimeSpan latest, CancellationToken token)
    {
        JobQueue queue = new(applications[0].Store, DemoWorker.Queue);
        while (clock.Elapsed < latest && !quit && !OperatingSystem.IsWindows())
        {
            string doomed = await cluster.LeaderDatacenterAsync(token);
            JobInfo[] running = await queue.ListAsync(JobState.Running, token).ToArrayAsync(token);
            DemoNode? busiest = cluster
                .Nodes.Where(node => node.IsStandby && node.Datacenter != doomed)
                .MaxBy(node => running.Count(job => Runs(node, job)));
            if (busiest is not null && running.Any(job => Runs(busiest, job)))
            {
                view.Event(
                    $"freezing {busiest.Name} for {FrozenSeconds} s: its worker will wake up with jobs that others took over"
                );
                busiest.Freeze(FrozenSeconds);
                return;
            }

            await Task.Delay(100, token);
        }

        view.Event("no worker is frozen: no standby ran a job in time, or this system cannot stop a process");

        static bool Runs(DemoNode node, JobInfo job) => job.Worker == $"{node.Name}@{node.Datacenter}";
    }

    private async Task UntilAsync(TimeSpan moment, CancellationToken token)
    {
        while (clock.Elapsed < moment && !quit)
        {
            await Task.Delay(50, token);
        }
    }

    private async Task StopTrafficAsync(CancellationTokenSource traffic, Task working)
    {
        phase = "stopping traffic";
        hasTrafficEnded = true;
        view.Event("the traffic ends here. The remaining jobs finish, and then the demo checks every replica");
        Pause(false);
        foreach (string datacenter in DemoCluster.Datacenters)
        {
            cluster.StartDatacenter(datacenter); // Whatever a key killed must respond to the audit too.
        }

        await traffic.CancelAsync();
        await working;
        ledger.CloseLastPause();
    }

    private async Task<AuditResult> AuditAsync(CancellationToken token)
    {
        phase = "audit";
        view.Event($"audit: reading {ledger.Acknowledged} acknowledged transactions back from every replica");
        AuditResult audit = await new DemoAudit(cluster, ledger).RunAsync(token);
        foreach (string finding in audit.Findings)
        {
            view.Event("  " + finding);
        }

        return audit;
    }

    private void Toggle(string datacenter)
    {
        bool up = cluster.IsUp(datacenter);
        view.Event(up ? $"killing {datacenter}: kill -9, both processes" : $"reviving {datacenter}");
        if (up)
        {
            cluster.KillDatacenter(datacenter);
        }
        else
        {
            cluster.StartDatacenter(datacenter);
        }
    }

    private void Pause(bool on)
    {
        paused = on;
        applications.ForEach(a => a.Paused = on);
        ledger.ForgetPause();
    }

    private async Task ShowAsync(CancellationToken token)
    {
        long writes = 0,
            reads = 0;
        TimeSpan last = clock.Elapsed;
        double writeRate = 0,
            readRate = 0;
        while (!token.IsCancellationRequested)
        {
            MemberReport?[] all;
            try
            {
                all = await Task.WhenAll(cluster.Nodes.Select(n => DemoCluster.StatusAsync(n, token)));
            }
            catch (OperationCanceledException)
            {
                return;
            }

            double seconds = (clock.Elapsed - last).TotalSeconds;
            if (seconds >= 0.5)
            {
                writeRate = (ledger.Acknowledged - writes) / seconds;
                readRate = (ledger.LocalReads - reads) / seconds;
                writes = ledger.Acknowledged;
                reads = ledger.LocalReads;
                last = clock.Elapsed;
            }

            view.Show(
                new DemoView
                {
                    Elapsed = clock.Elapsed,
                    Phase = phase,
                    Page = pageUrl,
                    Nodes = [.. cluster.Nodes.Zip(all, (n, s) => new NodeView(n.Name, n.Datacenter, n.IsRunning, s))],
                    Applications = applications.ToDictionary(a => a.Datacenter, a => a.Server),
                    Acknowledged = ledger.Acknowledged,
                    WritesPerSecond = writeRate,
                    ReadsPerSecond = readRate,
                    LongestPauseMilliseconds = ledger.LongestPauseMilliseconds,
                    Paused = paused,
                    HasTrafficEnded = hasTrafficEnded,
                }
            );
            await Task.Delay(250, token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}

/// <summary>How the demo ended.</summary>
/// <param name="Acknowledged">Transactions acknowledged to the applications.</param>
/// <param name="Unknown">Transactions whose response did not say what happened.</param>
/// <param name="LocalReads">Reads served by local replicas.</param>
/// <param name="LongestPauseMilliseconds">Longest time without an acknowledged write, over all applications.</param>
/// <param name="Killed">The datacenter that the script killed, or null if the user quit before that.</param>
/// <param name="SlowestCallerMilliseconds">The longest wait of a write in another datacenter, while the killed one was
/// dead.</param>
/// <param name="Audit">What the audit found.</param>
/// <param name="Jobs">What became of the jobs.</param>
/// <param name="ReadTimes">The time of a linearizable read in each datacenter.</param>
/// <param name="LinearizableReads">The reads that were checked against an acknowledged write, and those that missed
/// it.</param>
internal sealed record DemoResult(
    long Acknowledged,
    long Unknown,
    long LocalReads,
    double LongestPauseMilliseconds,
    string? Killed,
    double SlowestCallerMilliseconds,
    AuditResult Audit,
    JobAuditResult Jobs,
    IReadOnlyList<ReadTime> ReadTimes,
    (long Checked, long Stale) LinearizableReads
)
{
    public bool Passed =>
        Audit.Passed && Jobs.Passed && Acknowledged > 0 && LinearizableReads is { Checked: > 0, Stale: 0 };
}
