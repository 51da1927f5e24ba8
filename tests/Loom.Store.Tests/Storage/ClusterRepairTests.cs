using System.Text;
using Loom.Store.Storage;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.Store.Tests.Observers.ObserverCalls;

namespace Loom.Store.Tests.Storage;

/// <summary>Damaged records in a cluster, over sockets and on disks (S9).</summary>
[Category(Tier.Slow)]
internal sealed class ClusterRepairTests
{
    private const int Keys = 400;
    private const int ValueBytes = 100_000;

    [Test]
    public async Task Damage_on_every_member_and_a_restart_of_each_lose_nothing()
    {
        await using InProcessCluster<LoomStore> cluster = await StartAsync();
        string[] files = [.. Enumerable.Range(0, 3).Select(member => FirstFile(cluster[member]))];
        for (int member = 0; member < 3; member++)
        {
            Flip(files[member], member);
        }

        for (int member = 0; member < 3; member++)
        {
            await cluster.StopAsync(member);
        }

        await Task.WhenAll(Enumerable.Range(0, 3).Select(cluster.StartAsync));
        for (int member = 0; member < 3; member++)
        {
            await RetryAsync(async () => await cluster[member].ReadBarrierAsync());
        }

        for (int member = 0; member < 3; member++)
        {
            LoomStore store = cluster[member];
            Assert.That(await ReadAsync(store, member), Is.EqualTo(Value(member)));
            await Wait.UntilAsync(() => store.Status.Damage.Repaired == 1);
            Assert.That(store.Status.Warnings, Is.Empty);
        }
    }

    [Test]
    [Category(Tier.Full)]
    public async Task A_backup_a_compare_and_an_observer_each_get_the_record_that_they_meet()
    {
        await using InProcessCluster<LoomStore> cluster = await StartAsync();
        LoomStore observer = await cluster.OpenObserverAsync("dc2", options => options.RecordMemoryBytes = 16 << 20);
        await cluster.UntilFedByAsync(observer, 2);
        await RetryAsync(async () => await observer.ReadBarrierAsync());
        Flip(FirstFile(observer), 0);
        Assert.That(await ReadAsync(observer, 0), Is.EqualTo(Value(0)));

        Flip(FirstFile(cluster[0]), 1);
        Compare same = new(KeyRange.Single(Key(1)), CompareTarget.Value, CompareOperator.Equal, 0, Value(1));
        await RetryAsync(async () =>
            await cluster[1].TransactAsync(new([same], [new PutOperation(Key(Keys), Value(0))], []))
        );
        await RetryAsync(async () => await cluster[0].ReadBarrierAsync());
        Assert.That(await ReadAsync(cluster[0], Keys), Is.EqualTo(Value(0)));

        Flip(FirstFile(cluster[2]), 2);
        Assert.That((await BackUpAsync(cluster, 2)).LostValueCount, Is.Zero);
    }

    [Test]
    [Category(Tier.Full)]
    public async Task A_value_that_is_damaged_everywhere_harms_no_other_key_and_can_be_written_again()
    {
        await using InProcessCluster<LoomStore> cluster = await StartAsync();
        for (int member = 0; member < 3; member++)
        {
            Flip(FirstFile(cluster[member]), 5);
        }

        LoomStore store = cluster[0];
        Compare same = new(KeyRange.Single(Key(5)), CompareTarget.Value, CompareOperator.Equal, 0, Value(5));
        LoomException refusal = (
            await Assert.CatchAsync<LoomException>(async () =>
                await store.TransactAsync(new([same], [new PutOperation(Key(5), Value(0))], []))
            )
        )!;
        Assert.That((refusal.Code, refusal.Outcome), Is.EqualTo((LoomErrorCode.Corruption, WriteOutcome.NotApplied)));
        Assert.That(refusal.Message, Does.Contain("\"key/005\""));
        Assert.That(store.Status.Warnings, Has.One.Contains("loom doctor").And.None.Contains("key/005"));
        Assert.That(await ReadAsync(store, 6), Is.EqualTo(Value(6)));
        Assert.That((await BackUpAsync(cluster, 0)).LostValueCount, Is.EqualTo(1));

        await RetryAsync(async () => await store.Maintenance.CompactAsync(await store.PutAsync(Key(5), Value(0))));
        await Wait.UntilAsync(() => Enumerable.Range(0, 3).All(member => cluster[member].Status.Warnings.Count == 0));
        Assert.That((await BackUpAsync(cluster, 0)).LostValueCount, Is.Zero);
    }

