using System.Globalization;
using System.Text;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests;

/// <summary>Members that come back: what a local read shows before any peer has been heard.</summary>
internal sealed class RestartTests
{
    private const int Keys = 3000;
    private string root = "";

    [SetUp]
    public void CreateRoot() => root = Directory.CreateTempSubdirectory("loom-restart-").FullName;

    [TearDown]
    public void DeleteRoot() => Directory.Delete(root, recursive: true);

    [Test]
    [Category(Tier.Slow)]
    public async Task A_member_that_comes_back_alone_reads_locally_what_it_knew_to_be_committed()
    {
        await using InProcessCluster<LoomStore> cluster = NewCluster(voters: 2);
        LoomStore first = await cluster.StartAsync(0);
        LoomStore second = await cluster.StartAsync(1);
        await Task.WhenAll(Enumerable.Range(0, Keys).Select(i => first.PutAsync(Key(i), Key(i))));
        // What is known to be committed is saved with the next append.
        await second.PutAsync(Key(Keys), Key(Keys));
        await second.PutAsync(Key(Keys + 1), Key(Keys + 1));
        await cluster.StopAsync(0);
        await cluster.StopAsync(1);

        LoomStore alone = await cluster.StartAsync(0);
        int found = Enumerable.Range(0, Keys).Count(i => alone.Get(Key(i)) is not null);
        Assert.That(found, Is.EqualTo(Keys));
    }

    /// <summary>S4: an empty state that is nobody's must not look like one in which nothing was ever written.</summary>
    [Test]
    [Category(Tier.Slow)]
    public async Task A_member_answers_no_read_before_it_has_found_its_cluster()
    {
        await using InProcessCluster<LoomStore> cluster = NewCluster(voters: 3);
        LoomStore lost = await cluster.StartAsync(0);
        Assert.That(
            () => lost.Get(Key(0)),
            Throws.InstanceOf<LoomException>().With.Property("Code").EqualTo(LoomErrorCode.NotInitialized)
        );
        Assert.That(
            () => lost.Range(new RangeQuery(KeyRange.All)),
            Throws.InstanceOf<LoomException>().With.Property("Code").EqualTo(LoomErrorCode.NotInitialized)
        );
        LoomStore second = await cluster.StartAsync(1);
        await cluster.StartAsync(2);
        await second.PutAsync(Key(0), Key(0));
        await lost.ReadBarrierAsync();
        Assert.That(lost.Get(Key(0)), Is.Not.Null);

        // Its directory is emptied: what it answers first has what was there.
        await cluster.StopAsync(0);
        Directory.Delete(cluster.DirectoryOf("m0"), recursive: true);
        LoomStore again = await cluster.StartAsync(0);
        int refused = 0;
        for (long deadline = Environment.TickCount64 + 60_000; ; refused++)
        {
            try
            {
                Assert.That(again.Get(Key(0)), Is.Not.Null, "an empty state was served");
                break;
            }
            catch (LoomException exception)
                when (exception.Code == LoomErrorCode.NotInitialized && Environment.TickCount64 < deadline)
            {
                await Task.Delay(5);
            }
        }

        Assert.That(refused, Is.GreaterThan(0));
    }

