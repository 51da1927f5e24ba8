using System.Runtime.InteropServices;
using Loom.AspNetCore.Calls;
using Loom.AspNetCore.Doctor;
using Loom.Core.Options;
using Loom.Platform;
using Loom.Raft;
using Loom.Raft.Platform;
using Loom.Server.Configuration;
using Loom.Server.Errors;
using Loom.Store.Model;

namespace Loom.Server.Hosting;

/// <summary>Runs a node process from its start to its stop.</summary>
/// <remarks>
/// It opens the store, serves clients, prints "ready" once linearizable reads work, and watches for a failure of the
/// member. On a signal, it hands leadership over, drains the open calls and closes the store, within five seconds.
/// </remarks>
internal sealed class NodeHost
{
    /// <summary>
    /// The format of the log's timestamps. They are in UTC, as the commands print and accept times, so that a time from
    /// the log can go straight into <c>loom revert --at</c>.
    /// </summary>
    private const string TimeInLog = "yyyy-MM-dd'T'HH:mm:ss.fff'Z'";

    /// <summary>
    /// The time that all steps of a stop share. A node that has not closed by then just exits. Its log survives that,
    /// as it survives kill -9.
    /// </summary>
    private static readonly TimeSpan StopLimit = TimeSpan.FromMilliseconds(4700);

    /// <summary>
    /// The part of a stop's time (<see cref="StopLimit"/>) that is reserved for closing the store, after leadership was
    /// handed over and the running calls were drained. The store's own deadline is shorter than this.
    /// </summary>
    private static readonly TimeSpan StoreShare = TimeSpan.FromMilliseconds(2800);
    private static readonly TimeSpan HandOverLimit = TimeSpan.FromMilliseconds(900);
    private static readonly TimeSpan FailurePoll = TimeSpan.FromSeconds(1);

    private readonly ServeSettings settings;
    private readonly Func<ServeSettings, ILoggerFactory, CancellationToken, Task<ILoomReplica>> open;
    private readonly TextWriter output;
    private readonly ServiceManager systemd;

    /// <summary>The clock that times the steps of the node's shutdown.</summary>
    private readonly TimeProvider time;

    public NodeHost(
        ServeSettings settings,
        Func<ServeSettings, ILoggerFactory, CancellationToken, Task<ILoomReplica>> open,
        TextWriter output,
        TimeProvider? time = null
    )
    {
        this.settings = settings;
        this.open = open;
        this.output = output;
        this.time = time ?? TimeProvider.System;
        systemd = new ServiceManager(Print);
    }

    private bool IsObserver => settings.Store.Seeds.Count > 0;

    /// <summary>
    /// Runs the node until a signal arrives, <paramref name="stop"/> is cancelled, or the member fails.
    /// </summary>
    /// <returns>The exit code of the process.</returns>
    public async Task<int> RunAsync(CancellationToken stop)
    {
        foreach (string warning in settings.Warnings)
        {
            Print("warning: " + warning);
        }

        if (FileDescriptors.Limit < LimitRules.ComfortableFiles)
        {
            Print(
                $"warning: this process may open {FileDescriptors.Limit} files and sockets, which leaves few for clients. Raise the limit to {LimitRules.ComfortableFiles} or more (LimitNOFILE= in a unit of systemd, ulimit -n in a shell)"
            );
        }

        using CancellationTokenSource stopping = CancellationTokenSource.CreateLinkedTokenSource(stop);
        using PosixSignalRegistration term = PosixSignalRegistration.Create(PosixSignal.SIGTERM, OnSignal);
        using PosixSignalRegistration interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, OnSignal);
        if (settings.ExitWithInput)
        {
            // Use a background thread, because a read of standard input cannot be cancelled and must not keep the
            // process alive.
            new Thread(() => WaitForEndOfInput(Stop)) { IsBackground = true, Name = "loom-stdin" }.Start();
        }

