using System.Reflection;
using Loom.Raft;
using Loom.Raft.Host;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Audit;

/// <summary>
/// Goal: writes that share an entry behave as if each had its own (P7). Method: a real store gets many writes at once,
/// so they wait for its flush together. The index of its log shows that they did.
/// </summary>
internal sealed class SharedEntryTests : AuditFixture
{
    private const int Writes = 600;

    [Test]
    [Category(Tier.Slow)]
    public async Task Each_write_has_its_own_revision_error_and_audit_record_also_after_a_restart()
    {
        string[] lines;
        await using (LoomStore store = await OpenAsync())
        {
            await PutAsync(store, "first");

            // Each third write names a lease that does not exist.
            Task<Revision>[] puts;
            lock (QueueOfLoop(store))
            {
                puts =
                [
                    .. Enumerable
                        .Range(0, Writes)
                        .Select(i =>
                            store.PutAsync(Bytes($"k{i}"), Bytes($"{i}"), lease: new LeaseId(i % 3 == 0 ? 7 : 0))
                        ),
                ];
            }

            List<string> expected = ["Host put +first"];
            for (int i = 0; i < Writes; i++)
            {
                if (i % 3 == 0)
                {
                    AssertRefused(() => puts[i], LoomErrorCode.LeaseNotFound);
                    continue;
                }

                expected.Add($"Host put +k{i}");
                Assert.That((await puts[i]).Number, Is.EqualTo(expected.Count + 1), "in the order of the calls");
            }

            List<AuditRecord> records = await ReadAsync(store);
            Assert.That(records.Select(Line), Is.EqualTo(expected));
            Assert.That(records.DistinctBy(record => record.ClusterTime).Count(), Is.LessThan(Writes / 4), "entries");
            for (int i = 0; i < records.Count; i += 37)
            {
                Assert.That(
                    await LinesAsync(store, new() { AfterCursor = records[i].Cursor }),
                    Is.EqualTo(expected[(i + 1)..])
                );
            }

            lines = [.. records.Select(Whole)];
        }

        await using LoomStore again = await OpenAsync();
        Assert.That((await ReadAsync(again)).Select(Whole), Is.EqualTo(lines));
    }

    // Else a start would replay up to 64 times the writes that SnapshotCount allows.
    [Test]
    public async Task The_pace_of_checkpoints_counts_writes_and_not_entries()
    {
        await using LoomStore store = await OpenAsync(checkpointAfter: Writes / 2);
        await PutAsync(store, "first");
        long before = store.Status.Raft.CheckpointIndex;
        await Task.WhenAll(Enumerable.Range(0, Writes).Select(i => store.PutAsync(Bytes($"k{i}"), default)));
        await PutAsync(store, "last");

        await Wait.UntilAsync(() => store.Status.Raft.CheckpointIndex > before);
        RaftNodeStatus status = store.Status.Raft;
        Assert.That(status.CheckpointIndex, Is.LessThan(status.AppliedIndex), "one by age would hold the last put");
    }

    [Test]
    public async Task A_caller_that_cancels_learns_the_truth_and_stops_no_other()
    {
        await using LoomStore store = await OpenAsync();
        await PutAsync(store, "first");
        List<Task<Revision>> puts = [];
        for (int i = 0; i < Writes; i++)
        {
            using CancellationTokenSource leaving = new();
            puts.Add(store.PutAsync(Bytes($"k{i}"), default, LeaseId.None, leaving.Token));
            if (i % 2 == 0)
            {
                leaving.Cancel();
            }
        }

        await PutAsync(store, "last");
        for (int i = 0; i < Writes; i++)
        {
            KeyValue? written = await store.GetAsync(Bytes($"k{i}"));
            try
            {
                Assert.That(await puts[i], Is.EqualTo(written?.ModRevision));
            }
            catch (OperationCanceledException left) when (i % 2 == 0)
            {
                Assert.That(written is null || left.Message.Contains("may still be applied"), $"k{i}: {left.Message}");
            }
        }
    }

    /// <summary>
    /// Returns the lock of the queue in which writes gather. Unless a caller holds it, the scheduler decides whether the
    /// loop takes each write before the next one comes.
    /// </summary>
    private static object QueueOfLoop(LoomStore store)
    {
        RaftHost host = (RaftHost)Field(Field(store.Replica, "node"), "host");
        return Field(host.Context.Inbox, "gate");

        static object Field(object owner, string name) =>
            owner.GetType().GetField(name, BindingFlags.Instance | BindingFlags.NonPublic)!.GetValue(owner)!;
    }
}
