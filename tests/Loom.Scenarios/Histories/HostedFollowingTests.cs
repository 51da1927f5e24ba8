using System.Collections.Concurrent;
using System.Text.RegularExpressions;
using Google.Protobuf;
using Grpc.Net.Client;
using Loom.Jobs;
using Loom.Scenarios.Processes;
using Loom.TestSupport;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using NUnit.Framework;
using static Loom.Scenarios.Histories.Site;
using Wire = Loom.Etcd.Protos;

namespace Loom.Scenarios.Histories;

/// <summary>Goal: what runs on a store begins anew after a restore, in an application and in the node (H3).</summary>
[Category(Tier.Slow)]
public sealed class HostedFollowingTests
{
    [TestCase(true)]
    [TestCase(false, Category = Tier.Full)]
    public async Task Workers_leader_services_and_configuration_begin_anew(bool isObserver)
    {
        await using Site site = await OneAsync();
        LoomClient other = await site.ConnectAsync();
        await PutAsync(other, "config/level", "kept");
        Runs runs = new();
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddSingleton(runs);

        // The leases outlast the test. So only the end of the history can end the claims, and only their holder frees them.
        (isObserver ? builder.Services.AddLoom(site.Configure) : builder.Services.AddLoomClient(site.Configure))
            .AddConfiguration(builder.Configuration, "config/")
            .AddLeaderService<Leading>("boss", options => options.TimeToLive = TimeSpan.FromHours(1))
            .AddJobHandler<Working>("work", options => options.SilenceTimeout = TimeSpan.FromHours(1));
        using IHost host = builder.Build();
        await host.StartAsync();
        await new JobQueue(other, "work").EnqueueAsync(new Work("long"));
        await Wait.UntilAsync(() => runs.Contains("leads in 0") && runs.Contains("long in 0"));
        string backup = site.Save();
        await PutAsync(other, "config/level", "lost");
        await Wait.UntilAsync(() => builder.Configuration["level"] == "lost");

        site.Restore(backup);
        await site.Cluster.ServeAsync();

        await Wait.UntilAsync(() => builder.Configuration["level"] == "kept");

        // The backup has the job as running, and no handler holds it. So its worker gives it back.
        await KeysAsync(other, "config/");
        await new JobQueue(other, "work").EnqueueAsync(new Work("next"));
        await Wait.UntilAsync(() => runs.Contains("leads in 1"));
        Assert.That(
            Cli("jobs", "status", "--endpoints", site.Cluster.Members[0].Endpoint),
            Does.Contain("paused after restore")
        );
        Assert.That(runs, Has.None.AnyOf("long in 1", "next in 1"));
        Cli("resume", "--endpoints", site.Cluster.Members[0].Endpoint);
        await Wait.UntilAsync(
            () => runs.Contains("leads in 1") && runs.Contains("long in 1"),
            () => string.Join(", ", runs)
        );
        Assert.That(runs, Is.SupersetOf(["lead of 0 ended", "job of 0 ended"]));
        await PutAsync(other, "config/level", "new");
        await Wait.UntilAsync(() => builder.Configuration["level"] == "new");
        await host.StopAsync();
    }

    [Test]
    [Category(Tier.Full)]
    public async Task A_schedule_that_was_deployed_after_the_backup_is_stored_again()
    {
        await using Site site = await OneAsync();
        LoomClient other = await site.ConnectAsync();
        await PutAsync(other, "kept");
        string backup = site.Save();
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder
            .Services.AddLoomClient(site.Configure)
            .AddJobSchedule("work", "nightly", "0 3 * * *", new Work("nightly"));
        using IHost host = builder.Build();
        await host.StartAsync();
        await UntilStoredAsync();

        site.Restore(backup);
        await site.Cluster.ServeAsync();

        await UntilStoredAsync();
        await host.StopAsync();

        async Task UntilStoredAsync() =>
            _ = await Wait.UntilAsync(
                () => UntilServedAsync(() => new JobQueue(other, "work").ListSchedulesAsync()),
                schedules => schedules.Count == 1
            );
    }

    [Test]
    [Category(Tier.Full)]
    public async Task The_advice_of_the_doctor_saves_what_only_an_observer_has()
    {
        await using Site site = await OneAsync();
        string url = $"http://127.0.0.1:{FreePorts.Take()}";
        using WatchedProcess observer = NodeProgram.Serve(
            site.Cluster.Root,
            [
                "--exit-with-stdin",
                "--observer",
                .. (string[])["--seeds", site.Cluster.Members[0].PeerUrl, "--listen-client-urls", url],
                .. (string[])["--initial-cluster-token", ProcessCluster.Token, "--data-dir", site.Observers],
            ]
        );
        await observer.WaitUntilReadyAsync();
        await site.Cluster.EnableAuthAsync("ann", "pw", "k/");
        string root = $"root:{site.Cluster.RootPassword}";
        LoomClient client = await site.ConnectAsync(options =>
            (options.Endpoints, options.FollowMembers, options.User, options.Password) = ([url], false, "ann", "pw")
        );
        Revision newest = await PutAsync(client, "k/newest");

        // A client of etcd that does not ask for a leader.
        using GrpcChannel channel = GrpcChannel.ForAddress(url);
        string token = (await client.Auth.AuthenticateAsync("ann", "pw")).Text;
        using Grpc.Core.AsyncDuplexStreamingCall<Wire.WatchRequest, Wire.WatchResponse> watch =
            new Wire.Watch.WatchClient(channel).Watch([new("token", token)]);
        await watch.RequestStream.WriteAsync(
            new() { CreateRequest = new() { Key = ByteString.CopyFromUtf8("k/newest") } }
        );
        Assert.That(
            await watch.ResponseStream.MoveNext(CancellationToken.None)
                && watch.ResponseStream.Current is { Created: true, Canceled: false }
        );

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

        await watch.ResponseStream.MoveNext(CancellationToken.None).WaitAsync(Wait.Timeout);
        Assert.That(watch.ResponseStream.Current.CompactRevision, Is.GreaterThan(newest.Number));
        Assert.That(await KeysAsync(client, "k/"), Is.EqualTo(["k/newest"]));
        await PutAsync(client, "k/after");
        Assert.That(Directory.GetFiles(site.Observers), Is.Empty, "the backup had all that the observer had");
    }

    private sealed class Runs : ConcurrentQueue<string>;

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
            cancellationToken.ThrowIfCancellationRequested();
        }
    }
}