    /// <summary>The observer's own copy lets the compare into the log. Until a member has that copy, all appliers wait.</summary>
    [Test]
    [Category(Tier.Full)]
    public async Task An_observer_gives_the_last_copy_to_members_whose_appliers_wait()
    {
        await using InProcessCluster<LoomStore> cluster = await StartAsync();
        LoomStore observer = await cluster.ObserveAsync(2);
        await RetryAsync(async () => await observer.ReadBarrierAsync());
        Array.ForEach([0, 1, 2], member => Flip(FirstFile(cluster[member]), 5));

        Compare same = new(KeyRange.Single(Key(5)), CompareTarget.Value, CompareOperator.Equal, 0, Value(5));
        Task writing = observer.TransactAsync(new([same], [new PutOperation(Key(Keys), Value(0))], []));
        await writing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        foreach (LoomStore member in Enumerable.Range(0, 3).Select(i => cluster[i]))
        {
            await RetryAsync(async () => await member.ReadBarrierAsync());
            Assert.That(await ReadAsync(member, Keys), Is.EqualTo(Value(0)));
            Assert.That(await ReadAsync(member, 5), Is.EqualTo(Value(5)));
            await Wait.UntilAsync(() => member.Status.Warnings.Count == 0);
        }
    }

    private static byte[] Key(int number) => Encoding.ASCII.GetBytes($"key/{number:d3}");

    private static byte[] Value(int number)
    {
        byte[] value = new byte[ValueBytes];
        new Random(number).NextBytes(value);
        return value;
    }

    private static async Task<byte[]> ReadAsync(LoomStore store, int key) =>
        (await store.GetAsync(Key(key), ReadConsistency.Local))!.Value.ToArray();

    private static FasterRecordStore Records(LoomStore store) => (FasterRecordStore)store.Replica.Machine.Records;

    private static string FirstFile(LoomStore store) => Records(store).Device.FileName + ".0";

    private static async Task<LoomBackupReport> BackUpAsync(InProcessCluster<LoomStore> cluster, int member)
    {
        await using Stream backup = await cluster[member].Maintenance.OpenBackupAsync();
        string file = cluster.At("backup");
        await LoomBackup.SaveAsync(backup, file, new LoomBackupSaveOptions { Overwrite = true });
        return await LoomBackup.TestRestoreAsync(file);
    }

    /// <summary>The first values have left the memory of each member, and have their hints.</summary>
    private static async Task<InProcessCluster<LoomStore>> StartAsync()
    {
        InProcessCluster<LoomStore> cluster = await StoreKind.StartThreeAsync(options =>
            options.RecordMemoryBytes = 16 << 20
        );
        for (int key = 0; key < Keys; key++)
        {
            await RetryAsync(async () => await cluster[0].PutAsync(Key(key), Value(key)));
        }

        await Wait.UntilAsync(() =>
            Enumerable.Range(0, 3).All(member => Records(cluster[member]).Scrub.Hinted > 32 << 20)
        );
        return cluster;
    }

    private static void Flip(string path, int key)
    {
        using FileStream file = new(path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);
        byte[] front = new byte[1 << 20];
        file.ReadExactly(front);
        int at = front.AsSpan().IndexOf(Value(key)) + 1000;
        file.Position = at;
        file.WriteByte((byte)(front[at] ^ 1));
    }
}
