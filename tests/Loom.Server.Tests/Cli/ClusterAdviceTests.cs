using Loom.Server.Errors;
using Loom.Server.Tests.Doctor;
using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Cli;

/// <summary>
/// Goal and method as <see cref="AdviceTests"/>, where members are missing, or a directory is damaged.
/// </summary>
[TestFixture]
internal sealed class ClusterAdviceTests
{
    [Test]
    [Category(Tier.Full)]
    public async Task Members_that_are_missing_or_hold_other_data()
    {
        Interop.Require("etcdctl");
        await using InProcessCluster<ServeRun> cluster = ServeKind.NewThree();
        await cluster.StartAllAsync();
        await PutAsync();
        await cluster.StopAsync(1);
        await cluster.StopAsync(2);
        CommandRun refused = await Wait.UntilAsync(
            () => LoomAsync("put", "a", "2", "--timeout", "2s"),
            run => run.Error.Contains("LOOM1007", StringComparison.Ordinal)
        );
        Assert.That(
            await Advice.FollowAsync(refused.Error, "loom get KEY --consistency s", cluster.Endpoint(0), ("KEY", "a")),
            Is.EqualTo("a\t1\n")
        );
        CommandRun status = await LoomAsync("status");
        Assert.That(
            status.Output,
            Does.Match($"{cluster.Names[1]}.*no response").And.Match($"{cluster.Names[2]}.*no response")
        );
        cluster.Start(1);
        await PutAsync();
        CommandRun compared = await LoomAsync("doctor", "--hashes");
        Assert.That(compared.Code, Is.EqualTo(ExitCode.Warning), compared.Output);
        Assert.That(compared.Output, Does.Match($"{cluster.Names[2]}.*cannot be reached"));

        // "Delete the data directory of a wrong member and start it again": here while writes are stopped.
        Assert.That(
            Advice.Of(1024),
            Does.Contain("One at a time, move the data directory of a wrong member aside, and start it again")
                .And.Contain("loom doctor --hashes")
        );
        cluster.Start(2);
        await cluster.WaitUntilReadyAsync();
        Interop.Run(
            "curl",
            [
                "-sf",
                $"http://{cluster.Endpoint(0)}/v3/maintenance/alarm",
                "-d",
                """{"action":"ACTIVATE","memberID":"7","alarm":"CORRUPT"}""",
            ]
        );
        Assert.That((await LoomAsync("put", "a", "2")).Error, Does.Contain("LOOM1024"));
        await cluster.StopAsync(2);
        Directory.Delete(cluster.DirectoryOf(cluster.Names[2]), recursive: true);
        cluster.Start(2);
        await Wait.UntilAsync(
            () => CommandRun.OfAsync("--endpoints", cluster.Endpoint(2), "get", "a", "--consistency", "s"),
            run => run.Output == "a\t1\n",
            _ => cluster.Errors()
        );
        string[] hashes = Interop
            .Run("etcdctl", ["--endpoints", cluster.Endpoint(0), "endpoint", "hashkv", "--cluster"])
            .Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.That(hashes.Select(line => line.Split(", ")[1]).Distinct().Count(), Is.EqualTo(1));
        await Wait.UntilAsync(() => LoomAsync("doctor", "--hashes"), run => run.Code == 0, run => run.Output);
        await Advice.FollowAsync(Advice.Of(1024), "loom alarm disarm", cluster.Endpoint(0));
        await PutAsync();

        Task<CommandRun> LoomAsync(params string[] arguments) =>
            CommandRun.OfAsync(["--endpoints", cluster.Endpoint(0), .. arguments]);
        Task PutAsync() =>
            Wait.UntilAsync(() => LoomAsync("put", "a", "1"), run => run.Code == 0, _ => cluster.Errors());
    }

