using System.Collections.Concurrent;
using System.Text.RegularExpressions;
using Loom.Raft.Model;
using Loom.Scenarios.S3;
using Loom.Store.Backups;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios.Drills;

/// <summary>
/// Thirty drills of the safety nets, on a <see cref="ProductionSite"/> with a <see cref="Bank"/> under load. The operator
/// runs what Loom advises. Lines that start with "measured" are the source of docs/performance.md.
/// </summary>
[NonParallelizable]
[Category(Tier.Full)]
public sealed class ProductionDrillTests
{
    private S3Server s3 = null!;

    [OneTimeSetUp]
    public Task StartServerAsync()
    {
        s3 = new S3Server();
        return s3.StartAsync();
    }

    [OneTimeTearDown]
    public void StopServer() => s3?.Dispose();

    /// <summary>In every other drill, the member that writes the archive was killed and restarted before.</summary>
    [Test]
    public Task All_datacenters_are_lost([Range(0, 11)] int seed) =>
        DrillAsync(
            async (site, bank) =>
            {
                if (seed % 2 == 1)
                {
                    MemberProcess writer = await WriterAsync(site);
                    writer.Kill();
                    await site.ArchivedAsync();
                    site.Cluster.Start(writer);
                }

                await bank.UntilTransfersAsync(20 + (7 * seed));
                DateTimeOffset lost = site.LoseAll();
                DateTimeOffset complete = (await site.ListAsync()).Current!.End.Time;
                site.StartVoters(await site.AdvisedRestoreAsync());

                HashSet<string> kept = await AuditReplacementAsync(site, bank);
                DateTimeOffset[] missing =
                [
                    .. bank.Acknowledged.Where(one => !kept.Contains(one.Key)).Select(one => one.Value.Time),
                ];
                Assert.That(missing, Has.All.InRange(complete, lost.AddSeconds(5)));
                bool hasLostWriteOfObserver = bank.Acknowledged.Any(one =>
                    one.Value.Client == bank.Clients[1] && !kept.Contains(one.Key)
                );
                Assert.That(
                    !hasLostWriteOfObserver || File.Exists(site.SavedObserver),
                    "the observer has kept what the archive lacks"
                );
                await TestContext.Out.WriteLineAsync(
                    $"measured: the archive was {(lost - complete).TotalSeconds:F2} s behind, and {missing.Length} transfers are lost"
                );
            }
        );

    [Test]
    public Task A_rehearsal_runs_beside_production(
        [Values(
            "address",
            "token",
            "name",
            "archive",
            "name token",
            "name token archive",
            "name members",
            "name token members archive",
            "replaces",
            "replaces archive"
        )]
            string leftIn
    ) =>
        DrillAsync(
            async (site, bank) =>
            {
                await using LoomClient production = site.Connect(site.Voters.Select(member => member.Endpoint));
                await bank.UntilTransfersAsync(5);
                DateTimeOffset second = DateTimeOffset.FromUnixTimeSeconds(
                    DateTimeOffset.UtcNow.ToUnixTimeSeconds() + 1
                );
                await site.Cluster.UntilAsync(async () => (await site.ListAsync()).Current!.End.Time > second);
                ulong id = (await site.ListAsync()).Current!.Cluster;

                bool serves = await StartRehearsalAsync(site, leftIn.Split(' '), second, id);
                for (int i = 0; i < 5; i++)
                {
                    await using LoomClient newcomer = site.Connect();
                    bank.Acknowledged[await Bank.TransferAsync(newcomer, 30, 31)] = (DateTimeOffset.UtcNow, newcomer);
                    await bank.UntilTransfersAsync(20);
                }

                if (serves)
                {
                    Assert.That(
                        await site.LoomAsync(null, "status", "-o", "table", "--endpoints", site.Spare.Endpoint),
                        Does.Contain($"a copy of the cluster {id:x}")
                    );
                    await using LoomClient copy = site.Connect([site.Spare.Endpoint]);
                    await RunJobsAsync(site, copy, await Bank.AuditAsync(copy), site.Spare.Endpoint);
                }

                await site.ArchivedAsync();
                await bank.StopAsync();
                Assert.That(bank.Failures, Is.Empty);
                Assert.That(site.Voters.Select(member => member.IsRunning), Has.All.True);
                Assert.That(await Bank.AuditAsync(production), Is.SupersetOf(bank.Acknowledged.Keys));
                Assert.That((await site.ListAsync()).Generations.Select(one => one.Cluster), Has.All.EqualTo(id));
                await CompareHashesAsync(site, second);
            }
        );

