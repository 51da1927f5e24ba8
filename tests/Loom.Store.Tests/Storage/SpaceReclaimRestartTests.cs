using Loom.Store.Storage;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Storage;

/// <summary>
/// A process that dies, or closes, while space is given back: the next one finds everything, no deleted key comes back,
/// and the work goes on.
/// </summary>
[Category(Tier.Slow)]
internal sealed class SpaceReclaimRestartTests
{
    private readonly Lock checkpointing = new();
    private string root = "";

    [SetUp]
    public void SetUp() => root = Directory.CreateTempSubdirectory("loom-space-").FullName;

    [TearDown]
    public void TearDown() => Directory.Delete(root, recursive: true);

    // Goal: whatever was moved, dropped or kept when a process dies, a restart finds the state, and no deleted key
    // comes back. Method: a small state that is written over and over with deletes and compactions, checkpoints at any
    // time, also twice at one entry, and a copy of the directory at each of them, opened and compared with a machine
    // that was never interrupted.
    [Test]
    public void A_restart_at_any_checkpoint_finds_the_state_however_far_space_was_given_back()
    {
        const long Much = 16 << 20;
        string live = Path.Combine(root, "live");
        List<(string Path, long Index)> copies = [];
        long given = 0;
        using (CheckpointDirectory machine = new(live))
        {
            Random random = new(7);
            int rounds = TestRun.IsThorough ? 60 : 40;

            // On a busy machine less is given back in as many rounds.
            for (int i = 1; i <= rounds || (given <= Much && i <= 20 * rounds); i++)
            {
                machine.ApplyMixed(i * 1_500);
                machine.Settle(random.Next(3) > 0);
                machine.Checkpoint();
                if (i % (TestRun.IsThorough ? 5 : 15) == 0 || random.Next(TestRun.IsThorough ? 6 : 18) == 0)
                {
                    string copy = Path.Combine(root, $"copy{copies.Count}");
                    CheckpointDirectory.Copy(live, copy);
                    copies.Add((copy, machine.Index));
                }

                given = machine.Records.Device.Files.FirstAddress;
            }

            Assert.That(machine.Fault, Is.Null);
        }

        Assert.That(given, Is.GreaterThan(Much), "much was given back meanwhile");
        using CheckpointDirectory unbroken = new(Path.Combine(root, "unbroken"));
        foreach ((string path, long index) in copies)
        {
            unbroken.ApplyMixed(index);
            using CheckpointDirectory opened = new(path);
            Assert.That(opened.Index, Is.EqualTo(index));
            Assert.That(opened.Answers(), Is.EqualTo(unbroken.Answers()), path);
            opened.ApplyMixed(index + 2_000);
            opened.Checkpoint();
        }
    }

    // The trace that the rule about tombstones is for: a put is moved behind the tombstone of its key while history
    // still needs it; then both are compacted, and the tombstone's page comes first.
    [Test]
    public void A_tombstone_stays_until_nothing_is_left_that_it_deleted()
    {
        string live = Path.Combine(root, "live");
        List<(string Path, List<string> Answers)> copies = [];
        using (CheckpointDirectory machine = new(live))
        {
            const int Victims = 5_000_000;
            for (int i = 0; i < 50; i++)
            {
                machine.Put(Victims + i);
            }

            Fill(machine, 12 << 20);
            long before = machine.Machine.Revision;
            machine.Delete(Victims, 50);

            // New keys between the tombstones and where the puts will come to lie.
            for (int i = 0; i < 12_000; i++)
            {
                machine.Put(100_000 + i, 1_000);
            }

            machine.Compact(before);
            machine.Checkpoint();
            Assert.That(() => SettledBegin(machine), Is.GreaterThan(4 << 20).After(60_000, 20), "the puts were moved");
            machine.Compact(machine.Machine.Revision);
            Fill(machine, 24 << 20);
            machine.Compact(machine.Machine.Revision);
            machine.Records.Reclaimer!.BeforePage = _ =>
            {
                // At rest: two checkpoints that end meanwhile would delete what the first that was copied needs.
                lock (checkpointing)
                {
                    machine.Records.AwaitCheckpoint(Environment.TickCount64 + 60_000);
                    string copy = Path.Combine(root, $"copy{copies.Count}");
                    CheckpointDirectory.Copy(live, copy);
                    copies.Add((copy, []));
                }
            };
            lock (checkpointing)
            {
                machine.Checkpoint();
            }

            long end = machine.Records.BeginAddress + (20 << 20);
            Assert.That(
                () => SettledBegin(machine, always: true),
                Is.GreaterThan(end).After(60_000, 5),
                "pages go one by one, with a checkpoint after each"
            );
            machine.Records.Reclaimer.BeforePage = null;
        }

        Assert.That(copies, Has.Count.GreaterThan(4));
        foreach ((string path, _) in copies)
        {
            string newest = Directory.GetFiles(path, "checkpoint-*").Order(StringComparer.Ordinal).Last();
            using CheckpointDirectory opened = new(path);
            Assert.That(File.Exists(newest), Is.True, "the newest one was usable");
            Assert.That(
                opened.Machine.Index.TryFind(CheckpointDirectory.Key(5_000_001), opened.Machine.Revision, out _),
                Is.False,
                "it was deleted"
            );
        }
    }

