using Loom.Store.Storage;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Storage;

/// <summary>A member that is alone has no second copy. No call may stop it for good over one damaged record.</summary>
[Category(Tier.Slow)]
internal sealed class DamagedRecordTests
{
    private static readonly byte[] Key = "damaged"u8.ToArray();
    private static readonly PutOperation Other = new("other"u8.ToArray(), "1"u8.ToArray());

    private LoomOptions options = null!;
    private LoomStore store = null!;

    private FasterRecordStore Records => (FasterRecordStore)store.Replica.Machine.Records;

    [SetUp]
    public async Task OpenAndDamageAsync()
    {
        options = new()
        {
            DataDirectory = Directory.CreateTempSubdirectory("loom-damaged-").FullName,
            RecordMemoryBytes = 16 << 20,
        };
        store = await LoomStore.OpenAsync(options);
        await store.PutAsync(Key, new byte[10_000]);
        for (int i = 0; i < 44; i++)
        {
            await store.PutAsync($"fill/{i}", new byte[1_000_000]);
        }

        await Wait.UntilAsync(() => Records.Scrub.Hinted > 32 << 20);
        using FileStream file = new(
            Records.Device.FileName + ".0",
            FileMode.Open,
            FileAccess.Write,
            FileShare.ReadWrite
        );
        file.Position = 5000;
        file.Write("damage"u8);
    }

    [TearDown]
    public async Task CloseAsync()
    {
        await store.DisposeAsync();
        Directory.Delete(options.DataDirectory, recursive: true);
    }

    [Test]
    public async Task A_write_whose_outcome_depends_on_it_is_refused_before_it_reaches_the_log()
    {
        Transaction byValue = new([new(KeyRange.Single(Key), CompareTarget.Value, CompareOperator.Equal)], [Other], []);
        Transaction[] writes =
        [
            byValue,
            new([new(KeyRange.Prefix("d"), CompareTarget.Value, CompareOperator.Equal)], [], [Other]),
            new([], [new NestedOperation(byValue)], []),
            new([], [new PutOperation(Key, default) { KeepLease = true }], []),
        ];
        long revision = store.Status.Revision.Number;
        foreach (Transaction write in writes)
        {
            await RequireRefusedAsync(() => store.TransactAsync(write), WriteOutcome.NotApplied);
        }

        PutOperation keeping = new(Key, default) { KeepValue = true };
        await RequireRefusedAsync(() => store.PutAsync(keeping), WriteOutcome.NotApplied);
        Assert.That((await store.PutAsync(Other)).Revision.Number, Is.EqualTo(revision + 1));
    }

    [Test]
    public async Task A_write_that_would_return_it_is_applied_once_and_its_caller_gets_an_error()
    {
        long revision = store.Status.Revision.Number;
        Transaction[] writes =
        [
            new([], [Other, new RangeOperation(new(KeyRange.Single(Key)))], []),
            new([], [Other, new PutOperation(Key, "new"u8.ToArray()) { IncludePrevious = true }], []),
        ];
        foreach (Transaction write in writes)
        {
            await RequireRefusedAsync(() => store.TransactAsync(write), WriteOutcome.Unknown);
        }

        await store.ReadBarrierAsync();
        Assert.That(store.Get(Key)!.Value.ToArray(), Is.EqualTo("new"u8.ToArray()));
        Assert.That(store.Get(Other.Key)!.Version, Is.EqualTo(2));
        Assert.That(store.Status.Revision.Number, Is.EqualTo(revision + 2));
    }

    [Test]
    public async Task It_starts_again_and_the_advice_of_its_error_ends_the_damage()
    {
        await store.DisposeAsync();
        store = await LoomStore.OpenAsync(options);
        Assert.That(
            () => store.Get(Key),
            ErrorCode.IsThrown(LoomErrorCode.Corruption).And.Message.Contains("put the key again")
        );

        await store.DeleteAsync(new DeleteOperation(KeyRange.Prefix("fill/")));
        await store.Maintenance.CompactAsync(await store.PutAsync(Key, "new"u8.ToArray()));
        await Wait.UntilAsync(() =>
            store.Status.Warnings.Count == 0 && Records.BeginAddress >= Records.Device.PageBytes
        );

        // Giving the space back ends with checkpoints. A close that waits too long for them keeps the directory locked.
        await Wait.UntilAsync(() => !Records.WantsCheckpoint && Records.AwaitCheckpoint(untilTicks: 0));
        await store.DisposeAsync();
        store = await LoomStore.OpenAsync(options);
        Assert.That(await store.GetAsync<string>("damaged"), Is.EqualTo("new"));
    }

    /// <summary>The member dies before its next checkpoint, and the compared value is damaged when it replays its log.</summary>
    [Test]
    [Category(Tier.Slow)]
    public async Task A_recovery_gives_up_the_write_that_needs_it_and_says_so()
    {
        string file = Records.Device.FileName + ".0";
        (string records, string copy) = (
            Path.Combine(options.DataDirectory, "records"),
            Path.Combine(options.DataDirectory, "copy")
        );
        await store.DisposeAsync();
        CheckpointDirectory.CopyAtRest(records, copy);
        using (FileStream healed = new(file, FileMode.Open) { Position = 5000 })
        {
            await healed.WriteAsync(new byte[6]);
        }

        store = await LoomStore.OpenAsync(options);
        Revision before = await store.PutAsync("before", "1");
        await store.TransactAsync(
            new([new(KeyRange.Single(Key), CompareTarget.Value, CompareOperator.NotEqual)], [Other], [])
        );
        await store.DisposeAsync();
        Directory.Delete(records, recursive: true);
        Directory.Move(copy, records);

        store = await LoomStore.OpenAsync(options);
        await Wait.UntilAsync(() => store.Status.Raft.ApplyLacksData);
        await store.DisposeAsync();

        LoomSurvivor[] found = [LoomRecovery.Examine(options.DataDirectory)];
        Assert.That(LoomRecoveryPlan.Of(found).Best, Is.Null);
        LoomRecoveryPlan plan = LoomRecoveryPlan.Of(found, acceptRisk: "the doctor has advised it");
        Assert.That((plan.MayLose, plan.Best!.Revision), Is.EqualTo((true, before.Number)));
        string old = options.DataDirectory;
        options.DataDirectory += "-new";
        _ = await LoomRecovery.RecoverAsync(plan, old + ".backup", options);
        Directory.Delete(old, recursive: true);
        File.Delete(old + ".backup");
        store = await LoomStore.OpenAsync(options);
        Assert.That(await store.GetAsync<string>("before"), Is.EqualTo("1"));
        await store.PutAsync(Key, "new"u8.ToArray());
    }

    [Test]
    public void A_member_whose_record_store_has_failed_stops_though_nothing_is_written()
    {
        Assert.That(
            () => store.Status.Raft.CheckpointIndex == store.Status.Raft.AppliedIndex,
            Is.True.After(60_000, 10)
        );
        Records.Errors.Report(new IOException("the disk is gone"));
        Assert.That(() => store.Status.Raft.Failure ?? "", Does.Contain("the disk is gone").After(20_000, 10));
    }

    private static async Task RequireRefusedAsync(Func<Task> write, WriteOutcome outcome)
    {
        LoomException error = (await Assert.CatchAsync<LoomException>(() => write()))!;
        Assert.That((error.Code, error.Outcome), Is.EqualTo((LoomErrorCode.Corruption, outcome)));
    }
}
