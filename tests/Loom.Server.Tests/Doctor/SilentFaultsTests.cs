using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Doctor;

/// <summary>Goal: faults that stop no call yet are found. Method: one real process.</summary>
[TestFixture]
[Category(Tier.Slow)]
internal sealed class SilentFaultsTests
{
    [Test]
    [Category(Tier.Full)]
    public async Task Backups_into_a_share_that_is_not_mounted_fail_and_doctor_and_status_say_so()
    {
        using ProcessCluster cluster = new(["east@east"]);
        string share = Path.Combine(cluster.Root, "share", "mounted");
        cluster.Start("east", ["--backup-dir", Path.Combine(share, "loom")]);

        // The share may hold the backups of an earlier cluster. Once it is there, the member forms its own.
        await cluster["east"].WaitUntilSaysAsync("forms no cluster");
        await cluster.DoctorUntilAsync(run => run.Names("not-ready"));
        Directory.CreateDirectory(share);
        await cluster.LoomAsync("put", "a", "1");
        Directory.Move(Path.GetDirectoryName(share)!, Path.Combine(cluster.Root, "unmounted"));

        // The first run of the doctor after the failure must find it.
        await cluster["east"].WaitUntilSaysAsync("The member keeps serving");
        CommandRun doctor = await CommandRun.OfAsync(
            "doctor",
            "--wait",
            "15s",
            "--endpoints",
            cluster["east"].Endpoint
        );
        Assert.That(doctor.Output, Does.Contain("backup-fails"));
        CommandRun status = await Wait.UntilAsync(
            () => CommandRun.OfAsync("status", "--endpoints", cluster["east"].Endpoint),
            run => run.Output.Contains($"The folder {share} does not exist", StringComparison.Ordinal)
        );
        Assert.That((status.Code, Directory.Exists(Path.GetDirectoryName(share))), Is.EqualTo((8, false)));

        Directory.CreateDirectory(share);
        await cluster.LoomAsync("status");
    }

    /// <summary>This is the state after a recovery on the small third voter of two datacenters.</summary>
    [Test]
    [Category(Tier.Full)]
    public async Task The_first_advice_for_preferred_datacenters_without_members_keeps_the_setting()
    {
        using ProcessCluster cluster = new(["south@south"]);
        cluster.Start("south", ["--preferred-datacenters", "east,west"]);
        DoctorRun alone = await cluster.DoctorUntilAsync(run => run.Names("datacenter-unknown south"));
        string advice = alone.Run.Output.Split("keep the setting and add them: loom ")[1].Split(" (")[0];

        foreach (string place in (string[])["east", "west"])
        {
            string url = $"http://127.0.0.1:{FreePorts.Take()}";
            await cluster.LoomAsync(
                advice.Replace("NAME", place + "1").Replace("DATACENTER", place).Replace("URL", url).Split(' ')
            );
        }

        await cluster.DoctorUntilAsync(run => run.Examined == 1 && !run.Names("datacenter-unknown south"));
        CommandRun setting = await CommandRun.OfAsync(
            "config",
            "get",
            "preferred-datacenters",
            "--endpoints",
            cluster["south"].Endpoint
        );
        Assert.That(setting.Output, Does.Contain("east,west"));
    }

    [Test]
    public async Task A_disk_without_inodes_is_full()
    {
        using ProcessCluster cluster = new(["east@east"]);
        string mounted = Directory.CreateDirectory(Path.Combine(cluster.Root, "disk")).FullName;
        if (
            Interop.Run("mount", ["-t", "tmpfs", "-o", "size=2g,nr_inodes=500", "none", mounted], mayFail: true) is
            { Length: > 0 } refusal
        )
        {
            TestRun.Lack("a file system cannot be mounted: " + refusal);
        }

        try
        {
            cluster.Start("east", ["--data-dir", Path.Combine(mounted, "data")]);
            await cluster.SeedAsync(
                () => Interop.Run("sh", ["-c", $"cd '{mounted}' && seq 500 | xargs touch"], mayFail: true),
                "disk-full east"
            );
        }
        finally
        {
            cluster.KillAll();
            Interop.Run("umount", ["-l", mounted]);
        }
    }

    [Test]
    public async Task A_bug_report_without_any_member_is_no_success()
    {
        using ProcessCluster cluster = new(["east@east", "west@west", "south@south"]);
        cluster.Start("east");
        await cluster.DoctorUntilAsync(run => run.Names("not-ready"));
        string[] east = ["--endpoints", cluster["east"].Endpoint, "--user", "root:secret"];

        Assert.That(
            (
                await CommandRun.OfAsync(["debug", "collect", "--file", Path.Combine(cluster.Root, "report"), .. east])
            ).Code,
            Is.EqualTo(9)
        );
        Assert.That(
            (await CommandRun.OfAsync(["status", .. east])).Output,
            Does.Contain("The cluster has not formed yet.")
        );
    }
}
