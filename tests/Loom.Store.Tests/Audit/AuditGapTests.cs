using Loom.Raft;
using Loom.Store.Apply;
using Loom.Store.Audit;
using Loom.Store.Mvcc;
using Loom.Store.Replica;
using Loom.Testing.Storage;
using Loom.TestSupport;
using Microsoft.Extensions.Logging;
using NUnit.Framework;

namespace Loom.Store.Tests.Audit;

/// <summary>A feed is whole, or it says where it is not: after restarts, damage, a failing disk and retention.</summary>
internal sealed class AuditGapTests : AuditFixture
{
    [Test]
    [Category(Tier.Slow)]
    public async Task A_restart_leaves_no_gap_but_a_time_without_the_feed_does()
    {
        await WriteAsync("a");
        await using (LoomStore store = await OpenAsync(checkpointAfter: 1))
        {
            // The checkpoint then lies behind the last record.
            await PutAsync(store, "b");
            await store.DeleteAsync(KeyRange.Prefix("nothing"));
            await CheckpointAsync(store);
        }

        await WriteAsync("c");
        await using (LoomStore off = await OpenAsync(retention: 0, checkpointAfter: 1))
        {
            await PutAsync(off, "unseen");
            await CheckpointAsync(off);
            AssertRefused(() => ReadAsync(off), LoomErrorCode.InvalidRequest);
        }

        await using LoomStore on = await OpenAsync();
        await PutAsync(on, "d");
        List<AuditRecord> records = await ReadAsync(on);

        AssertLines(records, "Host put +a", "Host put +b", "Host put +c", "gap reason=not-recorded", "Host put +d");
        AssertLines(await ReadAsync(on, new() { User = "no such user" }), "gap reason=not-recorded");
        AssertLines(await ReadAsync(on, new() { AfterCursor = records[3].Cursor }), "Host put +d");
        Assert.That(
            (await LinesAsync(on, new() { AfterCursor = "1234-99999" }))[..2],
            Is.EqualTo((string[])["gap reason=other-cluster", "Host put +a"])
        );
    }