    // A client with little time left before the member's response, and then its outcome was unknown.
    [Test]
    [Category(Tier.Slow)]
    public async Task A_write_before_the_cluster_has_formed_was_not_applied_whatever_time_it_has()
    {
        await using InProcessCluster<ServeRun> cluster = ServeKind.NewThree();
        cluster.Start(0);

        // The first calls of a process that has just started take longer than that on a busy machine.
        CommandRun write = await Wait.UntilAsync(
            () => CommandRun.OfAsync("--endpoints", cluster.Endpoint(0), "put", "a", "1", "--timeout", "1s"),
            run => run.Code == ExitCode.NoQuorum,
            _ => cluster.Errors()
        );
        Assert.That(
            write.Error,
            Does.Contain("LOOM1007")
                .And.Contain("not formed")
                .And.Contain("waiting to hear")
                .And.Contain("Outcome of this write: not applied")
        );
        CommandRun status = await CommandRun.OfAsync("--endpoints", cluster.Endpoint(0), "status");
        Assert.That(status.Output, Does.Contain("The cluster has not formed yet.").And.Not.Contain("loom recover"));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task The_status_of_an_emptied_voter_says_why_no_cluster_forms()
    {
        await using InProcessCluster<ServeRun> cluster = ServeKind.NewThree();
        await cluster.StartAllAsync();
        await Wait.UntilAsync(
            () => CommandRun.OfAsync("--endpoints", cluster.Endpoint(2), "put", "a", "1"),
            put => put.Code == 0
        );
        for (int i = 0; i < 2; i++)
        {
            await cluster.StopAsync(i);
            Directory.Delete(cluster.DirectoryOf(cluster.Names[i]), recursive: true);
        }

        cluster.Start(0);
        cluster.Start(1);
        CommandRun status = await Wait.UntilAsync(
            () => CommandRun.OfAsync("--endpoints", cluster.Endpoint(0), "status"),
            run =>
                run.Output.Contains($"loom recover on the directory of {cluster.Names[2]}", StringComparison.Ordinal),
            _ => cluster.Errors()
        );
        Assert.That(status.Output, Does.Not.Contain("It forms once").And.Not.Contain("has not formed yet"));
        Assert.That(status.Output, Does.Contain($"{cluster.Names[0]} has no data. Its cluster exists"));
        Assert.That(status.Output, Does.Contain($"{cluster.Names[1]}\tvoter, no data").And.Not.Contain("no response"));
        Assert.That(status.Output, Does.Contain("history reaches back to"));
        Assert.That(status.Code, Is.EqualTo(ExitCode.NoQuorum));

        // The doctor finds the survivor too, although it is given only the emptied member.
        DoctorRun doctor = await DoctorRun.UntilAsync(run => run.Examined == 1, "--endpoints", cluster.Endpoint(0));
        Assert.That(doctor.Findings, Does.Contain("not-ready").And.Some.StartsWith("no-quorum"));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_damaged_directory_of_a_single_member()
    {
        string directory = Directory.CreateTempSubdirectory("loom-advice-").FullName;
        try
        {
            string endpoint = $"127.0.0.1:{FreePorts.Take()}",
                data = Path.Combine(directory, "data"),
                backup = Path.Combine(directory, "backup");
            string[] flags = ["--name", "one", "--data-dir", data, "--listen-client-urls", $"http://{endpoint}"];
            using (WatchedProcess serve = NodeProgram.Serve(directory, flags))
            {
                await serve.WaitUntilReadyAsync();
                Assert.That((await CommandRun.OfAsync("--endpoints", endpoint, "put", "a", "1")).Code, Is.Zero);
                Assert.That(
                    (await CommandRun.OfAsync("--endpoints", endpoint, "backup", "save", backup)).Code,
                    Is.Zero
                );
            }

            File.Delete(Path.Combine(data, "raft", "synced"));
            CommandRun verify = await CommandRun.OfAsync("verify", data);
            Assert.That(verify.Code, Is.EqualTo(1));
            Assert.That(verify.Output, Does.Contain("restore a backup"));

            Assert.That(Advice.Of(1020), Does.Contain("loom backup restore FILE"));
            Directory.Move(data, data + ".old");
            CommandRun restore = await CommandRun.OfAsync(
                "backup",
                "restore",
                backup,
                "--name",
                "one",
                "--data-dir",
                data
            );
            Assert.That(restore.Code, Is.Zero, restore.Error);
            using WatchedProcess again = NodeProgram.Serve(directory, flags);
            await again.WaitUntilReadyAsync();
            Assert.That((await CommandRun.OfAsync("--endpoints", endpoint, "get", "a")).Output, Is.EqualTo("a\t1\n"));
        }
        finally
        {
            Directory.Delete(directory, recursive: true);
        }
    }
}
