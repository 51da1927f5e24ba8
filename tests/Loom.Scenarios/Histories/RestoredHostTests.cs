using System.Collections.Concurrent;
using System.Text.RegularExpressions;
using Google.Protobuf;
using Grpc.Net.Client;
using Loom.Jobs;
using Loom.Scenarios.Processes;
using Loom.TestNodes;
using Loom.TestSupport;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using NUnit.Framework;
using static Loom.Scenarios.Histories.Site;
using Wire = Loom.Etcd.Protos;

namespace Loom.Scenarios.Histories;

/// <summary>Goal: a restore stops an application and the node, and a restart is all that they need (H2, H3).</summary>
[Category(Tier.Slow)]
public sealed class RestoredHostTests
{
    [TestCase(true)]
    [TestCase(false)]
    public async Task A_host_stops_with_an_error_and_works_with_the_new_cluster_after_its_restart(bool isObserver)
    {
        await using Site site = await OneAsync();
        LoomClient other = await site.ConnectAsync();
        await PutAsync(other, "config/level", "kept");
        Runs runs = new();

        // The leases outlast the test. So only the end of the store can end the claims.
        IHost Build()
        {
            HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
            builder.Services.AddSingleton(runs);
            (isObserver ? builder.Services.AddLoom(site.Configure) : builder.Services.AddLoomClient(site.Configure))
                .AddConfiguration(builder.Configuration, "config/")
                .AddLeaderService<Leading>("boss", options => options.TimeToLive = TimeSpan.FromHours(1))
                .AddJobHandler<Working>("work", options => options.SilenceTimeout = TimeSpan.FromHours(1));
            return builder.Build();
        }

        Task first = Build().RunAsync();
        await new JobQueue(other, "work").EnqueueAsync(new Work("long"));
        await Wait.UntilAsync(() => runs.Contains("leads in 0") && runs.Contains("long in 0"));

        site.Restore(site.Save());
        await site.Cluster.ServeAsync();

        await Assert.ThatAsync(() => first.WaitAsync(Wait.Timeout), ErrorCode.IsThrown(LoomErrorCode.NewEpoch));
        Assert.That(Environment.ExitCode, Is.EqualTo(1), "for an application that catches what Run throws");
        Assert.That(runs, Is.SupersetOf(["lead of 0 ended", "job of 0 ended", "the claim of 0 was refused"]));
        other = await site.ConnectAsync();
        Assert.That(await other.GetAsync("by-claim"), Is.Null);
        Assert.That(
            (await new JobQueue(other, "work").GetStatusAsync()).Running,
            Is.EqualTo(1),
            "the backup has the claim"
        );

        // In place of the hour after which the restored leases expire.
        foreach (LeaseId lease in (await other.Leases.ListAsync()).Ids)
        {
            await other.Leases.RevokeAsync(lease);
        }

        using IHost second = Build();
        await second.StartAsync();
        IConfiguration configuration = second.Services.GetRequiredService<IConfiguration>();
        await Wait.UntilAsync(() => configuration["level"] == "kept");
        await new JobQueue(other, "work").EnqueueAsync(new Work("next"));
        await Wait.UntilAsync(() => runs.Contains("leads in 1"));
        Assert.That(
            Cli("jobs", "status", "--endpoints", site.Cluster.Members[0].Endpoint),
            Does.Contain("paused after restore")
        );
        Assert.That(runs, Has.None.AnyOf("long in 1", "next in 1"));
        Cli("resume", "--endpoints", site.Cluster.Members[0].Endpoint);
        await Wait.UntilAsync(() => runs.Contains("long in 1"), () => string.Join(", ", runs));
        await PutAsync(other, "config/level", "new");
        await Wait.UntilAsync(() => configuration["level"] == "new");
        await second.StopAsync();
    }

    [OneTimeTearDown]
    public void ResetExitCode() => Environment.ExitCode = 0;

