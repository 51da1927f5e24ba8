using Loom.Raft.Consensus;
using Loom.Raft.Log;
using Loom.Raft.Model;
using Loom.Simulation.Disk;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Raft.Tests.Log;

/// <summary>A damaged log is put together from its own records and those of another log (L11).</summary>
internal sealed class LogRepairTests
{
    private const string Directory = "m/raft";
    private const long Last = 12;
    private static readonly LogIdentity Identity = new(0xC1, new MemberId(0xA1));
    private static readonly HardState Vote = new(3, new MemberId(0xA2));
    private static readonly DurableLogOptions Small = new()
    {
        SegmentBytes = 4 * 4096,
        ZeroFillBytes = 0,
        BatchBytes = 4096,
        TailBytes = 0,
    };
    private static readonly Configuration Initial = new(
        PlacementGoal.Majority,
        [new Member(new MemberId(0xA1), 7, "a", "east", MemberRole.Voter, ["http://127.0.0.1:2380"], [])],
        []
    );

    [Test]
    [Category(Tier.Slow)]
    public void After_any_flipped_bit_a_closed_log_is_the_same_again()
    {
        (SimulatedDisk disk, SimulatedDisk peer) = (Written(), Written());
        int repaired = 0;
        foreach (string path in Segments(disk))
        {
            byte[] bytes = disk.ReadAll(path);
            foreach (
                int at in Enumerable
                    .Range(0, bytes.Length)
                    .Where(at => bytes[at] != 0 || at % 4096 < 60 || at % 509 == 0)
            )
            {
                SimulatedDisk damaged = disk.Clone(1);
                damaged.FlipBit(path, at, at % 8);
                Repair(damaged, peer);
                AssertWhole(damaged, $"{path} at {at}");
                repaired++;
            }
        }

        Assert.That(repaired, Is.GreaterThan(1000));
    }

    [Test]
    public void A_missing_segment_is_repaired([Range(0, 4)] int which)
    {
        SimulatedDisk disk = Written();
        disk.Delete(Segments(disk)[which]);
        Repair(disk, Written());
        AssertWhole(disk);
    }

    [Test]
    public void Two_logs_with_damage_in_one_batch_repair_each_other()
    {
        (SimulatedDisk a, SimulatedDisk b) = (Written(), Written());
        Damage(a, 10);
        Damage(b, 11);
        SimulatedDisk unrepaired = a.Clone(1);
        Assert.That(Repair(a, b).Copied, Is.EqualTo(1));
        Repair(b, unrepaired);
        AssertWhole(a);
        AssertWhole(b);
    }

    /// <summary>Both logs still hold the entry 5 of term 1, which the one of term 2 has superseded.</summary>
    [Test]
    public void An_entry_of_another_term_is_no_copy()
    {
        (SimulatedDisk disk, SimulatedDisk peer) = (Written(), Written());
        Damage(disk, 5);
        Damage(peer, 5);
        Assert.That(Gather(disk, peer).Missing, Is.EqualTo(new[] { 5L }));
    }

    [Test]
    public void An_entry_without_a_copy_is_dropped_only_under_a_state()
    {
        SimulatedDisk disk = Written();
        Damage(disk, 6);
        DamagedLog log = Gather(disk, new SimulatedDisk(1));
        log.Cover(5);
        Assert.That(log.IsRepairable, Is.False);
        log.Cover(8);
        Assert.That(log.IsRepairable);
        LogRewrite.Run(disk, Directory, log, 9, Small);
        AssertWhole(disk, first: 7);
    }

    [Test]
    public void The_base_of_another_log_covers_an_entry_that_it_has_dropped()
    {
        (SimulatedDisk disk, SimulatedDisk peer) = (Written(), Written());
        Damage(disk, 6);
        Damage(peer, 6);
        DamagedLog first = Gather(peer, disk);
        first.Cover(6);
        LogRewrite.Run(peer, Directory, first, 9, Small);
        Repair(disk, peer);
        AssertWhole(disk, first: 7);
    }

    /// <summary>After a power cut the outline is that of the segment's first batch.</summary>
    [Test]
    public void Batches_behind_an_old_outline_count_and_damage_among_them_is_not_repaired()
    {
        SimulatedDisk disk = Written();
        DurableLogOptions large = Small with { SegmentBytes = 16 * 4096 };
        DurableLog log = LogDirectory.Open(disk, Directory, Identity, 4, large).Log;
        Append(log, Make(13));
        byte[] old = disk.ReadAll($"{Directory}/synced");
        log.SaveHardState(new HardState(4, Identity.MemberId));
        Append(log, Make(14));
        Append(log, Make(15));
        disk.Kill();
        disk.Overwrite($"{Directory}/synced", 0, old);
        Damage(disk, 3);
        StreamState state = DamagedLog.Examine(disk, Directory, Identity)!.State;
        Assert.That((state.LastIndex, state.HardState.Term), Is.EqualTo((15L, 4L)));

        SimulatedDisk emptied = disk.Clone(1);
        emptied.Cut(Segments(emptied)[^1], 4096);
        Assert.That(DamagedLog.Examine(emptied, Directory, Identity), Is.Null, "a cut file hides the later vote");
        Damage(disk, 14);
        Assert.That(DamagedLog.Examine(disk, Directory, Identity), Is.Null);
    }

    [Test]
    [Category(Tier.Slow)]
    public void A_crash_at_any_step_of_the_repair_loses_nothing([Values] bool powerCut)
    {
        SimulatedDisk peer = Written();
        for (int step = 0; ; step++)
        {
            SimulatedDisk disk = Written().Clone((ulong)step);
            Damage(disk, 6);
            DamagedLog log = Gather(disk, peer);
            disk.CrashAfter(step);
            try
            {
                LogRewrite.Run(disk, Directory, log, 9, Small);
                Assert.That(step, Is.GreaterThan(10));
                return;
            }
            catch (SimulatedCrashException)
            {
                (powerCut ? (Action)disk.PowerCut : disk.Kill)();
            }

            try
            {
                AssertWhole(disk, $"step {step}");
            }
            catch (CorruptionException)
            {
                Repair(disk, peer);
                AssertWhole(disk, $"step {step}");
            }
        }
    }

