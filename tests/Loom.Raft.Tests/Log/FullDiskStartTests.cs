using Loom.Raft.Log;
using Loom.Raft.Platform;
using Loom.Simulation.Disk;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Raft.Tests.Log;

/// <summary>
/// A log opens on a full disk any number of times, and what it reports is durable (S6, L5). The disk has a greedy
/// neighbour: what the log gives back is gone at once.
/// </summary>
[TestFixture]
internal sealed class FullDiskStartTests
{
    private const string Directory = "m/raft";
    private static readonly LogIdentity Identity = new(0xC1, new MemberId(0xA1));
    private static readonly DurableLogOptions Small = new() { SegmentBytes = 32 * 4096, ZeroFillBytes = 0 };
    private static readonly Configuration Initial = new(
        PlacementGoal.Majority,
        [new Member(new MemberId(0xA1), 7, "a", "east", MemberRole.Voter, ["http://127.0.0.1:2380"], [])],
        []
    );

    private SimulatedDisk disk = null!;
    private DurableLog log = null!;
    private ulong lives;

    public enum End
    {
        KilledBeforeTheFlush,
        FlushFailed,
        AcknowledgedAndSyncedEndLost,
    }

    [SetUp]
    public void Fill_the_disk()
    {
        disk = new(1);
        lives = 1;
        log = LogDirectory.Create(disk, Directory, Identity, Initial, lives, Small).Log;
        Complete(Write(40)!);
        Complete(Write(40)!);
        while (log.PrepareAhead()) { }

        disk.CapacityBytes = 0;
    }

    [Test]
    public void Each_start_keeps_the_unproven_batch_and_makes_it_durable(
        [Values] End end,
        [Values(40, 30_000)] int entryBytes
    )
    {
        int unproven = 0;
        for (int life = 0; life < 10; life++)
        {
            unproven += Die(end, entryBytes, out long expected) ? 1 : 0;
            Open();
            Assert.That(log.DurableIndex, Is.EqualTo(expected), $"life {life}");
            AssertSurvivesPowerCut(expected);
        }

        Assert.That(unproven, Is.GreaterThan(0), "no start had anything to write again");
        disk.CapacityBytes = long.MaxValue;
        long before = log.LastIndex;
        Complete(Write(entryBytes)!);
        Complete(Write(entryBytes)!);
        AssertSurvivesPowerCut(before + 2);
    }

    /// <summary>The start that has no spare is cut off at each of its steps, three times in a row.</summary>
    [Test]
    [Category(Tier.Slow)]
    public void A_start_that_is_cut_off_leaves_the_next_one_its_space([Values] bool powerCut)
    {
        UseUpSpares();
        Assert.That(Die(End.AcknowledgedAndSyncedEndLost, 5000, out long expected));
        SimulatedDisk found = disk;
        for (int step = 0, crashes = 1; crashes > 0; step++)
        {
            disk = found.Clone((ulong)step);
            crashes = Enumerable.Range(0, 3).Count(_ => IsCutOff(step, powerCut));
            Open();
            Assert.That(log.DurableIndex, Is.EqualTo(expected), $"step {step}");
            AssertSurvivesPowerCut(expected);
        }
    }

    [Test]
    public void A_log_whose_start_used_the_rescue_file_writes_nothing_that_the_next_start_could_not_write_again()
    {
        UseUpSpares();
        Assert.That(Die(End.KilledBeforeTheFlush, 40, out long expected));
        Open();
        Assert.That(Write(40), Is.Null, "the log pauses, though its segment has room");
        disk.Kill();
        Open();
        Assert.That(log.DurableIndex, Is.EqualTo(expected));
    }

    private bool IsCutOff(int step, bool powerCut)
    {
        disk.CrashAfter(step);
        try
        {
            Open();
            disk.Kill();
            return false;
        }
        catch (SimulatedCrashException)
        {
            (powerCut ? disk.PowerCut : (Action)disk.Kill)();
            return true;
        }
    }

    /// <summary>Ends a life. True: it left an unproven batch, the last entry of the log. False: the log had paused.</summary>
    private bool Die(End end, int entryBytes, out long lastIndex)
    {
        // The first batch of a segment is dropped while it is unproven, so one batch goes before.
        LogBatch? batch = Write(40);
        if (batch is not null)
        {
            Complete(batch);
            batch = Write(entryBytes);
        }
        if (batch is not null && end == End.FlushFailed)
        {
            disk.Fault = (_, _) => throw new IOException("Input/output error (errno 5)");
            Assert.Throws<IOException>(batch.Flush);
            disk.Fault = null;
        }
        else if (batch is not null && end == End.AcknowledgedAndSyncedEndLost)
        {
            string path = $"{Directory}/{SyncedEnd.FileName}";
            byte[] synced = disk.ReadAll(path);
            Complete(batch);
            disk.PowerCut();
            disk.Overwrite(path, 0, synced);
        }

        disk.Kill();
        lastIndex = batch is null ? log.DurableIndex : log.LastIndex;
        return batch is not null;
    }

    private void AssertSurvivesPowerCut(long lastIndex)
    {
        SimulatedDisk cut = disk.Clone(lives);
        cut.PowerCut();
        using DurableLog again = LogDirectory.Open(cut, Directory, Identity, ++lives, Small).Log;
        Assert.That(
            again.Read(1, again.LastIndex, long.MaxValue / 2).Select(entry => (long)entry.Body.Span[0]),
            Is.EqualTo(Enumerable.Range(1, (int)lastIndex))
        );
    }

    private void Open() => log = LogDirectory.Open(disk, Directory, Identity, ++lives, Small).Log;

    /// <summary>Each start takes a spare for its fresh segment.</summary>
    private void UseUpSpares()
    {
        for (int i = 0; i < Small.SpareSegments; i++)
        {
            disk.Kill();
            Open();
            Complete(Write(40)!);
        }
    }

    /// <summary>Null: the log pauses.</summary>
    private LogBatch? Write(int entryBytes)
    {
        byte[] body = new byte[entryBytes];
        body[0] = (byte)(log.LastIndex + 1);
        log.Append([new Entry(log.LastIndex + 1, 1, EntryKind.Command, 0, body)]);
        LogBatch batch = log.TakeBatch()!;
        try
        {
            batch.Write();
            return batch;
        }
        catch (NoSpaceException)
        {
            return null;
        }
    }

    private void Complete(LogBatch batch)
    {
        batch.Flush();
        log.Completed(batch.Sequence, null);
    }
}
