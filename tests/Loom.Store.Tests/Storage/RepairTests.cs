using Loom.Raft;
using Loom.Store.Commands;
using Loom.Store.Model;
using Loom.Store.Mvcc;
using Loom.Store.Repair;
using Loom.Store.Storage;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Storage;

/// <summary>Two stores with the same entries, on real files. One is damaged, and the other gives it copies (S9).</summary>
[Category(Tier.Slow)]
internal sealed class RepairTests
{
    private const int FileBytes = 4 << 20;
    private const int ValueBytes = 64 << 10;
    private const int Keys = 400;

    private string root = "";
    private CheckpointDirectory other = null!;
    private volatile bool isOtherDown;
    private long fetchedBytes;

    private string Own => Path.Combine(root, "own");

    [SetUp]
    public void SetUp()
    {
        root = Directory.CreateTempSubdirectory("loom-repair-").FullName;
        other = new(Path.Combine(root, "other"));
        (isOtherDown, fetchedBytes) = (false, 0);
    }

    [TearDown]
    public void TearDown()
    {
        other.Dispose();
        Directory.Delete(root, recursive: true);
    }

    [Test]
    public async Task A_read_gets_one_record_from_the_other_member_and_a_checkpoint_keeps_it()
    {
        await FillAsync(Large);
        Overwrite("hlog.log.0", 1000, "damage"u8);
        using (CheckpointDirectory own = Open())
        {
            Assert.That(own.Answers(), Is.EqualTo(other.Answers()));
            await Wait.UntilAsync(() => own.Machine.WantsCheckpoint);
            own.Checkpoint();
            Assert.That(
                own.Records.Repair(new(2, 0), address: 64),
                Is.Null,
                "a reader that has met the damage comes late"
            );
            Assert.That(own.Records.Damage.Repaired, Is.EqualTo(1));
            Assert.That(fetchedBytes, Is.InRange(ValueBytes, ValueBytes + 100));
        }

        isOtherDown = true;
        using CheckpointDirectory again = Open();
        Assert.That(again.Answers(), Is.EqualTo(other.Answers()));
        Assert.That(Inspect().DamagedRecords, Is.Null);
    }

    [TestCase("hlog.log.0", 1000, 1, TestName = "The scrub repairs a changed value")]
    [TestCase("hlog.log.0", 64 + 24, 4, TestName = "The scrub repairs a changed length")]
    [TestCase("hlog.log.1", 200_000, 300_000, TestName = "The scrub repairs a run of records")]
    [TestCase("hlog.log.5", 1000, 1, TestName = "A start repairs a record that it takes into memory")]
    public async Task Damage_that_no_read_meets(string file, int at, int bytes)
    {
        await FillAsync(Large);
        Overwrite(file, at, [.. File.ReadAllBytes(PathOf(file)).Skip(at).Take(bytes).Select(one => (byte)~one)]);
        await RequireRepairedAsync();
    }

    [Test]
    public async Task Zeros_in_the_place_of_the_last_record_of_a_page_are_repaired()
    {
        await FillAsync(Large);
        int at =
            File.ReadAllBytes(PathOf("hlog.log.0")).AsSpan().LastIndexOf("key-0"u8)
            - RecordCodec.HeaderBytes
            - LoggedRecord.RecordOffset;
        Overwrite("hlog.log.0", at, new byte[FileBytes - at]);
        await RequireRepairedAsync();
    }

    [Test]
    public async Task Files_that_are_cut_or_gone_are_repaired()
    {
        await FillAsync(Large);
        File.WriteAllBytes(PathOf("hlog.log.1"), File.ReadAllBytes(PathOf("hlog.log.1"))[..100_000]);
        File.Delete(PathOf("hlog.log.2"));
        File.Delete(PathOf("hlog.log.6"));
        await RequireRepairedAsync();
    }

    [Test]
    public async Task Flipped_bits_in_puts_tombstones_heads_and_pieces_are_repaired()
    {
        await FillAsync(store =>
        {
            store.ApplyMixed(3000);
            store.Put(700, 3 << 20);
        });
        byte[] bytes = File.ReadAllBytes(PathOf("hlog.log.0"));
        Random random = new(1);
        for (int i = 0; i < 1000; i++)
        {
            bytes[random.Next(bytes.Length)] ^= (byte)(1 << random.Next(8));
        }

        File.WriteAllBytes(PathOf("hlog.log.0"), bytes);
        await RequireRepairedAsync();
    }