    /// <summary>As after a power cut: the state is older than the log, and the feed ends anywhere in between.</summary>
    [TestCase(0.0)]
    [TestCase(0.3)]
    [TestCase(0.7)]
    [TestCase(1.0)]
    [Category(Tier.Slow)]
    public async Task A_replay_fills_a_torn_feed_and_repeats_nothing(double kept)
    {
        List<AuditRecord> before;
        await using (LoomStore store = await OpenAsync())
        {
            await PutAsync(store, [.. Enumerable.Range(0, 8).Select(i => i + new string('k', 30_000))]);
            await store.DeleteAsync(KeyRange.All);
            before = await ReadAsync(store);
        }

        Directory.Delete(Path.Combine(Root, "records"), recursive: true);
        using (FileStream file = File.OpenWrite(Directory.GetFiles(Folder).Single()))
        {
            file.SetLength((long)(file.Length * kept));
        }

        await using LoomStore again = await OpenAsync();
        List<AuditRecord> after = await ReadAsync(again);

        Assert.That(after.Select(Whole), Is.EqualTo(before.Select(Whole)));
        Assert.That(after[0].Time == before[0].Time, Is.EqualTo(kept > 0), "a record that was kept keeps its time");
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_disk_that_refuses_the_feed_stops_no_write_and_leaves_a_gap()
    {
        await File.WriteAllTextAsync(Folder, "in the way");
        await using (LoomStore store = await OpenAsync())
        {
            await PutAsync(store, "lost", "lost too");
            AssertLines(await ReadAsync(store), "gap reason=write-failed");
            Assert.That(
                await store.Diagnostics.GetEventsAsync(default),
                Has.Some.Property("Name").EqualTo("AuditNotWritten")
            );
            File.Delete(Folder);
            await PutAsync(store, "a");
        }

        await using LoomStore again = await OpenAsync();
        AssertLines(await ReadAsync(again), "gap reason=write-failed", "Host put +a");
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task Damage_is_a_gap_and_later_changes_are_recorded()
    {
        await using (LoomStore store = await OpenAsync(checkpointAfter: 1))
        {
            await PutAsync(store, "a", "damaged", "c");
            await CheckpointAsync(store);
            string path = Directory.GetFiles(Folder).Single();
            int at = (await File.ReadAllBytesAsync(path)).AsSpan().IndexOf("damaged"u8);
            using (FileStream file = new(path, FileMode.Open, FileAccess.Write, FileShare.ReadWrite))
            {
                file.Position = at;
                file.WriteByte(0);
            }

            AssertLines(await ReadAsync(store), "Host put +a", "gap reason=damage");
        }

        await using LoomStore again = await OpenAsync();
        await PutAsync(again, "d");
        AssertLines(await ReadAsync(again), "Host put +a", "gap reason=not-recorded", "Host put +d");
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_start_keeps_the_bytes_of_a_file_whose_first_frame_is_damaged()
    {
        await using (LoomStore store = await OpenAsync(checkpointAfter: 1))
        {
            await PutAsync(store, "evidence");
            await CheckpointAsync(store);
        }

        string path = Directory.GetFiles(Folder).Single();
        byte[] damaged = await File.ReadAllBytesAsync(path);
        damaged[0] ^= 1;
        await File.WriteAllBytesAsync(path, damaged);

        await using LoomStore again = await OpenAsync();
        await PutAsync(again, "b");
        AssertLines(await ReadAsync(again), "gap reason=not-recorded", "Host put +b");
        Assert.That(await File.ReadAllBytesAsync(Path.ChangeExtension(path, ".bad")), Is.EqualTo(damaged));
    }

    /// <summary>Linux writes to /dev/null, and refuses to flush it. So the complaint shows when the flush happens.</summary>
    [Test]
    [Platform("Linux")]
    public async Task The_feed_is_flushed_before_a_checkpoint_is_written_and_a_failure_does_not_stop_that()
    {
        using RecordedLog errors = new(LogLevel.Error);
        string[]? atCheckpoint = null;
        MemoryRecordStore records = new(
            (_, _, _) =>
            {
                atCheckpoint = [.. errors.Lines];
                return true;
            }
        );
        LoomStateMachine machine = new(new KeyIndex(), records)
        {
            Audit = new AuditFeed(new AuditFiles(Root, 1 << 20), errors),
        };
        await using LoomStore store = new(new StoreReplica(new ImmediateNode(machine), machine, new LoomOptions()));
        Directory.CreateDirectory(Folder);
        File.CreateSymbolicLink(Path.Combine(Folder, "0-1.audit"), "/dev/null");
        await PutAsync(store, "a");
        Assert.That(errors.Lines, Is.Empty, "no write waits for a flush of the feed");

        Assert.That(machine.BeginCheckpoint(new StatePosition(1, 2, default), _ => { }));

        Assert.That(atCheckpoint, Has.One.Contains("Cannot flush"));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task Retention_bounds_the_files_and_tells_a_reader_that_it_has_overtaken()
    {
        await using LoomStore store = await OpenAsync(retention: 1 << 20);
        await PutAsync(store, "first");
        await using IAsyncEnumerator<AuditRecord> slow = store
            .Diagnostics.ReadAuditAsync(new() { Follow = true })
            .GetAsyncEnumerator();
        Assert.That(await NextLineAsync(slow), Is.EqualTo("Host put +first"));

        await PutAsync(store, [.. Enumerable.Range(0, 60).Select(i => i + new string('k', 40_000))]);

        Assert.That(new DirectoryInfo(Folder).GetFiles().Sum(file => file.Length), Is.InRange(700 << 10, 1 << 20));
        Assert.That(await NextLineAsync(slow), Is.EqualTo("gap reason=retention"));

        // A record of members outlives retention, and has a gap behind it too.
        long[] kept =
        [
            .. (await ReadAsync(store, new() { AfterCursor = slow.Current.Cursor }))
                .SkipWhile(r => r.IsGap)
                .Select(r => r.Revision.Number),
        ];
        Assert.That(kept, Has.Length.GreaterThan(15));
        Assert.That(kept, Is.EqualTo(Enumerable.Range(63 - kept.Length, kept.Length)));
    }

    private static void AssertLines(List<AuditRecord> records, params string[] lines) =>
        Assert.That(records.Select(Line), Is.EqualTo(lines));

    /// <summary>Waits until no replay can bring the changes so far again.</summary>
    private static Task CheckpointAsync(LoomStore store)
    {
        long applied = store.Status.Raft.AppliedIndex;
        return Wait.UntilAsync(() => store.Status.Raft.CheckpointIndex >= applied);
    }

    private async Task WriteAsync(string key)
    {
        await using LoomStore store = await OpenAsync();
        await PutAsync(store, key);
    }
}