    [Test]
    public async Task A_store_that_is_giving_space_back_closes_at_once()
    {
        // A close that waited for its timeout would outlast the test.
        RecordStoreOptions options = new()
        {
            MemoryBytes = CheckpointDirectory.Small.MemoryBytes,
            PageBytes = CheckpointDirectory.Small.PageBytes,
            SegmentBytes = CheckpointDirectory.Small.SegmentBytes,
            CloseMilliseconds = 2 * (int)Wait.Timeout.TotalMilliseconds,
        };
        int times = TestRun.IsThorough ? 5 : 2;
        for (int i = 0; i < times; i++)
        {
            string path = Path.Combine(root, $"{i}");
            List<string> responses;
            using (CheckpointDirectory live = new(path, options: options))
            {
                live.Overwrite(keys: 2_000, rounds: 8, bytes: 1_000);
                live.Compact(live.Machine.Revision);
                live.Checkpoint();
                responses = live.Answers();
                live.Settle();
                Thread.Sleep(i * 28 / (times - 1));
                await Task.Run(live.Dispose).WaitAsync(Wait.Timeout);
                Assert.That(live.Fault, Is.Null);
            }

            using CheckpointDirectory again = new(path);
            Assert.That(again.Answers(), Is.EqualTo(responses));
        }
    }

    // Method: the store closes before, or while, space is given back after a compaction. Opened again, it is given
    // nothing to apply and nothing to trim: only the checkpoints that it wants are taken.
    [TestCase(0)]
    [TestCase(3)]
    public void What_a_restart_broke_off_goes_on_without_a_write(int pagesBefore)
    {
        const int Keys = 2_000,
            Bytes = 1_000;
        List<string> responses;
        using (CheckpointDirectory live = new(root))
        {
            live.Overwrite(Keys, rounds: 16, Bytes);
            using ManualResetEventSlim reached = new(),
                closing = new();
            int pages = 0;
            live.Records.Reclaimer!.BeforePage = _ =>
            {
                if (pages++ == pagesBefore)
                {
                    reached.Set();
                    closing.Wait();
                }
            };
            live.Compact(live.Machine.Revision);
            while (live.Machine.Trimming.Step(1_000)) { }

            Assert.That(reached.Wait(60_000), Is.True);
            live.Checkpoint();
            responses = live.Answers();
            live.Records.Reclaimer!.Close(0);
            closing.Set();
        }

        using CheckpointDirectory again = new(root);
        Assert.That(again.FileBytes(), Is.GreaterThan(8L * Keys * Bytes));
        Assert.That(
            () => again.Settle(trims: false),
            Is.LessThanOrEqualTo((3L * Keys * Bytes / 2) + again.Records.Device.SegmentBytes).After(60_000, 20)
        );
        Assert.That((again.Fault, again.Answers()), Is.EqualTo(((Exception?)null, responses)));
    }

    /// <summary>Garbage: few keys, written over and over.</summary>
    private static void Fill(CheckpointDirectory live, int bytes)
    {
        for (int i = 0; i < bytes / 1_000; i++)
        {
            live.Put(i % 100, 950);
        }
    }

    private long SettledBegin(CheckpointDirectory live, bool always = false)
    {
        // Settling may take a checkpoint too. A copy beside it would hold that checkpoint's unfinished file.
        lock (checkpointing)
        {
            live.Settle();
            if (always && live.Records.AwaitCheckpoint(0))
            {
                live.Checkpoint();
            }
        }

        return live.Records.BeginAddress;
    }
}