    [Test]
    [Category(Tier.Full)]
    public async Task A_schedule_that_was_deployed_after_the_backup_is_stored_again()
    {
        await using Site site = await OneAsync();
        await PutAsync(await site.ConnectAsync(), "kept");
        string backup = site.Save();
        Task first = Build().RunAsync();
        await UntilStoredAsync();

        site.Restore(backup);
        await site.Cluster.ServeAsync();

        await Assert.ThatAsync(() => first.WaitAsync(Wait.Timeout), ErrorCode.IsThrown(LoomErrorCode.NewEpoch));
        using IHost second = Build();
        await second.StartAsync();
        await UntilStoredAsync();
        await second.StopAsync();

        IHost Build()
        {
            HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
            builder
                .Services.AddLoomClient(site.Configure)
                .AddJobSchedule("work", "nightly", "0 3 * * *", new Work("nightly"))
                .AddConfiguration(builder.Configuration, "config/");
            return builder.Build();
        }

        async Task UntilStoredAsync()
        {
            JobQueue queue = new(await site.ConnectAsync(), "work");
            _ = await Wait.UntilAsync(
                () => UntilServedAsync(() => queue.ListSchedulesAsync()),
                schedules => schedules.Count == 1
            );
        }
    }

    [Test]
    public async Task A_host_stays_up_for_an_observer_that_is_ahead_even_if_its_client_has_ended()
    {
        await using Site site = await OneAsync();
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        LinesLogger log = new();
        builder.Logging.AddProvider(new LogInto(log));
        builder.Services.AddLoom(site.Configure);
        builder.Services.AddKeyedLoomClient("second", site.Configure);
        using IHost host = builder.Build();
        await host.StartAsync();
        ILoomReplica observer = host.Services.GetRequiredService<ILoomReplica>();
        await PutAsync(host.Services.GetRequiredKeyedService<ILoomStore>("second"), "k/kept");
        string backup = site.Save();
        await PutAsync(observer, "k/newer");

        site.Restore(backup);
        await site.Cluster.ServeAsync();

        await Wait.UntilAsync(() =>
            log.Lines.Any(line => line.Contains("Loom does not stop the host", StringComparison.Ordinal))
        );
        HealthCheckService health = host.Services.GetRequiredService<HealthCheckService>();
        _ = await Wait.UntilAsync(
            async () => (await health.CheckHealthAsync(check => check.Name == "loom-ready")).Entries["loom-ready"],
            ready =>
                ready.Status == HealthStatus.Unhealthy
                && ready.Description!.Contains("loom backup save", StringComparison.Ordinal)
        );
        HealthReport live = await health.CheckHealthAsync(check => check.Tags.Contains("live"));
        using (Assert.EnterMultipleScope())
        {
            Assert.That(live.Status, Is.EqualTo(HealthStatus.Healthy));
            Assert.That(
                host.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping.IsCancellationRequested,
                Is.False
            );
            Assert.That(observer.Get("k/newer"), Is.Not.Null);
        }
    }

