using Google.Protobuf;
using Grpc.Core;
using Loom.Etcd.Protos;
using Loom.Scenarios.Processes;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios.Importing;

/// <summary>Goal: <c>loom import FILE</c> gives etcd's state, or a clear error and no change. Method: files of a real etcd.</summary>
[Category(Tier.Slow)]
public sealed class FileImportTests
{
    [TestCase(EtcdRelease.V34, Category = Tier.Full)]
    [TestCase(EtcdRelease.V35)]
    public async Task A_snapshot_keeps_revisions_history_leases_and_passwords(EtcdRelease release)
    {
        using EtcdProcess etcd = await EtcdProcess.StartAsync(release, "--bcrypt-cost", "4");
        using ProcessCluster cluster = await Clusters.OneAsync([]);
        MemberProcess member = cluster.Members[0];
        long compacted = await etcd.Channel.FillAsync();
        string[] users =
        [
            "user add root:r",
            "user grant-role root root",
            "user add ann:a",
            "user add robot --no-password",
            "role add team",
            "role grant-permission team readwrite k/ --prefix",
            "user grant-role ann team",
            "auth enable",
        ];
        Array.ForEach(users, line => etcd.Ctl(line));
        string file = Path.Combine(cluster.Root, "etcd.snapshot");
        etcd.Ctl($"--user root:r snapshot save {file}");
        etcd.Ctl("--user root:r auth disable");

        await RefusesDamageAsync(cluster, file);
        CommandRun run = await cluster.ImportAsync(file, "--bump-revision", "0");
        Assert.That(run.Code, Is.Zero, run.Error);

        // All of it is on disk.
        member.Kill();
        cluster.Start(member);
        await cluster.WaitUntilReadyAsync();
        Task<CommandRun> GetAsync(string key, string user) =>
            CommandRun.OfAsync("get", key, "--endpoints", member.Endpoint, "--user", user, "--timeout", "60s");
        Assert.That((await GetAsync("k/000", "ann:a")).Code, Is.Zero);
        Assert.That((await GetAsync("held", "ann:a")).Error, Does.Contain("ann"));
        Assert.That((await GetAsync("k/000", "ann:r")).Code, Is.Not.Zero);
        Interop.Run(
            "etcdctl",
            [
                "--endpoints",
                member.Endpoint,
                "--command-timeout=60s",
                "--dial-timeout=60s",
                "--user=root:r",
                "auth",
                "disable",
            ]
        );
        await cluster.AssertEqualAsync(etcd, compacted);
        Assert.That(
            (await member.Leases().LeaseLeasesAsync(new())).Leases.Select(one => one.ID),
            Is.EqualTo([ImportCalls.Lease])
        );
        LeaseTimeToLiveResponse lease = await member
            .Leases()
            .LeaseTimeToLiveAsync(new() { ID = ImportCalls.Lease, Keys = true });
        Assert.That((lease.GrantedTTL, lease.Keys.Single().ToStringUtf8()), Is.EqualTo((3600L, "held")));
        if (release == EtcdRelease.V35)
        {
            Assert.That(
                await member.Channel.EventsAsync(compacted, compacted),
                Has.Count.EqualTo(10),
                "the deletes at the compacted revision"
            );
        }

        run = await cluster.ImportAsync(file);
        Assert.That(run.Code, Is.EqualTo(1));
        Assert.That(run.Error, Does.Contain("has data: revision"));
        await cluster.AssertEqualAsync(etcd, compacted);
    }

    [Test]
    public async Task No_revision_of_an_etcd_that_went_on_comes_again_and_a_large_transaction_is_named()
    {
        using EtcdProcess etcd = await EtcdProcess.StartAsync(EtcdRelease.V35, "--max-txn-ops", "500");
        using ProcessCluster cluster = await Clusters.OneAsync([]);
        MemberProcess member = cluster.Members[0];
        await etcd.Channel.FillAsync();
        TxnRequest large = new();
        large.Success.AddRange(
            Enumerable
                .Range(0, 500)
                .Select(i => new RequestOp { RequestPut = new() { Key = ByteString.CopyFromUtf8($"t/{i}") } })
        );
        await new KV.KVClient(etcd.Channel).TxnAsync(large);
        string file = Path.Combine(cluster.Root, "etcd.snapshot");
        etcd.Ctl($"snapshot save {file}");
        RangeResponse saved = await etcd.Channel.AllAsync();
        long later = await etcd.Channel.PutAsync("later");

        CommandRun run = await cluster.ImportAsync(file);
        Assert.That(run.Code, Is.Zero, run.Error);
        Assert.That(run.Error, Does.Contain("--max-txn-ops, at least 500"));
        member.Kill();
        cluster.Start(member);
        await cluster.WaitUntilReadyAsync();
        Assert.That((await member.Channel.AllAsync()).Kvs, Is.EqualTo(saved.Kvs));
        Assert.That(await member.Channel.PutAsync("new"), Is.EqualTo(saved.Header.Revision + 1_000_000_001));
        RpcException? old = await Assert.CatchAsync<RpcException>(() => member.Channel.AllAsync(later));
        Assert.That(old!.Status.Detail, Does.Contain("compacted"));
    }