    [Test]
    public void A_log_with_more_terms_than_its_outline_holds_is_repaired_behind_a_state()
    {
        SimulatedDisk disk = new(1);
        using (DurableLog log = LogDirectory.Create(disk, Directory, Identity, Initial, 1, Small).Log)
        {
            Append(log, [.. Enumerable.Range(1, 300).Select(index => Make(index, term: index))]);
        }

        DamagedLog damaged = DamagedLog.Examine(disk, Directory, Identity)!;
        Assert.That((damaged.WholeAfter, damaged.IsRepairable), Is.EqualTo((173L, false)));
        damaged.Cover(173);
        Assert.That(damaged.IsRepairable);
    }

    [Test]
    public void An_open_log_reads_up_to_the_damage_and_goes_on_with_a_copy()
    {
        SimulatedDisk disk = Written();
        using DurableLog log = LogDirectory.Open(disk, Directory, Identity, 4, Small).Log;
        Damage(disk, 10);
        Assert.That(log.Read(1, Last, 1 << 20), Has.Count.EqualTo(9));
        Assert.That(log.Read(10, Last, 1 << 20), Is.Empty);
        log.Patch([Make(10, term: 1)]);
        Assert.That(log.DamagedIndex, Is.EqualTo(10), "an entry of another term is no copy");
        log.Patch(LogCopies.Find(Written(), Directory, Identity.ClusterId, log.Damage!.Wanted).Entries);
        Assert.That(log.Read(1, Last, 1 << 20).Select(Text), Is.EqualTo(Expected(1)));
        Assert.That(log.Damage, Is.Null);
    }

    private static SimulatedDisk Written()
    {
        SimulatedDisk disk = new(1);
        using DurableLog log = LogDirectory.Create(disk, Directory, Identity, Initial, 1, Small).Log;
        Append(log, Make(1), Make(2));
        Append(log, Make(3), Make(4), Make(5, term: 1), Make(6, term: 1));
        log.SaveHardState(Vote);
        for (long index = 5; index <= 8; index++)
        {
            log.SaveCommitHint(index - 1);
            Append(log, Make(index));
        }

        Append(log, Make(9), Make(10), Make(11), Make(Last));
        return disk;
    }

    private static Entry Make(long index, long? term = null) =>
        index == 8 && term is null
            ? new(index, 2, EntryKind.Configuration, index, ConfigurationCodec.Encode(Initial))
            : new(
                index,
                term ?? (index < 5 ? 1 : 2),
                EntryKind.Command,
                index,
                BitConverter.GetBytes(index + (1000 * term ?? 0))
            );

    private static void Append(DurableLog log, params Entry[] entries)
    {
        log.Append(entries);
        while (log.TakeBatch() is { } batch)
        {
            batch.Write();
            batch.Flush();
            log.Completed(batch.Sequence, null);
        }
    }

    private static string[] Segments(SimulatedDisk disk) =>
        [.. SegmentHeader.SequencesIn(disk, Directory).Select(sequence => SegmentHeader.PathOf(Directory, sequence))];

    /// <summary>Of the newest record of that entry.</summary>
    private static void Damage(SimulatedDisk disk, long index)
    {
        RecordPlace place = SegmentHeader
            .SequencesIn(disk, Directory)
            .SelectMany(sequence => SegmentSalvage.Read(disk, Directory, Identity.ClusterId, sequence))
            .Last(record => record.EntryHeader?.Index == index)
            .Place;
        disk.FlipBit(SegmentHeader.PathOf(Directory, place.Sequence), place.Offset + place.Bytes - 1, 0);
    }

    private static DamagedLog Gather(SimulatedDisk disk, SimulatedDisk peer)
    {
        DamagedLog log = DamagedLog.Examine(disk, Directory, Identity)!;
        _ = log.Fill(wanted =>
            LogCopies.Decode(
                LogCopies.Find(peer, Directory, Identity.ClusterId, WantedEntries.Decode(wanted.Encode())).Encode()
            )
        );
        return log;
    }

    private static DamagedLog Repair(SimulatedDisk disk, SimulatedDisk peer)
    {
        DamagedLog log = Gather(disk, peer);
        Assert.That(log.IsRepairable);
        LogRewrite.Run(disk, Directory, log, 9, Small);
        return log;
    }

    private static void AssertWhole(SimulatedDisk disk, string where = "", int first = 1)
    {
        RecoveredLog opened = LogDirectory.Open(disk, Directory, Identity, 5, Small);
        using DurableLog log = opened.Log;
        Assert.That(
            (log.BaseIndex, opened.HardState, opened.CommitHint, opened.LastClusterTime),
            Is.EqualTo((first - 1L, Vote, 7L, Last)),
            where
        );
        Assert.That(opened.Configurations.Select(at => at.Index), Is.EqualTo(new[] { 0L, 8 }), where);
        Assert.That(log.Read(first, log.LastIndex, 1 << 20).Select(Text), Is.EqualTo(Expected(first)), where);
    }

    private static IEnumerable<string> Expected(int first) =>
        Enumerable.Range(first, (int)Last - first + 1).Select(index => Text(Make(index)));

    private static string Text(Entry entry) =>
        $"{entry.Index} {entry.Term} {entry.Kind} {entry.ClusterTime} {Convert.ToHexString(entry.Body.Span)}";
}