    [TestCase(200)]
    [TestCase(3 << 20)]
    public async Task A_lost_value_is_named_travels_as_a_stub_and_is_repaired_when_a_copy_comes_back(int bytes)
    {
        await FillAsync(store =>
        {
            store.Put(0, bytes);
            store.Put(1);
        });
        Overwrite("hlog.log.0", 200, "damage"u8);
        isOtherDown = true;
        using CheckpointDirectory own = Open();
        Assert.That(
            () => Read(own, 0),
            ErrorCode.IsThrown(LoomErrorCode.Corruption).And.Message.Contains("\"key-000000\" at revision 2")
        );
        Assert.That(Read(own, 1), Is.EqualTo(Read(other, 1)));
        Assert.That(own.Records.Damage is { Lost: [{ IsHistory: false }], AllResponded: false });
        Assert.That(Inspect().DamagedRecords, Does.Contain("\"key-000000\" at revision 2"));

        using CheckpointDirectory third = new(Path.Combine(root, "third"), options: Options());
        Install(third, own);
        Assert.That(third.Machine.Content, Is.EqualTo(other.Machine.Content));

        isOtherDown = false;
        await Wait.UntilAsync(() => own.Records.Damage is { Repaired: > 0, Lost: [] });
        await Wait.UntilAsync(() => third.Records.Damage.Lost.Count == 0);
        Assert.That(own.Answers(), Is.EqualTo(other.Answers()));
        Assert.That(third.Answers(), Is.EqualTo(other.Answers()));
    }

    [Test]
    public async Task A_snapshot_that_lacks_a_value_does_not_take_it_from_its_receiver()
    {
        await FillAsync(store => store.Put(0));
        Overwrite("hlog.log.0", 200, "damage"u8);
        byte[] value = Read(other, 0);
        using CheckpointDirectory own = Open(Options() with { Sources = () => [] });
        own.Put(1);
        Install(other, own);
        Assert.That(Read(other, 0), Is.EqualTo(value));
    }

    [Test]
    public async Task A_copy_that_is_not_the_record_is_not_taken()
    {
        using (CheckpointDirectory live = new(Own))
        {
            live.Put(0, 200);
            await KeepAsync(live);
        }

        other.Put(0, 201);
        Overwrite("hlog.log.0", 200, "damage"u8);
        using CheckpointDirectory own = Open();
        Assert.That(() => Read(own, 0), Throws.InstanceOf<LoomException>());
        Assert.That(fetchedBytes, Is.Positive);
    }

    [Test]
    [Category(Tier.Full)]
    public async Task A_page_with_a_lost_value_is_given_back_and_a_restart_still_names_the_key()
    {
        await FillAsync(Large);
        Overwrite("hlog.log.0", 1000, "damage"u8);
        RecordStoreOptions alone = Options() with { Sources = () => [], KeepLostMilliseconds = 0 };
        using (CheckpointDirectory own = Open(alone))
        {
            own.Delete(1, Keys);
            own.Put(1);
            own.Compact(own.Machine.Revision);
            own.Checkpoint();
            await Wait.UntilAsync(() => own.Settle() > 0 && !File.Exists(PathOf("hlog.log.0")));
        }

        using CheckpointDirectory again = Open(alone);
        await Wait.UntilAsync(() => again.Records.Damage.Lost.Count > 0);
        Assert.That(DamageReport.Names(again.Records.Damage.Lost), Is.EqualTo("\"key-000000\" at revision 2"));

        again.Put(0);
        await Wait.UntilAsync(() => again.Records.Damage.Lost is [{ IsHistory: true }]);
        again.Compact(again.Machine.Revision);
        await Wait.UntilAsync(() => again.Settle() > 0 && again.Records.Damage.Lost.Count == 0);
    }

    // Appended behind its tombstone, it would bring the key back at the start after the tombstone has gone.
    [Test]
    public async Task A_put_that_compaction_has_dropped_is_not_written_again()
    {
        await FillAsync(store => store.Put(0));
        Overwrite("hlog.log.0", 200, "damage"u8);
        using ManualResetEventSlim asking = new();
        using ManualResetEventSlim dropped = new();
        using CheckpointDirectory own = Open(Options() with { Sources = SourcesAfterDrop });

        // A repair that began after the compaction would ask for no copy, and so have nothing to write.
        await Wait.UntilAsync(() => asking.IsSet && own.Records.Scrub.Rounds > 0);
        own.Delete(0);
        own.Put(1);
        own.Compact(own.Machine.Revision);
        own.Settle();
        long bytes = own.Records.SizeBytes;
        dropped.Set();

        await Wait.UntilAsync(() => ((IStoredRecords)own.Records).Repair.DueAt is null);
        Assert.That(fetchedBytes, Is.Positive);
        Assert.That(own.Records.TryRead(new(2, 0), out _), Is.False);
        Assert.That(own.Records.SizeBytes, Is.EqualTo(bytes));

        IReadOnlyList<CopySource>? SourcesAfterDrop()
        {
            asking.Set();
            return dropped.Wait(Wait.Timeout) ? Options().Sources() : null;
        }
    }