    [Test]
    [Category(Tier.Full)]
    public async Task An_import_neither_lets_strangers_in_nor_locks_the_operator_out()
    {
        using EtcdProcess etcd = await EtcdProcess.StartAsync(EtcdRelease.V35, "--bcrypt-cost", "4");
        using ProcessCluster cluster = await Clusters.OneAsync(["--bcrypt-cost", "4"]);
        string[] loom = ["--endpoints", cluster.Members[0].Endpoint, "--timeout", "60s"];
        string open = Path.Combine(cluster.Root, "open");
        await etcd.Channel.PutAsync("k");
        Array.ForEach(["user add root --no-password", "user grant-role root root"], line => etcd.Ctl(line));
        Array.ForEach(["user add old:weak", "user grant-role old root", $"snapshot save {open}"], line =>
            etcd.Ctl(line)
        );
        Array.ForEach(["user delete old", "auth enable"], line => etcd.Ctl(line));

        // No caller can ask this etcd for a snapshot any more. It has flushed its database, and holds a lock on it.
        string database = Path.Combine(etcd.DataDirectory, "member", "snap", "db");
        Interop.Run("cp", [database, open + ".locked"]);
        await CommandRun.OfAsync([.. loom, "user", "add", "root:mine"]);
        await CommandRun.OfAsync([.. loom, "auth", "enable"]);

        CommandRun run = await cluster.ImportAsync(open + ".locked", "--skip-hash-check", "--user", "root:mine");
        Assert.That(run.Error, Does.Contain("would lock you out. Nothing was changed"));

        run = await cluster.ImportAsync(open, "--user", "root:mine");
        Assert.That(run.Error, Does.Contain("users and roles are left out"));
        Assert.That(
            (await CommandRun.OfAsync([.. loom, "--user", "root:mine", "user", "list"])).Output,
            Is.EqualTo("root\n")
        );
    }

    /// <summary>Such an etcd holds a record without a key, and its revision lies far above its last write.</summary>
    [Test]
    [Category(Tier.Full)]
    public async Task The_database_of_an_etcd_that_was_restored_with_a_higher_revision_is_taken()
    {
        using EtcdProcess etcd = await EtcdProcess.StartAsync(EtcdRelease.V35);
        using ProcessCluster cluster = await Clusters.OneAsync([]);
        await etcd.Channel.FillAsync();
        string file = Path.Combine(cluster.Root, "etcd.snapshot"),
            restored = Path.Combine(cluster.Root, "restored");
        etcd.Ctl($"snapshot save {file}");
        Interop.Run(
            Programs.Require("etcdutl"),
            ["snapshot", "restore", file, "--data-dir", restored, "--bump-revision", "1000000", "--mark-compacted"]
        );

        CommandRun run = await cluster.ImportAsync(
            Path.Combine(restored, "member", "snap", "db"),
            "--skip-hash-check",
            "--bump-revision",
            "0"
        );
        Assert.That(run.Code, Is.Zero, run.Error);
        RangeResponse before = await etcd.Channel.AllAsync(),
            after = await cluster.Members[0].Channel.AllAsync();
        Assert.That(after.Kvs, Is.EqualTo(before.Kvs));
        Assert.That(after.Header.Revision, Is.EqualTo(before.Header.Revision + 1_000_000));
    }

    private static async Task RefusesDamageAsync(ProcessCluster cluster, string good)
    {
        byte[] bytes = await File.ReadAllBytesAsync(good);
        byte[] flipped = [.. bytes];
        flipped[bytes.Length / 2] ^= 1;
        (byte[] Bytes, string Says)[] files =
        [
            (flipped, "its hash does not match"),
            (bytes[..8192], "ends too early"),
            (bytes[..^32], "--skip-hash-check"),
            (new byte[16_416], "does not begin as a database of etcd"),
            ([], "ends too early"),
        ];
        foreach ((byte[] damaged, string says) in files)
        {
            await File.WriteAllBytesAsync(good + ".damaged", damaged);
            CommandRun run = await cluster.ImportAsync(good + ".damaged");
            Assert.That(run.Code, Is.EqualTo(1));
            Assert.That(run.Error, Does.Contain(says).And.Contain("Nothing was changed"));
        }

        Assert.That((await cluster.Members[0].Channel.AllAsync()).Header.Revision, Is.EqualTo(1));
    }
}