    // Goal: a process that died after some checkpoints goes on from the newest one, with everything that was
    // acknowledged. Method: a copy of the directory of a running store is opened.
    [Test]
    [Category(Tier.Slow)]
    public async Task A_store_that_died_goes_on_from_its_newest_checkpoint()
    {
        LoomOptions options = new() { DataDirectory = Path.Combine(root, "live"), SnapshotCount = 400 };
        await using LoomStore live = await LoomStore.OpenAsync(options);
        long fourRounds = 0;
        for (int round = 0; round < 5; round++)
        {
            fourRounds = live.Status.Raft.AppliedIndex;
            await Task.WhenAll(Enumerable.Range(0, Keys / 3).Select(i => live.PutAsync(Key(i), Key(i + round))));
        }

        long deadline = Environment.TickCount64 + 60_000;
        while (live.Status.Raft.CheckpointIndex < fourRounds && Environment.TickCount64 < deadline)
        {
            await Task.Delay(20);
        }

        long before = live.Status.Raft.CheckpointIndex;
        Assert.That(before, Is.GreaterThanOrEqualTo(fourRounds));
        Storage.CheckpointDirectory.CopyAtRest(options.DataDirectory, Path.Combine(root, "copy"));
        await using LoomStore again = await LoomStore.OpenAsync(
            new LoomOptions { DataDirectory = Path.Combine(root, "copy") }
        );
        Assert.That(
            Enumerable
                .Range(0, Keys / 3)
                .Count(i =>
                    again.Get(Key(i)) is { } pair && pair.Value.Span.SequenceEqual(Key(i + 4)) && pair.Version == 5
                ),
            Is.EqualTo(Keys / 3)
        );

        // One more checkpoint may have been on its way while the directory was copied.
        Assert.That(again.Status.Raft.CheckpointIndex, Is.InRange(before, live.Status.Raft.AppliedIndex));
        Assert.That(again.Status.Raft.AppliedIndex, Is.GreaterThanOrEqualTo(again.Status.Raft.CheckpointIndex));
    }

    // Goal: a store whose process died opens on a disk that has no room for all of its log, with what fits, says so,
    // and goes on when there is room (S6). Method: the directory of a running store, opened where the records get one
    // page.
    [Test]
    [Category(Tier.Slow)]
    public async Task A_store_opens_on_a_full_disk_with_what_goes_in()
    {
        const int Large = 60;
        LoomOptions options = new() { DataDirectory = Path.Combine(root, "live") };
        await using LoomStore live = await LoomStore.OpenAsync(options);
        for (int i = 0; i < Large; i++)
        {
            await live.PutAsync(Key(i), new byte[100_000]);
        }

        Storage.CheckpointDirectory.CopyAtRest(options.DataDirectory, Path.Combine(root, "copy"));

        // The live store may have taken a checkpoint by now. Without it the whole log is replayed.
        Directory.Delete(Path.Combine(root, "copy", "records"), recursive: true);
        bool full = true;
        await using LoomStore again = await LoomStore.OpenAsync(
            new LoomOptions
            {
                DataDirectory = Path.Combine(root, "copy"),
                BeforeAllocateRecords = end =>
                    _ =
                        Volatile.Read(ref full) && end > 4 << 20
                            ? throw new Raft.Platform.NoSpaceException("No space left on device")
                            : end,
            }
        );
        int found = Enumerable.Range(0, Large).Count(i => again.Get(Key(i)) is not null);
        Assert.That(
            (found, again.Status.Raft.ApplyPause),
            Is.EqualTo((again.Status.Revision.Number - 1, "No space left on device"))
        );
        Assert.That(found, Is.InRange(Large / 4, Large - 1));
        Volatile.Write(ref full, false);
        await again.ReadBarrierAsync();
        Assert.That(Enumerable.Range(0, Large).Count(i => again.Get(Key(i)) is not null), Is.EqualTo(Large));
    }

    // Goal: a file operation that fails during an open is CannotOpen, whichever thread meets it. Method: a directory
    // stands where the log wants a file; then the disk of the records fails while the log is replayed.
    [Test]
    [Category(Tier.Slow)]
    public async Task A_file_operation_that_fails_during_an_open_says_what_to_do([Values] bool inTheLog)
    {
        LoomOptions options = new() { DataDirectory = Path.Combine(root, "live") };
        await using (LoomStore live = await LoomStore.OpenAsync(options))
        {
            await live.PutAsync(Key(0), Key(0));
            Storage.CheckpointDirectory.CopyAtRest(options.DataDirectory, Path.Combine(root, "copy"));
        }

        options = new() { DataDirectory = Path.Combine(root, "copy") };
        if (inTheLog)
        {
            Directory.CreateDirectory(Path.Combine(options.DataDirectory, "raft", "0000000000000003.log"));
        }
        else
        {
            options.BeforeAllocateRecords = _ => throw new IOException("Input/output error", 5);
        }

        LoomException refused = (
            await Assert.ThrowsAsync<LoomException>(async () => await LoomStore.OpenAsync(options))
        )!;
        Assert.That(refused.Code, Is.EqualTo(LoomErrorCode.CannotOpen), refused.ToString());
        Assert.That(refused.Message, Does.Contain(options.DataDirectory).And.Contain("start the member again"));
    }