    [Test]
    public Task The_archive_has_a_hole([Range(0, 3)] int seed) =>
        DrillAsync(
            async (site, bank) =>
            {
                for (int i = 0; i < 3 + seed; i++)
                {
                    await site.ArchivedAsync();
                }

                _ = site.LoseAll();
                ArchiveFile gone = (await site.ListAsync())
                    .Current!.Pieces.Where(piece => piece.Last > piece.After)
                    .ElementAt(^2);
                await (
                    seed % 2 == 0
                        ? s3.Client.DeleteObjectAsync(S3Server.Bucket, $"{site.Prefix}/{gone.Name}")
                        : s3.PutAsync($"{site.Prefix}/{gone.Name}", "overwritten")
                );
                await site.LoomAsync(1, "backup", "test", site.Archive);
                string[] restore = await site.AdvisedRestoreAsync();
                site.StartVoters(restore);
                Assert.That(await site.Voters[0].WaitForExitAsync(), Is.Not.Zero);

                string until = Regex.Matches(site.Voters[0].Error, @"until (\S+Z)")[^1].Groups[1].Value;
                site.StartVoters([.. restore, "--restore-at", until]);
                Assert.That(
                    await AuditReplacementAsync(site, bank),
                    Is.SupersetOf(
                        bank.Acknowledged.Where(one => one.Value.Time < BackupSettings.Time(until))
                            .Select(one => one.Key)
                    )
                );
            }
        );

    [Test]
    public Task Wrong_transfers_are_reverted_under_load(
        [Values] bool isHistoryGone,
        [Values("revert", "keep")] string later
    ) =>
        DrillAsync(
            async (site, bank) =>
            {
                await using LoomClient client = site.Connect();
                Revision good = await client.PutAsync("release", "bad");
                for (int account = 21; account < 31; account++)
                {
                    await Bank.TransferAsync(client, 20, account);
                }

                Revision bad = await client.PutAsync("release", "good");
                await Bank.TransferAsync(client, 21, 39);
                string[] revert =
                [
                    "revert",
                    "accounts",
                    "20",
                    "--map",
                    $"--rev={good}",
                    $"--until-rev={bad}",
                    "--outside=revert",
                    "--yes",
                    "--timeout=60s",
                ];
                if (isHistoryGone)
                {
                    await site.ArchivedAsync();
                    await site.LoomAsync(0, "compact", $"{bad}");
                    revert = [.. revert, "--backup", site.Archive];
                }

                Assert.That(await site.LoomAsync(1, revert), Does.Contain("--later"));
                Task reverting = site.LoomAsync(later == "revert" ? 0 : 4, [.. revert, "--later", later]);
                while (!reverting.IsCompleted)
                {
                    Assert.That(await Bank.SumAsync(client), Is.EqualTo(4000));
                }

                await reverting;
                await bank.StopAsync();
                await using LoomClient auditor = site.Connect();
                Assert.That(await Bank.BalancesOf(client).GetAsync(20), Is.EqualTo(later == "revert" ? 100 : 30));
                Assert.That(await Bank.AuditAsync(auditor), Is.SupersetOf(bank.Acknowledged.Keys));
                Assert.That(bank.Failures, Is.Empty);
            }
        );

    private static async Task<MemberProcess> WriterAsync(ProductionSite site)
    {
        ulong id = (await site.ListAsync()).Current!.End.Writer;
        return site.Voters.Single(member => InitialConfiguration.IdOf(ProcessCluster.Token, member.Name).Value == id);
    }

