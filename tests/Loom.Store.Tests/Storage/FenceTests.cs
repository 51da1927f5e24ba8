using Loom.Store.Storage;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Storage;

/// <summary>
/// What is appended after a checkpoint was begun is not in it. FASTER itself lets it in as long as a reader is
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
            Throws.InstanceOf<LoomException>().With.Property("Code").EqualTo(LoomErrorCode.MemberFailed)
        );
        leave.Set();
        reader.Join();
    }

    // Readers used to stay inside of FASTER, where they held up the checkpoint and with it every write.
    [Test]
    [Category(Tier.Slow)]
    public void A_reader_that_waits_for_the_disk_holds_up_no_checkpoint()
    {
        using CheckpointDirectory live = new(root);
        for (int i = 0; i < 100; i++)
        {
            live.Put(i, 256 << 10);
        }

        using ManualResetEventSlim waits = new(),
            disk = new();
        live.Records.Disk.BeforeRead = () =>
        {
            waits.Set();
            disk.Wait();
        };
        Task<bool> read = Task.Run(() => live.Records.TryRead(new(2, 0), out _));
        waits.Wait();
        live.Checkpoint();
        live.Put(0);
        Assert.That(read.IsCompleted, Is.False);
        disk.Set();
        Assert.That(read.GetAwaiter().GetResult());
    }
}
