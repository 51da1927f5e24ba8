using Loom.Store.Mvcc;
using Loom.Store.Storage;
using NUnit.Framework;

namespace Loom.Store.Tests.Storage;

/// <summary>
/// H8: what is appended after a checkpoint was begun is not in it. FASTER itself lets it in as long as a reader is
/// inside of it.
/// </summary>
internal sealed class FenceTests
{
    private string root = "";

    [SetUp]
    public void SetUp() => root = Directory.CreateTempSubdirectory("loom-fence-").FullName;

    [TearDown]
    public void TearDown() => Directory.Delete(root, recursive: true);

    // Method: a reader stays inside of FASTER while the checkpoint begins and the applier goes on at once. Without the
    // fence the records after it are in the files of the checkpoint, which then is none.
    [Test]
    public void What_is_appended_after_a_checkpoint_was_begun_is_not_in_it()
    {
        using (CheckpointDirectory live = new(root))
        {
            live.ApplyMixed(500);
            using ManualResetEventSlim inside = new(),
                leave = new();
            Thread reader = new(() =>
                live.Records.ActInside(() =>
                {
                    inside.Set();
                    leave.Wait();
                })
            );
            Thread applier = new(() =>
            {
                Task<Exception?> done = live.BeginCheckpoint().Task;
                live.ApplyMixed(800);
                Assert.That(done.GetAwaiter().GetResult(), Is.Null);
            });
            reader.Start();
            inside.Wait();
            applier.Start();
            Thread.Sleep(200);
            leave.Set();
            applier.Join();
            reader.Join();
        }

        using CheckpointDirectory again = new(root);
        using CheckpointDirectory unbroken = new(Path.Combine(root, "unbroken"));
        unbroken.ApplyMixed(500);
        Assert.That(again.Index, Is.EqualTo(500));
        Assert.That(again.Answers(), Is.EqualTo(unbroken.Answers()));
    }

    [Test]
    public void A_checkpoint_that_FASTER_does_not_begin_ends_the_store()
    {
        RecordStoreOptions options = new()
        {
            IndexBytes = 1 << 20,
            MemoryBytes = 16 << 20,
            PageBytes = 4 << 20,
            SegmentBytes = 4 << 20,
            FenceMilliseconds = 200,
        };
        using CheckpointDirectory live = new(root, options: options);
        live.ApplyMixed(10);
        using ManualResetEventSlim inside = new(),
            leave = new();
        Thread reader = new(() =>
            live.Records.ActInside(() =>
            {
                inside.Set();
                leave.Wait();
            })
        );
        reader.Start();
        inside.Wait();
        Assert.That(() => live.BeginCheckpoint(), Throws.InstanceOf<TimeoutException>());
        Assert.That(
            () => live.Put(1),
            Throws.InstanceOf<LoomException>().With.Property("Code").EqualTo(LoomErrorCode.Failed)
        );
        leave.Set();
        reader.Join();
    }

    // Method: a reader stays inside, so that the checkpoint cannot begin; another one comes. Readers that keep coming
    // would else hold FASTER in each of its phases.
    [Test]
    public void Who_reads_while_a_checkpoint_begins_waits_until_it_has()
    {
        using CheckpointDirectory live = new(root);
        live.ApplyMixed(50);
        using ManualResetEventSlim inside = new(),
            leave = new();
        Thread first = new(() =>
            live.Records.ActInside(() =>
            {
                inside.Set();
                leave.Wait();
            })
        );
        first.Start();
        inside.Wait();
        Exception? failure = null;
        Thread applier = new(() => failure = live.BeginCheckpoint().Task.GetAwaiter().GetResult());
        applier.Start();
        Assert.That(() => live.Records.HoldsReaders, Is.True.After(60_000, 1));
        Task read = Task.Run(() => live.Records.TryRead(new(2, 0), out _));
        Assert.That(read.Wait(200), Is.False);
        leave.Set();
        applier.Join();
        first.Join();
        read.GetAwaiter().GetResult();
        Assert.That(failure, Is.Null);
    }

    // A range of large values used to be copied in one go: for seconds, beside others, and no checkpoint could begin
    // meanwhile.
    [Test]
    public void A_read_of_large_records_leaves_FASTER_after_each()
    {
        using CheckpointDirectory live = new(root);
        for (int i = 0; i < 30; i++)
        {
            live.Put(i, 256 << 10);
        }

        // Of 30 records the older ones are on the disk, the newer ones in memory.
        RecordKey[] keys = [.. Enumerable.Range(0, 30).Select(i => new RecordKey(2 + i, 0))];
        Assert.That(live.Records.CountStays(keys), Is.GreaterThanOrEqualTo(30));
        RecordKey[] small = [.. Enumerable.Range(0, 60).Select(i => new RecordKey(live.Machine.Revision + 1 + i, 0))];
        for (int i = 0; i < 60; i++)
        {
            live.Put(100 + i, 100);
        }

        Assert.That(live.Records.CountStays(small), Is.EqualTo(1));
    }
}