    /// <summary>Restores at the retired standby's address, with its certificates. Returns whether that serves.</summary>
    private static async Task<bool> StartRehearsalAsync(
        ProductionSite site,
        string[] leftIn,
        DateTimeOffset time,
        ulong id
    )
    {
        MemberProcess machine = site.Spare;
        string name = leftIn.Contains("name") ? machine.Name : "rehearsal";
        machine.DataDirectory += "-rehearsal";
        machine.Options =
        [
            .. site.SecureFlags(machine.Name, machine.Endpoint),
            "--name",
            name,
            "--initial-cluster",
            leftIn.Contains("members") ? site.Cluster.InitialCluster : $"{name}={machine.PeerUrl}",
            "--initial-cluster-token",
            leftIn.Contains("token") ? ProcessCluster.Token : "rehearsal",
            $"--restore-from={site.Archive}",
            $"--restore-at={ArchiveErrors.Text(time)}",
            $"--backup-key-file={site.KeyFile}",
            .. leftIn.Contains("archive") ? [$"--backup-url={site.Archive}"] : Array.Empty<string>(),
            .. leftIn.Contains("replaces") ? [$"--replaces={id:x}"] : Array.Empty<string>(),
        ];
        if (leftIn is ["replaces", "archive"])
        {
            // By this date, the archive seems to have ended minutes ago.
            machine.Environment = new Dictionary<string, string>(WrongDate.By("+3m").Concat(S3Server.Credentials));
        }

        site.Cluster.Start(machine);
        await machine.WaitUntilSaysAsync(leftIn.Contains("replaces") ? "still runs" : "is a copy");
        bool serves = !leftIn.Contains("replaces") && !leftIn.Contains("members");
        await (serves ? machine.WaitUntilReadyAsync() : Task.CompletedTask);
        return serves;
    }

    private static async Task CompareHashesAsync(ProductionSite site, DateTimeOffset second)
    {
        string directory = Path.Combine(site.Cluster.Root, "second");
        await site.LoomAsync(
            0,
            "backup",
            "restore",
            site.Archive,
            "--at",
            ArchiveErrors.Text(second),
            "--bump-revision=0",
            "--data-dir",
            directory
        );
        await using LoomStore copy = await LoomStore.OpenAsync(new LoomOptions { DataDirectory = directory });
        HashResult restored = await copy.Maintenance.ComputeHashAsync();
        string root = Path.Combine(site.Cluster.Root, "certs", "root");
        string original = Interop.Run(
            "etcdctl",
            [
                "endpoint",
                "hashkv",
                $"--rev={restored.Revision}",
                $"--endpoints=https://{site.Voters[0].Endpoint}",
                $"--cacert={root}/ca.crt",
                $"--cert={root}/client.crt",
                $"--key={root}/client.key",
            ]
        );
        Assert.That(original, Does.Contain($", {restored.Hash}"));
    }

    /// <summary>The supervisors restart the clients and the observer, and the new cluster continues the archive.</summary>
    private static async Task<HashSet<string>> AuditReplacementAsync(ProductionSite site, Bank bank)
    {
        await site.Cluster.WaitUntilReadyAsync();
        await site.UntilObserverServesAsync();
        await bank.UntilTransfersAsync(10);
        await site.ArchivedAsync();
        await bank.StopAsync();
        await site.LoomAsync(0, "backup", "test", site.Archive);
        await site.Cluster.UntilAsync(async () =>
            (await site.LoomAsync(null, "status", "-o", "table")).Contains(
                "the archive reaches back",
                StringComparison.Ordinal
            )
        );

        await using LoomClient client = site.Connect();
        HashSet<string> kept = await Bank.AuditAsync(client);
        await RunJobsAsync(site, client, kept, site.Voters[0].Endpoint);
        return kept;
    }

    /// <summary>No job runs before the operator resumes, and then each does.</summary>
    private static async Task RunJobsAsync(
        ProductionSite site,
        LoomClient client,
        HashSet<string> numbers,
        string endpoint
    )
    {
        ConcurrentDictionary<string, bool> sent = [];
        using CancellationTokenSource stop = new();
        Task worker = client
            .Jobs("mail")
            .RunWorkerAsync((job, _) => Task.FromResult(sent.TryAdd(job.Info.Id, true)), stop.Token);
        Assert.That(await site.LoomAsync(null, "status", "--endpoints", endpoint), Does.Contain("loom resume"));
        Assert.That(sent, Is.Empty);

        await site.LoomAsync(0, "resume", "--endpoints", endpoint);
        await Wait.UntilAsync(() => numbers.SetEquals(sent.Keys));
        await stop.CancelAsync();
        await worker.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task DrillAsync(Func<ProductionSite, Bank, Task> drill)
    {
        using ProductionSite site = new(s3, $"drill-{Guid.NewGuid():N}");
        try
        {
            await site.StartAsync();
            await using Bank bank = new(site.Connect, site.ConnectToObserver);
            await bank.StartAsync();
            await bank.UntilTransfersAsync(10);
            await site.ArchivedAsync();
            await drill(site, bank);
        }
        catch (Exception failure) when (failure is not IgnoreException)
        {
            await TestContext.Out.WriteLineAsync(site.Cluster.Outputs());
            throw;
        }
    }
}