    // .NET lists files under the normalized path, which is shorter than the one that was given.
    [Test]
    [Category(Tier.Slow)]
    public async Task A_store_opens_again_in_a_directory_whose_path_has_doubled_separators()
    {
        LoomOptions options = new() { DataDirectory = root + "///live" };
        await using (LoomStore first = await LoomStore.OpenAsync(options))
        {
            await first.PutAsync(Key(0), Key(1));
            Storage.CheckpointDirectory.CopyAtRest(Path.Combine(root, "live"), Path.Combine(root, "copy"));
        }

        await using LoomStore again = await LoomStore.OpenAsync(new LoomOptions { DataDirectory = root + "///copy" });
        Assert.That(again.Get(Key(0))?.Value.ToArray(), Is.EqualTo(Key(1)));
    }

    // What the caller of a failed member is told: repair the cause, and start it again. Method: the disk of the records
    // fails under large values, and works again.
    [Test]
    [Category(Tier.Slow)]
    public async Task A_member_whose_disk_failed_goes_on_after_a_restart()
    {
        bool broken = false;
        LoomOptions options = new()
        {
            DataDirectory = Path.Combine(root, "live"),
            BeforeAllocateRecords = end =>
                _ = Volatile.Read(ref broken) ? throw new IOException("Input/output error", 5) : end,
        };
        LoomStore store = await LoomStore.OpenAsync(options);
        await store.PutAsync(Key(0), Key(0));
        Volatile.Write(ref broken, true);
        LoomException? failure = null;
        for (int i = 1; i < 60 && failure is null; i++)
        {
            try
            {
                await store.PutAsync(Key(i), new byte[1_000_000]);
            }
            catch (LoomException exception)
            {
                failure = exception;
            }
        }

        Assert.That(
            failure,
            Has.Property("Code")
                .EqualTo(LoomErrorCode.MemberFailed)
                .And.Message.Contains("Read its log")
                .And.Message.Contains("start it again")
        );
        Assert.That(() => store.Status.Raft.Failure, Does.Contain("Input/output error").After(60_000, 10));
        await store.DisposeAsync();
        Volatile.Write(ref broken, false);
        await using LoomStore again = await LoomStore.OpenAsync(options);
        Assert.That(again.Get(Key(0)), Is.Not.Null);
        await again.PutAsync(Key(1), Key(1));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_store_that_was_closed_has_nothing_to_replay()
    {
        LoomOptions options = new() { DataDirectory = Path.Combine(root, "live") };
        long last;
        await using (LoomStore first = await LoomStore.OpenAsync(options))
        {
            await Task.WhenAll(Enumerable.Range(0, Keys).Select(i => first.PutAsync(Key(i), Key(i))));

            // The member may write an entry of its own, which must not come after the last one.
            await Wait.UntilAsync(() => first.Status.Raft.AppliedIndex == first.Status.Raft.LastIndex);
            last = first.Status.Raft.AppliedIndex;
        }

        await using LoomStore again = await LoomStore.OpenAsync(options);
        Assert.That(again.Status.Raft.CheckpointIndex, Is.EqualTo(last));
        Assert.That(Enumerable.Range(0, Keys).Count(i => again.Get(Key(i)) is not null), Is.EqualTo(Keys));
    }

    private static InProcessCluster<LoomStore> NewCluster(int voters)
    {
        ClusterLayout layout = ClusterLayout.OfVoters(voters);
        return new(layout, new StoreKind(options => options.ListenPeerUrls = layout[options.Name].PeerUrls));
    }

    private static byte[] Key(int number) =>
        Encoding.ASCII.GetBytes(number.ToString("d6", CultureInfo.InvariantCulture));
}