    [Test]
    public async Task An_entry_that_needs_a_lost_value_waits_before_it_is_applied()
    {
        await FillAsync(store => store.Put(0));
        Overwrite("hlog.log.0", 200, "damage"u8);
        isOtherDown = true;
        using CheckpointDirectory own = Open();
        ReadOnlyMemory<byte>[] keeping =
        [
            CommandWriter.Encode(new PutCommand(new(CheckpointDirectory.Key(0), default) { KeepValue = true })),
        ];
        Assert.That((own.Machine.TryReserve(keeping, out _), own.Machine.LacksData), Is.EqualTo((false, true)));

        isOtherDown = false;
        await Wait.UntilAsync(() => own.Machine.TryReserve(keeping, out _));
        Assert.That(own.Apply(keeping[0]).Hash, Is.EqualTo(other.Apply(keeping[0]).Hash));
    }

    [Test]
    public async Task Damage_behind_the_checkpoint_before_is_repaired_by_the_log()
    {
        using (CheckpointDirectory live = new(Own))
        {
            live.Put(0, 100);
            live.Checkpoint();
            live.Put(1, 10_000);
            await KeepAsync(live, checkpoints: 1);
        }

        Overwrite("hlog.log.0", 5000, "damage"u8);
        using CheckpointDirectory own = Open();
        Assert.That(own.Index, Is.EqualTo(1));
    }

    private static void Large(CheckpointDirectory store) => store.Overwrite(Keys, 1, ValueBytes);

    private static byte[] Read(CheckpointDirectory store, int key) =>
        store.Machine.Current.View.Find(CheckpointDirectory.Key(key), 0)!.Value.ToArray();

    private static void Install(CheckpointDirectory receiver, CheckpointDirectory source)
    {
        IStateInstallation installation = receiver.Collect(source);
        installation.Complete();
        receiver.Switch(installation);
    }

    /// <summary>After two checkpoints, the log cannot bring any record again.</summary>
    private static async Task KeepAsync(CheckpointDirectory live, int checkpoints = 2)
    {
        for (int i = 0; i < checkpoints; i++)
        {
            live.Checkpoint();
        }

        await Wait.UntilAsync(() => live.Records.Scrub.Hinted == live.Records.SizeBytes);
    }

    private async Task FillAsync(Action<CheckpointDirectory> fill)
    {
        fill(other);
        using CheckpointDirectory live = new(Own);
        fill(live);
        await KeepAsync(live);
    }

    private async Task RequireRepairedAsync()
    {
        Assert.That(Inspect(), Has.Property("Damage").Null.And.Property("DamagedRecords").Not.Null);
        using (CheckpointDirectory own = Open(Options() with { FirstScrubMilliseconds = 0 }))
        {
            await Wait.UntilAsync(() =>
            {
                own.Checkpoint();
                return own.Records.Scrub.Rounds > 0 && Inspect() is { Damage: null, DamagedRecords: null };
            });
            Assert.That(own.Fault, Is.Null);
        }

        isOtherDown = true;
        using CheckpointDirectory again = Open();
        Assert.That(again.Answers(), Is.EqualTo(other.Answers()));
    }

    private CheckpointReport Inspect() =>
        new CheckpointInspector(Own, CheckpointDirectory.Cluster, CheckpointDirectory.Member).Run()[0];

    private CheckpointDirectory Open(RecordStoreOptions? options = null) =>
        new(Own, CheckpointDirectory.Origin(logBase: 1), options ?? Options());

    private RecordStoreOptions Options() =>
        CheckpointDirectory.Small with
        {
            ScrubBytesPerSecond = int.MaxValue,
            Sources = () => [new("other", Call)],
        };

    private ReadOnlyMemory<byte>? Call(byte[] request)
    {
        if (isOtherDown)
        {
            return null;
        }

        byte[] response = RecordCopies.Respond(other.Records, request);
        Interlocked.Add(ref fetchedBytes, response.Length);
        return response;
    }

    private string PathOf(string name) => Path.Combine(Own, "g-1", name);

    private void Overwrite(string name, int at, ReadOnlySpan<byte> bytes)
    {
        using FileStream file = new(PathOf(name), FileMode.Open, FileAccess.Write, FileShare.ReadWrite);
        file.Position = at;
        file.Write(bytes);
    }
}
