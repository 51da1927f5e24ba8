using Loom.Scenarios.Processes;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios;

/// <summary>After <c>loom erase</c>, no byte of a deleted key or value is in any file of any replica (S11).</summary>
[Category(Tier.Slow)]
public sealed class EraseTests
{
    private const string Key = "customer/erase-this-name";
    private const string Value = "erase-this-value";

    [Test]
    [Category(Tier.Full)]
    public async Task It_leaves_the_files_of_members_and_observers_also_of_one_that_was_down()
    {
        using ProcessCluster cluster = Clusters.NewThree(null);
        string backups = Path.Combine(cluster.Root, "backups");
        string scratch = Directory.CreateDirectory(Path.Combine(cluster.Root, "observer")).FullName;
        cluster["east"].Options = ["--backup-dir", backups];
        await cluster.ServeAsync();
        await using LoomStore observer = await LoomStore.OpenAsync(
            new LoomOptions
            {
                Name = "app",
                DataDirectory = scratch,
                Seeds = [cluster["east"].PeerUrl],
                ClusterToken = ProcessCluster.Token,
                Datacenter = "east",
            }
        );
        await observer.PutAsync("kept", "stays");
        await observer.PutAsync(Key, Value);

        // Enough to fill a segment of the log and a record file, so that the value lies in old files and in new ones.
        for (int i = 0; i < 20; i++)
        {
            await observer.PutAsync($"filler/{i % 3}", new string('f', 1_000_000));
        }

        await observer.PutAsync(Key, Value + " again");
        await observer.DeleteAsync(Key);
        string saved = Path.Combine(backups, "by-hand.backup");
        _ = Directory.CreateDirectory(backups);
        Assert.That((await RunAsync(cluster, "backup", "save", saved)).Code, Is.Zero);
        await cluster.WaitUntilServingAsync();
        _ = await cluster["south"].TerminateAsync();
        Assert.That(Holders(cluster["south"].DataDirectory), Is.Not.Empty);
        Assert.That(Holders(scratch), Is.Not.Empty);

        Assert.That((await RunAsync(cluster, "erase")).Error, Does.Contain("--yes"), "it asks first");
        CommandRun run = await RunAsync(cluster, "erase", "--yes", "--wait", "100s");

        Assert.That(run.Code, Is.EqualTo(8), run.Error + cluster.Outputs());
        Assert.That(
            run.Output,
            Does.StartWith(
                    "east\tmember\terased\nsouth\tmember\tNOT YET\nwest\tmember\terased\napp\tobserver\terased\n"
                )
                .And.Contain(saved),
            cluster.Outputs
        );
        Assert.That(Holders(cluster["east"].DataDirectory, cluster["west"].DataDirectory, scratch), Is.Empty);

        cluster.Start("south");
        await cluster["south"].WaitUntilSaysAsync("no longer hold anything");
        Assert.That(Holders(cluster["south"].DataDirectory), Is.Empty);

        cluster.KillAll();
        await cluster.StartAsync();
        await cluster.WaitUntilServingAsync();
        Assert.That((await RunAsync(cluster, "get", "kept")).Output, Does.Contain("stays"));
        Assert.That(
            (await RunAsync(cluster, "doctor", "--hashes")).Output,
            Does.Not.Contain("erase-pending").And.Not.Contain("data-differs")
        );
        Assert.That(cluster.Outputs(), Does.Not.Contain("damaged"));
    }

    [Test]
    public async Task The_library_erases_up_to_a_revision_and_keeps_the_later_history()
    {
        string directory = Directory.CreateTempSubdirectory("loom-erase-").FullName;
        try
        {
            await using (LoomStore store = await LoomStore.OpenAsync(new LoomOptions { DataDirectory = directory }))
            {
                await store.PutAsync(Key, Value);
                await store.DeleteAsync(Key);
                Revision deleted = store.Status.Revision;
                Revision kept = await store.PutAsync("a", "old");
                await store.PutAsync("a", "new");

                EraseReport report = await store.Maintenance.EraseAsync(deleted, Wait.Timeout);

                Assert.That((report.IsComplete, report.Revision), Is.EqualTo((true, kept)));
                Assert.That(Holders(directory), Is.Empty);
                RangeResult old = await store.RangeAsync(new RangeQuery(KeyRange.Single("a")) { Revision = kept });
                Assert.That(old.KeyValues.Single().Value.ToArray(), Is.EqualTo("old"u8.ToArray()));
            }

            await using LoomStore again = await LoomStore.OpenAsync(new LoomOptions { DataDirectory = directory });
            Assert.That((await again.GetAsync("a"))!.Value.ToArray(), Is.EqualTo("new"u8.ToArray()));
            Assert.That(await again.GetAsync(Key), Is.Null);
        }
        finally
        {
            Directory.Delete(directory, recursive: true);
        }
    }

    private static Task<CommandRun> RunAsync(ProcessCluster cluster, params string[] words) =>
        CommandRun.OfAsync([.. words, "--endpoints", cluster.Endpoints()]);

    /// <summary>The files that hold a part of the key or of the value. grep takes no lock on them, as .NET would.</summary>
    private static string[] Holders(params string[] directories) =>
        Interop
            .Run("grep", ["-rlas", "erase-this", .. directories], mayFail: true)
            .Split('\n', StringSplitOptions.RemoveEmptyEntries);
}