    [Test]
    [Category(Tier.Full)]
    public async Task The_advice_of_the_doctor_saves_what_only_an_observer_has()
    {
        await using Site site = await OneAsync();
        string url = $"http://127.0.0.1:{FreePorts.Take()}";
        string[] flags =
        [
            "--exit-with-stdin",
            "--observer",
            .. (string[])["--seeds", site.Cluster.Members[0].PeerUrl, "--listen-client-urls", url],
            .. (string[])["--initial-cluster-token", ProcessCluster.Token, "--data-dir", site.Observers],
        ];
        using WatchedProcess observer = NodeProgram.Serve(site.Cluster.Root, flags);
        await observer.WaitUntilReadyAsync();
        await site.Cluster.EnableAuthAsync("ann", "pw", "k/");
        string root = $"root:{site.Cluster.RootPassword}";
        Task<LoomClient> ConnectAsync() =>
            site.ConnectAsync(options =>
            {
                options.Endpoints = [url];
                options.FollowMembers = false;
                options.User = "ann";
                options.Password = "pw";
            });
        LoomClient client = await ConnectAsync();
        Revision newest = await PutAsync(client, "k/newest");

        site.NewDirectories();
        string advice = await Wait.UntilAsync(
            () => Task.FromResult(Try("doctor", "--endpoints", url, "--user", root)),
            said => said.Contains("observer-stranded", StringComparison.Ordinal)
        );
        string file = Path.Combine(site.Cluster.Root, "observer.backup");
        string command = Regex.Match(Regex.Replace(advice, @"\s+", " "), @"loom (backup save [^.]*)\.").Groups[1].Value;
        Cli([
            .. command
                .Split(' ')
                .Select(word =>
                    word switch
                    {
                        "FILE" => file,
                        "OBSERVER" => url,
                        _ => word,
                    }
                ),
            "--user",
            root,
        ]);
        site.Restore(file);
        site.Cluster.Start(site.Cluster.Members[0]);

        Assert.That(await observer.WaitForExitAsync(), Is.EqualTo(1), "systemd restarts it after this code");
        Assert.That(observer.Error, Does.Contain("was restored or recovered"));
        using WatchedProcess restarted = NodeProgram.Serve(site.Cluster.Root, flags);
        await restarted.WaitUntilReadyAsync();
        await Assert.ThatAsync(() => PutAsync(client, "k/old"), ErrorCode.IsThrown(LoomErrorCode.NewEpoch));
        client = await ConnectAsync();
        Assert.That(await KeysAsync(client, "k/"), Is.EqualTo(["k/newest"]));
        await PutAsync(client, "k/after");

        // A client of etcd resumes its watch at the restarted observer, and must learn that it has to read again.
        using GrpcChannel channel = GrpcChannel.ForAddress(url);
        string token = (await client.Auth.AuthenticateAsync("ann", "pw")).Text;
        using Grpc.Core.AsyncDuplexStreamingCall<Wire.WatchRequest, Wire.WatchResponse> watch =
            new Wire.Watch.WatchClient(channel).Watch([new("token", token)]);
        await watch.RequestStream.WriteAsync(
            new()
            {
                CreateRequest = new() { Key = ByteString.CopyFromUtf8("k/newest"), StartRevision = newest.Next.Number },
            }
        );
        do
        {
            Assert.That(await watch.ResponseStream.MoveNext(CancellationToken.None).WaitAsync(Wait.Timeout));
        } while (!watch.ResponseStream.Current.Canceled);

        Assert.That(watch.ResponseStream.Current.CompactRevision, Is.GreaterThan(newest.Number));
    }

    private sealed class Runs : ConcurrentQueue<string>;

    private sealed class LogInto(ILogger log) : ILoggerProvider
    {
        public ILogger CreateLogger(string categoryName) => log;

        public void Dispose() { }
    }

    private sealed class Leading(Runs runs) : ILeaderService
    {
        public async Task RunAsync(LockHandle lead, CancellationToken cancellationToken)
        {
            runs.Enqueue($"leads in {lead.FencingToken.Epoch}");
            await Task.Delay(Timeout.Infinite, cancellationToken)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            runs.Enqueue($"lead of {lead.FencingToken.Epoch} ended");
        }
    }

    private sealed record Work(string Name);

    private sealed class Working(Runs runs) : IJobHandler<Work>
    {
        public async Task RunAsync(Work payload, JobContext job, CancellationToken cancellationToken)
        {
            runs.Enqueue($"{payload.Name} in {job.FencingToken.Epoch}");
            await Task.Delay(Timeout.Infinite, cancellationToken)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            runs.Enqueue($"job of {job.FencingToken.Epoch} ended");
            try
            {
                await job.Fenced.PutAsync("by-claim", "1", CancellationToken.None);
            }
            catch (LoomException)
            {
                runs.Enqueue($"the claim of {job.FencingToken.Epoch} was refused");
            }

            cancellationToken.ThrowIfCancellationRequested();
        }
    }
}
