using System.Diagnostics;
using System.Globalization;
using Loom.Scenarios.Processes;
using Loom.Store.Backups;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios;

/// <summary>Goal: when the history is gone, a mistake is undone from the encrypted archive, and later writes stay.</summary>
public sealed class ArchiveRevertTests
{
    [TestCase(1, 600, Category = Tier.Slow)]
    [TestCase(3, 100_000, Category = Tier.Full)]
    public async Task The_delete_of_Friday_is_undone_on_Monday(int members, int count)
    {
        using ProcessCluster cluster = new(Clusters.Datacenters[..members]);
        await StartAsync(cluster);
        await using LoomClient client = Probes.ClientOf(cluster.Members);
        LoomMap<long, Order> orders = new(client, "orders");
        orders.AddIndex("number", order => order.Number, unique: true);
        await orders.LoadAsync(Enumerable.Range(0, count).Select(OrderOf), order => order.Id);
        string before = await QuietTimeAsync(client);
        await RunAsync(cluster, "del orders/ --prefix");
        string after = await QuietTimeAsync(client);

        // Each order of the weekend is a write of its own. Monday's order is too new for the archive.
        int monday = count + (count / 5);
        ParallelOptions customers = new() { MaxDegreeOfParallelism = 16 };
        await Parallel.ForAsync(count, monday, customers, async (id, token) =>
            await orders.PutAsync(id, OrderOf(id), token)
        );
        await RunAsync(cluster, "compact --all");
        await UntilArchivedAsync(cluster, client);
        string revert = $"revert orders --map --at {before} --until {after} --yes";
        string advice = (await RunAsync(cluster, revert, code: 1)).Error.Split("add: ")[1].Split('\n')[0];
        await orders.PutAsync(monday, OrderOf(monday));

        Stopwatch time = Stopwatch.StartNew();
        CommandRun run = await RunAsync(cluster, WithKey(cluster, $"{revert} {advice}"));
        TestContext.Out.WriteLine($"{run.Output.Split('\n')[^2]} in {time.Elapsed.TotalSeconds:0.0} s");

        List<Order> stored = await orders.ToListAsync();
        Assert.That(stored.SequenceEqual(Enumerable.Range(0, monday + 1).Select(OrderOf)));
        Assert.That(await orders.Where(order => order.Number == "n7").KeysThroughAsync("number"), Is.EqualTo([7]));
    }

    [Test]
    [Category(Tier.Full)]
    public async Task A_delete_that_pushes_out_its_history_prints_an_undo_from_the_archive_of_its_own_cluster()
    {
        using ProcessCluster cluster = new(["east"]);
        await StartAsync(cluster);
        await using LoomClient client = Probes.ClientOf(cluster.Members);
        await RunAsync(cluster, "config set quota 2MiB");
        for (int i = 0; i < 40; i++)
        {
            await client.PutAsync($"a/{i}".PadRight(31_000, 'x'), i);
        }

        CommandRun deleted = await RunAsync(cluster, "del a/ --prefix");
        await RunAsync(cluster, "compact --all");
        await UntilArchivedAsync(cluster, client);
        string undo = deleted.Error.Split("to undo this: loom ")[1].Split(" --endpoints")[0];
        undo = WithKey(cluster, $"{undo} --yes");

        await using TestNode other = await TestNode.StartAsync();
        CommandRun foreign = await CommandRun.OfAsync([.. undo.Split(' '), "--endpoints", other.Endpoint]);
        Assert.That(foreign.Error, Does.Contain("belongs to the cluster"));
        Assert.That((await RunAsync(cluster, undo)).Output, Does.EndWith("40 of 40 keys written\n"));
    }

    [Test]
    [Category(Tier.Full)]
    public async Task The_history_in_the_next_base_bridges_a_gap_in_the_archive()
    {
        using ProcessCluster cluster = new(["east"]);
        await StartAsync(cluster);
        await RunAsync(cluster, "put a good");
        await RunAsync(cluster, "del a");
        cluster.KillAll();
        foreach (ArchiveFile piece in (await ListAsync(cluster)).Current!.Files.Where(file => !file.IsBase))
        {
            File.Delete(Path.Combine(ArchiveOf(cluster), piece.Name));
        }

        await StartAsync(cluster);
        await RunAsync(cluster, "compact --all");
        await RunAsync(
            cluster,
            $"revert a --rev 2 --deletes --yes --backup {ArchiveOf(cluster)} --backup-key-file {KeyOf(cluster)}"
        );

        Assert.That((await ListAsync(cluster)).Generations, Has.Exactly(2).Items);
        Assert.That((await RunAsync(cluster, "get a")).Output, Is.EqualTo("a\tgood\n"));
    }

    private static Task<ArchiveListing> ListAsync(ProcessCluster cluster) =>
        ArchiveListing.ReadAsync(new GuardedStorage(new BackupFolder(ArchiveOf(cluster))), CancellationToken.None);

    private static Order OrderOf(int id) => new(id, $"n{id}", new string('x', 100));

    private static string KeyOf(ProcessCluster cluster) => Path.Combine(cluster.Root, "backup.key");

    private static string WithKey(ProcessCluster cluster, string advice) =>
        advice.Replace("YOUR_KEY_FILE", KeyOf(cluster), StringComparison.Ordinal);

    private static string ArchiveOf(ProcessCluster cluster) => Path.Combine(cluster.Root, "archive");

    private static async Task StartAsync(ProcessCluster cluster)
    {
        if (!File.Exists(KeyOf(cluster)))
        {
            await CommandRun.OfAsync("backup", "key", KeyOf(cluster));
        }

        await cluster.StartAsync("--backup-dir", ArchiveOf(cluster), "--backup-key-file", KeyOf(cluster));
        await using LoomClient client = Probes.ClientOf(cluster.Members);

        // A cluster starts its archive with its first write.
        await client.PutAsync("started", true);
        await UntilArchivedAsync(cluster, client);
    }

    private static async Task UntilArchivedAsync(ProcessCluster cluster, LoomClient client)
    {
        long revision = (await client.ReadBarrierAsync()).Number;
        await cluster.UntilAsync(async () =>
            Directory.Exists(ArchiveOf(cluster))
            && (await ListAsync(cluster)).Current is { IsRestorable: true } current
            && current.End.Revision >= revision
        );

        // Commands ask their member whether the archive can undo a change. It learns of a first base a round later.
        await cluster.UntilAsync(async () =>
            (await cluster.StatusAsync(cluster.Members[^1]))?.CurrentArchive is not null
        );
    }

    /// <summary>Returns a time that is clearly after all writes so far, and before the next one.</summary>
    private static async Task<string> QuietTimeAsync(LoomClient client)
    {
        DateTimeOffset time = DateTimeOffset.UtcNow.AddMilliseconds(200);
        await Wait.UntilAsync(() => client.Time.GetUtcNow() > time.AddMilliseconds(200));
        return time.UtcDateTime.ToString("O", CultureInfo.InvariantCulture);
    }

    private static async Task<CommandRun> RunAsync(ProcessCluster cluster, string line, int code = 0)
    {
        CommandRun run = await CommandRun.OfAsync([
            .. line.Split(' '),
            "--timeout",
            "60s",
            "--endpoints",
            cluster.Members[^1].Endpoint,
        ]);
        Assert.That(run.Code, Is.EqualTo(code), run.Error);
        return run;
    }

    public sealed record Order(long Id, string Number, string Note);
}