        using ILoggerFactory loggers = LoggerFactory.Create(ConfigureLogging);
        try
        {
            return await RunAsync(loggers, stopping);
        }
        catch (ConfigurationException exception)
        {
            ErrorText.Write(output, exception.Message, exception.Fix);
            return ExitCode.Failure;
        }
        catch (LoomException exception)
        {
            ErrorText.Write(output, exception);
            return ExitCode.Failure;
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            return ExitCode.Ok;
        }

        void OnSignal(PosixSignalContext context)
        {
            context.Cancel = true;
            Stop();
        }

        void Stop()
        {
            try
            {
                stopping.Cancel();
            }
            catch (ObjectDisposedException)
            {
                // The node has just ended by itself.
            }
        }
    }

    /// <summary>
    /// Runs the checks that a start makes before it opens anything. It takes no port and no directory, so the node may
    /// be running meanwhile.
    /// </summary>
    /// <exception cref="ConfigurationException">A setting or a certificate cannot be used.</exception>
    /// <exception cref="LoomException">The options of the store cannot be used.</exception>
    public void Check()
    {
        foreach (string warning in settings.Warnings)
        {
            Print("warning: " + warning);
        }

        RefuseToFormWhatExists();
        NodeCertificates.CheckFiles(settings, Print);
        LoomStoreFactory.Check(settings.Store);
    }

    private static void WaitForEndOfInput(Action stop)
    {
        byte[] ignored = new byte[256];
        using Stream input = Console.OpenStandardInput();
        try
        {
            while (input.Read(ignored) > 0) { }
        }
        catch (IOException)
        {
            // A failed read counts as the end of the input.
        }

        stop();
    }

    private async Task<int> RunAsync(ILoggerFactory loggers, CancellationTokenSource stopping)
    {
        RefuseToFormWhatExists();
        using ClaimedPorts claimed = NodeServer.RequireFreePorts(settings);
        using NodeTracing? tracing = NodeTracing.Start(settings, loggers, Print);
        TlsPort? tls = NodeCertificates.OpenClients(settings, loggers, Print);
        NodeCertificates.CheckPeers(settings, loggers, Print);
        (ILoomReplica store, NodeServer server) = await StartAsync(loggers, tls, stopping.Token);
        claimed.Dispose();
        Task ready = AnnounceWhenReadyAsync(store, server, stopping.Token);
        string? failure = await WatchAsync(store, stopping.Token);
        if (failure is not null)
        {
            await stopping.CancelAsync();
            await ready;
            Print($"error: this {(IsObserver ? "observer" : "member")} serves nothing more: {failure}");
            using CancellationTokenSource drained = new(StopLimit - StoreShare, time);
            await EndAsync(store, server, drained.Token)
                .WaitAsync(StopLimit, time, CancellationToken.None)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return ExitCode.Failure;
        }

        await ready;
        return await StopAsync(store, server);
    }

    /// <summary>
    /// Opens the store and starts the client port concurrently. If one of them fails, neither is left open.
    /// </summary>
    private async Task<(ILoomReplica Store, NodeServer Server)> StartAsync(
        ILoggerFactory loggers,
        TlsPort? tls,
        CancellationToken stop
    )
    {
        RestoreStatus restore = new();
        settings.Store.ShowRestore = step =>
        {
            restore.Text = step is null ? null : $"{settings.Store.Name} {step}";
            if (restore.Text is { } text)
            {
                systemd.StillStarting(text);
            }
        };
        Task showing = restore.ServeAsync(settings);
        Task<ILoomReplica> opening = Task.Run(() => OpenAsync(loggers, stop), CancellationToken.None);
        try
        {
            NodeServer server = await NodeServer.StartAsync(opening, settings, tls, ConfigureLogging, restore, stop);
            return (await opening, server);
        }
        catch
        {
            ILoomReplica store = await opening;
            await store.DisposeAsync();
            throw;
        }
        finally
        {
            restore.Dispose();
            await showing;
        }
    }

    private async Task<ILoomReplica> OpenAsync(ILoggerFactory loggers, CancellationToken stop)
    {
        ILoomReplica store = await open(settings, loggers, stop);
        if (settings.RootPassword is not { } password)
        {
            return store;
        }

        try
        {
            await FirstLogin.EnableAsync(store, password, ReportWaiting, stop);
            return store;
        }
        catch
        {
            await store.DisposeAsync();
            throw;
        }
    }

    /// <summary>
    /// Prints what the member waits for, and reports the start to systemd, because the quorum may need members that are
    /// started only after this start has returned.
    /// </summary>
    private void ReportWaiting(string waiting)
    {
        systemd.Started(waiting);
        Print(waiting);
    }

    /// <summary>Throws if the node must join an existing cluster, but has neither data nor a peer URL.</summary>
    /// <remarks>
    /// etcd's <c>--initial-cluster-state existing</c> means "never form a cluster". A node with an empty directory then
    /// joins the members that it lists, or that call it. Without a peer URL, it could only form a new cluster.
    /// </remarks>
    private void RefuseToFormWhatExists()
    {
        if (
            settings.Store.JoinOnly
            && settings.Store.InitialCluster.Count == 0
            && (
                !Directory.Exists(settings.Store.DataDirectory)
                || !Directory.EnumerateFileSystemEntries(settings.Store.DataDirectory).Any()
            )
        )
        {
            throw new ConfigurationException(
                $"--initial-cluster-state is existing, but {settings.Store.DataDirectory} is empty and --initial-cluster names no other member to be filled from",
                "point --data-dir to this member's data, or list the other members; to form a new cluster write --initial-cluster-state new"
            );
        }
    }

    /// <summary>
    /// Polls the member once a second. Returns the member's failure, or null when the node is asked to stop.
    /// </summary>
    private async Task<string?> WatchAsync(ILoomReplica store, CancellationToken stop)
    {
        IdleCollection memory = new(settings.Store.ElectionTimeout);
        using PeriodicTimer timer = new(FailurePoll);
        try
        {
            while (await timer.WaitForNextTickAsync(stop))
            {
                memory.Tick();
                if (store.Status.Raft.Failure is { } failure)
                {
                    return failure;
                }
            }
        }
        catch (OperationCanceledException)
        {
            // Asked to stop.
        }

        return null;
    }

    /// <summary>
    /// Waits until this member has served a linearizable read, and then prints the "ready" line. Such a read proves
    /// that the member knows a leader with a quorum, and has caught up.
    /// </summary>
    /// <remarks>
    /// systemd gets READY at that moment, or earlier with the first line that says what the member waits for (decision
    /// 0032).
    /// </remarks>
    private async Task AnnounceWhenReadyAsync(ILoomReplica store, NodeServer server, CancellationToken stop)
    {
        // Use up the throttle's first line. Most members are ready within the first pause, and then print no "waiting"
        // line.
        LogThrottle pace = new(firstSeconds: 5);
        _ = pace.TryTake();
        try
        {
            Task? barrier = null;
            while (true)
            {
                try
                {
                    // The barrier keeps running while we print the line below, because with slow disks each barrier
                    // takes over a second.
                    barrier ??= store.ConfirmAsync(stop).AsTask();
                    await barrier.WaitAsync(TimeSpan.FromSeconds(1), stop);
                    break;
                }
                catch (Exception exception) when (exception is LoomException or TimeoutException)
                {
                    // A stop may have come just after the timeout, or may be the reason why the barrier failed.
                    stop.ThrowIfCancellationRequested();
                    barrier = exception is TimeoutException ? barrier : null;
                    if (store.Status.Raft.Failure is not null)
                    {
                        return;
                    }
                }

                if (pace.TryTake())
                {
                    ReportWaiting(WaitingFor(store.Status));
                }

                await Task.Delay(50, stop);
            }

            // The status is not the ready line, because what the cluster can lose changes, and systemd would keep
            // showing the old text.
            systemd.Started($"serves {string.Join(' ', server.Addresses.Bound)}; loom status shows the cluster");
            await HearVotersAsync(store, stop);
            await WaitWhileSplitAsync(store, stop);
            Print(ReadyLine(store.Status, server.Addresses));
            if (await OpenClientPort.FindAsync(store, settings, stop) is { } open)
            {
                Print("warning: " + open);
            }
        }
        catch (OperationCanceledException)
        {
            // Asked to stop before it was ready.
        }
    }

    /// <summary>
    /// Waits up to a second until all voters and their links are known to be up, because the ready line says what the
    /// cluster can lose. In that second it also waits for the check of the list of members (rule H7).
    /// </summary>
    /// <remarks>
    /// A new leader has not heard from all voters yet, nor have they heard from each other. Live voters respond at
    /// once, and the line names the others.
    /// </remarks>
    private static async Task HearVotersAsync(ILoomReplica store, CancellationToken stop)
    {
        long until = Environment.TickCount64 + 1000;
        while (
            store.Status.Raft is { MissingVoters.Count: > 0 } or { CutLinks.Count: > 0 } or { IsCheckingList: true }
            && Environment.TickCount64 < until
        )
        {
            await Task.Delay(20, stop);
        }
    }

    /// <summary>
    /// Holds the ready line back while most of the listed members are in another cluster, because /readyz fails then.
    /// </summary>
    private async Task WaitWhileSplitAsync(ILoomReplica store, CancellationToken stop)
    {
        LogThrottle pace = new(firstSeconds: 5);
        while (store.Status.Raft.OtherCluster is { } problem)
        {
            if (pace.TryTake())
            {
                Print($"waiting: {problem}");
            }

            await Task.Delay(50, stop);
        }
    }

    private async Task<int> StopAsync(ILoomReplica store, NodeServer server)
    {
        Print(IsObserver ? "stopping: draining, closing" : "stopping: handing over, draining, closing");
        systemd.Stopping();
        server.Health.Stopping = true;

        // Leaving has its own timeout. Clients are still served meanwhile, and load balancers move on.
        await store.LeaveAsync();
        Task limit = Task.Delay(StopLimit, time);
        Task end = HandOverAndEndAsync(store, server);
        if (await Task.WhenAny(end, limit) == end)
        {
            await end;
            Print("stopped");
        }
        else
        {
            Print($"warning: not closed within {StopLimit.TotalSeconds} s; leaving now, which the log survives");
        }

        return ExitCode.Ok;
    }

    private async Task HandOverAndEndAsync(ILoomReplica store, NodeServer server)
    {
        // The handover and the drain share this time, so a slow handover leaves less for the drain.
        using CancellationTokenSource drained = new(StopLimit - StoreShare, time);
        LoomStatus status = store.Status;
        bool leads = status.Raft.Leader == status.Raft.MemberId;
        if (leads && status.Configuration.Members.Count(m => m.Role == MemberRole.Voter) > 1)
        {
            try
            {
                using CancellationTokenSource limit = new(HandOverLimit, time);
                await store.Cluster.TransferLeadershipAsync(default, limit.Token);
            }
            catch (Exception exception) when (exception is LoomException or OperationCanceledException)
            {
                Print($"warning: leadership was not handed over ({exception.Message}); the others will elect");
            }
        }

        await EndAsync(store, server, drained.Token);
    }

    private static async Task EndAsync(ILoomReplica store, NodeServer server, CancellationToken drained)
    {
        Task ended = server.StopAsync(drained);
        await ended.WaitAsync(drained).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        // Closing the store completes the calls that still wait. Meanwhile the web server aborts their connections,
        // which takes it another second.
        await store.DisposeAsync();
        await ended;
        await server.DisposeAsync();
    }

    private static string ReadyLine(LoomStatus status, NodeAddresses addresses)
    {
        Member? self = status.Listed.Find(status.Raft.MemberId);
        int members = status.Configuration.Members.Count;
        int datacenters = status
            .Configuration.Members.Select(m => m.Datacenter)
            .Distinct(StringComparer.Ordinal)
            .Count();
        string role = (self?.Role ?? MemberRole.Learner).ToString().ToLowerInvariant();
        string cluster =
            members == 1
                ? "a cluster of one member"
                : $"{members} members in {datacenters} datacenter{(datacenters == 1 ? "" : "s")}";
        string source = status.Listed.Find(status.Raft.Source)?.Label ?? "no member now";
        string who = status.Raft.IsObserver
            ? $"an observer (fed by {source})"
            : $"{self?.Name} ({role}{PlaceText.In(self?.Datacenter)})";

        // An observer does not know which voters are missing.
        string placement = status.Raft.IsObserver ? "" : status.FaultTolerance;
        return $"ready: {who} serves {string.Join(' ', addresses.Bound)}; {cluster}. {placement}".TrimEnd();
    }

    internal static string WaitingFor(LoomStatus status)
    {
        if (status.Raft.Problem is { } obstacle)
        {
            return $"waiting: {obstacle}";
        }

        if (status.Raft.IsObserver)
        {
            return status.Raft.Snapshot is null
                ? "waiting: this observer has not caught up, or its cluster has no leader with a quorum"
                : "waiting: this observer copies the data of a member";
        }

        string[] silent =
        [
            .. status
                .Raft.Peers.Where(p => !p.Connected)
                .Select(p => status.Listed.Find(p.Id) is { Name.Length: > 0 } member ? member.Name : p.Id.ToString())
                .Order(StringComparer.Ordinal),
        ];
        string not = silent.Length == 0 ? "" : $"; not connected: {string.Join(", ", silent)}";
        return $"waiting: {ReplicaRoleText.Of(status.Raft.Role)}, term {status.Raft.Term}, no leader with a quorum yet or not caught up{not}";
    }

    private void ConfigureLogging(ILoggingBuilder logging)
    {
        logging.SetMinimumLevel(settings.LogLevel);

        // The frameworks log each call at Information and below, which must never happen on the hot path.
        logging.AddFilter("Microsoft", settings.LogLevel > LogLevel.Warning ? settings.LogLevel : LogLevel.Warning);
        logging.AddFilter("Grpc", settings.LogLevel > LogLevel.Warning ? settings.LogLevel : LogLevel.Warning);

        // Kestrel's one warning at the start is about HTTP/1 and HTTP/2 on one endpoint, which OnePort takes care of.
        logging.AddFilter("Microsoft.AspNetCore.Server.Kestrel", LogLevel.Error);

        // RunAsync reports a failed start in one sentence, so the host need not log it.
        logging.AddFilter("Microsoft.Extensions.Hosting.Internal.Host", LogLevel.None);
        if (settings.LogsJson)
        {
            logging.AddJsonConsole(console =>
            {
                console.TimestampFormat = TimeInLog;
                console.UseUtcTimestamp = true;
            });
        }
        else if (output is JournalWriter)
        {
            logging.AddSystemdConsole();
        }
        else
        {
            logging.AddSimpleConsole(console =>
            {
                console.SingleLine = true;
                console.TimestampFormat = TimeInLog + " ";
                console.UseUtcTimestamp = true;
                console.ColorBehavior = Microsoft.Extensions.Logging.Console.LoggerColorBehavior.Disabled;
            });
        }

        logging.Services.Configure<Microsoft.Extensions.Logging.Console.ConsoleLoggerOptions>(o =>
            o.LogToStandardErrorThreshold = LogLevel.Trace
        );
    }

    private void Print(string line) => output.WriteLine("loom: " + line);
}
