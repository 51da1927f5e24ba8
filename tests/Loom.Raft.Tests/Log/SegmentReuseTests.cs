using Loom.Raft.Log;
using Loom.Simulation.Disk;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Raft.Tests.Log;

/// <summary>A log under steady load, whose background work keeps up as it does on a real member.</summary>
internal sealed class SegmentReuseTests
{
    private const string Directory = "m/raft";

    // Each entry takes one block. The header and the restatement take two more.
    private const int EntriesPerSegment = 6;
    private static readonly LogIdentity Identity = new(0xC1, new MemberId(0xA1));
    private static readonly DurableLogOptions Small = new() { SegmentBytes = 8 * 4096, ZeroFillBytes = 8 * 4096 };
    private static readonly Configuration Initial = new(
        PlacementGoal.Majority,
        [new Member(new MemberId(0xA1), 7, "a", "east", MemberRole.Voter, ["http://127.0.0.1:2380"], [])],
        []
    );

    private static ReadOnlySpan<byte> Secret => "a value to erase"u8;

    [Test]
    public void Steady_load_fills_no_spare_with_zeros([Values(1, 2, 4)] int segmentsPerCheckpoint)
    {
        SimulatedDisk disk = new(1);
        int fills = 0;
        disk.Fault = (operation, path) => fills += operation == DiskOperation.Write && IsSpare(path) ? 1 : 0;
        using DurableLog log = Create(disk);
        Run(log, checkpoints: 3, segmentsPerCheckpoint);
        Assert.That(fills, Is.Positive, "a log that grows needs new files");

        fills = 0;
        Run(log, checkpoints: 10, segmentsPerCheckpoint);
        Assert.That(fills, Is.Zero);
    }

    [Test]
    public void A_long_log_leaves_five_spares_and_a_start_keeps_two()
    {
        SimulatedDisk disk = new(1);
        using (DurableLog log = Create(disk))
        {
            Run(log, checkpoints: 1, segmentsPerCheckpoint: 12);
        }

        Assert.That(disk.ListFiles(Directory).Count(IsSpare), Is.EqualTo(5));
        using DurableLog opened = LogDirectory.Open(disk, Directory, Identity, 2, Small).Log;
        Settle(opened);
        Assert.That(disk.ListFiles(Directory).Count(IsSpare), Is.EqualTo(2));
    }

    [Test]
    public void A_renewal_leaves_no_old_entry_in_any_spare()
    {
        SimulatedDisk disk = new(1);
        DurableLog log = Create(disk);
        Run(log, checkpoints: 2, segmentsPerCheckpoint: 6);
        Assert.That(FilesWithSecret().Count(IsSpare), Is.GreaterThan(Small.SpareSegments));

        log.BeginRenewal();
        Settle(log);
        log.Append([new Entry(log.LastIndex + 1, 1, EntryKind.Command, log.LastIndex + 1, new byte[1])]);
        Settle(log);
        log.TruncateBelow(log.LastIndex);
        Settle(log);
        Assert.That(log.TryEndRenewal(), Is.True);

        disk.PowerCut();
        Assert.That(FilesWithSecret(), Is.Empty);

        IEnumerable<string> FilesWithSecret() =>
            disk.ListFiles(Directory).Where(name => disk.ReadAll($"{Directory}/{name}").AsSpan().IndexOf(Secret) >= 0);
    }

    /// <summary>All batches have one size, so an intact old batch always lies right behind the newest one.</summary>
    [Test]
    [Category(Tier.Slow)]
    public void A_power_cut_at_any_step_of_the_reuse_loses_and_invents_no_entry()
    {
        bool isCut = true;
        for (int operations = 1; isCut; operations++)
        {
            SimulatedDisk disk = new((ulong)operations);
            DurableLog log = Create(disk);
            Run(log, checkpoints: 2, segmentsPerCheckpoint: 4);
            disk.CrashAfter(operations);
            try
            {
                Run(log, checkpoints: 1, segmentsPerCheckpoint: 4);
                isCut = false;
            }
            catch (SimulatedCrashException)
            {
                // The power goes in the middle of this operation.
            }

            disk.PowerCut();
            using DurableLog opened = LogDirectory.Open(disk, Directory, Identity, 2, Small).Log;
            Assert.That(opened.LastIndex, Is.InRange(log.DurableIndex, log.LastIndex), $"after {operations}");
            Assert.That(opened.BaseIndex, Is.AtMost(log.BaseIndex));
            for (long index = opened.BaseIndex + 1; index <= opened.LastIndex; index++)
            {
                Assert.That(opened.Read(index, index, 1 << 20).Single().Body.ToArray(), Is.EqualTo(BodyOf(index)));
            }
        }
    }

    private static bool IsSpare(string path) => path.Contains("spare-", StringComparison.Ordinal);

    private static byte[] BodyOf(long index) => [.. Secret, .. BitConverter.GetBytes(index)];

    private static DurableLog Create(SimulatedDisk disk) =>
        LogDirectory.Create(disk, Directory, Identity, Initial, 1, Small).Log;

    private static void Run(DurableLog log, int checkpoints, int segmentsPerCheckpoint)
    {
        for (int checkpoint = 0; checkpoint < checkpoints; checkpoint++)
        {
            // The record of the new base takes the place of one entry.
            for (int i = 1; i < segmentsPerCheckpoint * EntriesPerSegment; i++)
            {
                long index = log.LastIndex + 1;
                log.Append([new Entry(index, 1, EntryKind.Command, index, BodyOf(index))]);
                Settle(log);
            }

            log.TruncateBelow(log.LastIndex - 1);
            Settle(log);
        }
    }

    private static void Settle(DurableLog log)
    {
        while (log.TakeBatch() is { } batch)
        {
            batch.Write();
            batch.Flush();
            log.Completed(batch.Sequence, null);
        }

        while (log.PrepareAhead()) { }
    }
}
