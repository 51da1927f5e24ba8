using Loom.Raft;
using Loom.Store.Commands;
using Loom.Store.State;
using Loom.Store.Tests.Storage;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Apply;

/// <summary>Callers that need all leases do not hold up the writes, however many leases there are.</summary>
[Category(Tier.Slow)]
internal sealed class LeaseCopyTests
{
    private const int Leases = 20_000;

    private string path = "";
    private CheckpointDirectory live = null!;

    [SetUp]
    public void Grant()
    {
        path = Directory.CreateTempSubdirectory("loom-lease-copy-").FullName;
        live = new CheckpointDirectory(path);
        for (int id = 1; id <= Leases; id++)
        {
            live.Apply(CommandWriter.Encode(new LeaseGrantCommand(id, 60)));
        }
    }

    [TearDown]
    public void Close()
    {
        live.Dispose();
        Directory.Delete(path, recursive: true);
    }

    [Test]
    public void Entries_are_applied_while_a_list_of_leases_is_read()
    {
        AllLeases list = live.Machine.ReadLeases(static (leases, _) => leases.All());
        List<long> read = [];
        foreach (Lease lease in list.InOrder)
        {
            if (read.Count % 1000 == 0)
            {
                // Another thread: this one could enter the applier's lock twice.
                Task applied = Task.Run(() =>
                    live.Apply(CommandWriter.Encode(new LeaseRevokeCommand(Leases - read.Count)))
                );
                Assert.That(applied.Wait(TimeSpan.FromSeconds(60)), Is.True, "the reader holds up the applier");
            }

            read.Add(lease.Id);
        }

        Assert.That(read, Is.EqualTo(Enumerable.Range(1, Leases)), "it is of the moment at which it was taken");
        Assert.That(live.Machine.Current.Leases, Is.EqualTo(Leases - (Leases / 1000)));
    }

    /// <summary>
    /// Method: counts what is allocated in the applier's place. A copy of the leases, or their bytes, would be 24 bytes
    /// or more for each.
    /// </summary>
    [Test]
    public void The_applier_copies_no_leases_for_a_list_a_checkpoint_or_a_snapshot()
    {
        StatePosition at = new(live.Index, 2, CheckpointDirectory.Section(live.Index));
        Assert.That(Allocated(() => live.Machine.ReadLeases(static (leases, _) => leases.All())), Is.LessThan(Leases));
        Assert.That(Allocated(() => live.Machine.CaptureSnapshot(at).Dispose()), Is.LessThan(Leases));
        using ManualResetEventSlim done = new();
        Assert.That(Allocated(() => live.Machine.BeginCheckpoint(at, _ => done.Set())), Is.LessThan(4 * Leases));
        done.Wait();
    }

    private static long Allocated(Action act)
    {
        long before = GC.GetAllocatedBytesForCurrentThread();
        act();
        return GC.GetAllocatedBytesForCurrentThread() - before;
    }
}
