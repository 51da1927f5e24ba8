using System.Diagnostics;
using Loom.Raft.Snapshots;
using Loom.Raft.Transport;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Raft.Tests.Snapshots;

/// <summary>Whole transfers over real sockets and threads (S4), of a state of bytes.</summary>
public sealed class TransferTests
{
    private const int Megabyte = 1024 * 1024;

    [Test]
    [Category(Tier.Slow)]
    public async Task A_state_arrives_as_it_was_captured()
    {
        await using InProcessCluster<TransferMember> cluster = await TransferKind.StartInAsync(["a", "b"]);
        byte[] state = cluster["m2"].State = RandomBytes(20 * Megabyte);
        cluster["m1"].Fetcher.Want(900);
        (SnapshotManifest manifest, ByteInstallation got) = cluster["m1"].Take();
        Assert.That(got.Bytes.AsSpan().SequenceEqual(state));
        Assert.That(
            (manifest.At.Index, manifest.At.Term, manifest.Source),
            Is.EqualTo((TransferMember.Index, 3L, TransferKind.IdOf(2)))
        );
        Assert.That(manifest.At.Section.ToArray(), Is.EqualTo(new byte[] { 9 }));
        Assert.That(() => cluster["m2"].Source.Held, Is.Zero.After(60_000, 5), "the capture is given back at once");
    }

    [Test]
    public async Task An_empty_state_arrives_too()
    {
        await using InProcessCluster<TransferMember> cluster = await TransferKind.StartInAsync(["a", "b"]);
        cluster["m2"].State = [];
        cluster["m1"].Fetcher.Want(1);
        Assert.That(cluster["m1"].Take().Installation.Length, Is.Zero);
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_manifest_that_cannot_be_made_ends_the_transfer_and_not_its_source([Values] bool isTooLarge)
    {
        await using InProcessCluster<TransferMember> cluster = await TransferKind.StartInAsync(["a", "b"]);
        TransferMember source = cluster["m2"];
        source.State = [7];
        source.OnCaptured = state =>
            state.EncodeHeader = () =>
                isTooLarge ? new byte[SnapshotManifestCodec.MaxBytes] : throw new InsufficientMemoryException();

        cluster["m1"].Fetcher.Want(1);

        // The receiver is told, so it does not make this source capture its state again and again.
        await Wait.UntilAsync(() => cluster["m1"].Fetcher.LacksSource);
        await Wait.UntilAsync(() => source.Source.Held == 0);
        Assert.That(source.Captured.Single().Disposed, Is.True);
        Assert.That(source.Events.Failure, Is.Null);
    }

    [Test]
    public async Task A_member_says_once_that_the_state_does_not_fit_and_asks_until_it_does()
    {
        await using InProcessCluster<TransferMember> cluster = await TransferKind.StartInAsync(["a", "b"]);
        TransferMember small = cluster["m1"];
        cluster["m2"].State = [7];
        List<string?> shown = [];
        small.OnBegun = _ =>
        {
            shown.Add(small.Fetcher.TooLarge);
            if (shown.Count < 3)
            {
                throw new StateTooLargeException($"It needs {shown.Count} GiB.");
            }
        };

        small.Fetcher.Want(1);

        Assert.That(small.Take().Installation.Length, Is.EqualTo(1));
        Assert.That(shown, Is.EqualTo(new[] { null, "It needs 1 GiB.", "It needs 2 GiB." }));
        Assert.That(small.FetchLog.Lines, Has.Exactly(1).Contains("It needs"));
        Assert.That(small.Fetcher.TooLarge, Is.Null);
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task Any_failure_in_serving_a_peer_ends_only_that_connection()
    {
        await using InProcessCluster<TransferMember> cluster = await TransferKind.StartInAsync(["a", "b"]);
        TransferMember source = cluster["m2"];
        source.State = [7];
        source.Events.OnServe = _ =>
        {
            source.Events.OnServe = source.Source.Serve;
            throw new InvalidOperationException("a bug");
        };

        cluster["m1"].Fetcher.Want(1);

        Assert.That(cluster["m1"].Take().Installation.Length, Is.EqualTo(1));
        Assert.That(source.Events.Failure, Is.Null);
    }

    /// <summary>
    /// The connection breaks at random places, on either side, in the middle of whatever travels: what has arrived is
    /// never sent again, and the whole is equal.
    /// </summary>
    [Test]
    [Category(Tier.Slow)]
    public async Task A_broken_transfer_goes_on_where_it_stood([Values(1, 2, 3)] int seed)
    {
        Random random = new(seed);
        await using InProcessCluster<TransferMember> cluster = await TransferKind.StartInAsync(
            ["a", "b"],
            bytesPerSecond: 100 * Megabyte
        );
        byte[] state = cluster["m2"].State = RandomBytes(16 * Megabyte);
        Queue<long> breaks = new(Enumerable.Range(0, 6).Select(_ => random.NextInt64(1, state.Length)).Order());
        bool here = false;
        cluster["m1"].OnBegun = begun =>
            begun.OnWrite = at =>
            {
                if (breaks.TryPeek(out long next) && at >= next && (here = !here))
                {
                    HangUp();
                }
            };
        BulkConnection? served = null;
        cluster["m2"].Events.OnServe = connection => cluster["m2"].Source.Serve(served = connection);
        cluster["m2"].OnCaptured = captured =>
            captured.OnRead = at =>
            {
                if (breaks.TryPeek(out long next) && at >= next && !here)
                {
                    _ = breaks.TryDequeue(out _);
                    served!.Dispose();
                }
            };
        cluster["m1"].Fetcher.Want(900);
        Assert.That(cluster["m1"].Take().Installation.Bytes.AsSpan().SequenceEqual(state));
        Assert.That(breaks, Is.Empty);
        Assert.That(cluster["m1"].Begun, Has.Count.EqualTo(1), "one installation all the time");
        ByteState sent = cluster["m2"].Captured.Single();
        Assert.That(sent.FirstReads, Is.EqualTo(1), "the first chunk is sent once");
        Assert.That(sent.BytesRead, Is.LessThan(state.Length * 3L / 2), "only what was under way is sent again");

        void HangUp()
        {
            _ = breaks.TryDequeue(out _);
            cluster["m1"].HangUp();
        }
    }

    [Test]
    public async Task When_the_source_dies_the_next_one_is_asked()
    {
        await using InProcessCluster<TransferMember> cluster = await TransferKind.StartInAsync(
            ["a", "a", "b"],
            bytesPerSecond: 100 * Megabyte
        );
        byte[] state = cluster["m2"].State = cluster["m3"].State = RandomBytes(8 * Megabyte);
        cluster["m2"].OnCaptured = captured =>
            captured.OnRead = at =>
            {
                if (at > 4 * Megabyte)
                {
                    new Thread(cluster["m2"].Die).Start();
                }
            };
        cluster["m1"].Fetcher.Want(900);
        (SnapshotManifest manifest, ByteInstallation got) = cluster["m1"].Take();
        Assert.That(cluster["m2"].Captured, Has.Count.EqualTo(1), "the one in the same datacenter was asked first");
        Assert.That(manifest.Source, Is.EqualTo(TransferKind.IdOf(3)));
        Assert.That(got.Bytes.AsSpan().SequenceEqual(state));
        Assert.That(cluster["m1"].Begun[0].Disposed, "what the dead one had sent is deleted");
    }

    /// <summary>
    /// A damaged record at the source passes the frames' checksums; the installation finds it, and another member's
    /// copy is taken.
    /// </summary>
    [Test]
    [Category(Tier.Slow)]
    public async Task Damage_at_the_source_is_refused_and_another_is_asked()
    {
        await using InProcessCluster<TransferMember> cluster = await TransferKind.StartInAsync(["a", "a", "b"]);
        byte[] state = cluster["m2"].State = cluster["m3"].State = RandomBytes(4 * Megabyte);
        cluster["m2"].OnCaptured = static captured => captured.DamagedAt = 3 * Megabyte;
        cluster["m1"].Fetcher.Want(900);
        (SnapshotManifest manifest, ByteInstallation got) = cluster["m1"].Take();
        Assert.That(manifest.Source, Is.EqualTo(TransferKind.IdOf(3)));
        Assert.That(got.Bytes.AsSpan().SequenceEqual(state));
        Assert.That(cluster["m2"].Captured, Has.Count.EqualTo(1));
    }

    [Test]
    public async Task A_source_that_cannot_read_its_state_says_so_and_another_is_asked()
    {
        await using InProcessCluster<TransferMember> cluster = await TransferKind.StartInAsync(["a", "a", "b"]);
        byte[] state = cluster["m2"].State = cluster["m3"].State = RandomBytes(4 * Megabyte);
        cluster["m2"].OnCaptured = static captured =>
            captured.OnRead = static at =>
            {
                if (at > Megabyte)
                {
                    throw new RaftException(RaftErrorCode.Corruption, "a record is damaged");
                }
            };
        cluster["m1"].Fetcher.Want(900);
        (SnapshotManifest manifest, ByteInstallation got) = cluster["m1"].Take();
        Assert.That(manifest.Source, Is.EqualTo(TransferKind.IdOf(3)));
        Assert.That(got.Bytes.AsSpan().SequenceEqual(state));
    }

    /// <summary>
    /// A bit flipped on the way is found by its frame's checksum; the rest comes on a new connection, without beginning
    /// anew.
    /// </summary>
    [Test]
    [Category(Tier.Slow)]
    public async Task Damage_on_the_way_breaks_the_connection_and_no_more()
    {
        FlippingProxy? proxy = null;
        await using InProcessCluster<TransferMember> cluster = await TransferKind.StartInAsync(
            ["a", "b"],
            dialled: port => (proxy = new FlippingProxy(port, 3 * Megabyte)).Port
        );
        byte[] state = cluster["m2"].State = RandomBytes(8 * Megabyte);
        cluster["m1"].Fetcher.Want(900);
        Assert.That(cluster["m1"].Take().Installation.Bytes.AsSpan().SequenceEqual(state));
        Assert.That(proxy!.Flips, Is.EqualTo(1));
        Assert.That(cluster["m1"].Begun, Has.Count.EqualTo(1));
        Assert.That(cluster["m2"].Captured.Single().FirstReads, Is.EqualTo(1));
        proxy.Dispose();
    }

    /// <summary>
    /// A receiver slower than its source: the source waits, and what lies between them is what sockets hold.
    /// </summary>
    [Test]
    [Category(Tier.Slow)]
    public async Task A_slow_receiver_makes_the_source_wait()
    {
        await using InProcessCluster<TransferMember> cluster = await TransferKind.StartInAsync(["a", "b"]);
        cluster["m2"].State = RandomBytes(48 * Megabyte);
        long lead = 0;
        cluster["m1"].OnBegun = begun =>
            begun.OnWrite = at =>
            {
                lead = Math.Max(lead, cluster["m2"].Captured[0].BytesRead - at);
                Thread.Sleep(1);
            };
        cluster["m1"].Fetcher.Want(900);
        _ = cluster["m1"].Take();
        Assert.That(lead, Is.LessThan(24 * Megabyte));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task The_rate_limit_holds()
    {
        await using InProcessCluster<TransferMember> cluster = await TransferKind.StartInAsync(
            ["a", "b"],
            bytesPerSecond: 16 * Megabyte
        );
        cluster["m2"].State = RandomBytes(16 * Megabyte);
        long start = Stopwatch.GetTimestamp();
        cluster["m1"].Fetcher.Want(900);
        _ = cluster["m1"].Take();
        double seconds = Stopwatch.GetElapsedTime(start).TotalSeconds;
        Assert.That(seconds, Is.GreaterThan(0.9));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_third_receiver_is_refused_until_there_is_a_place()
    {
        await using InProcessCluster<TransferMember> cluster = await TransferKind.StartInAsync(
            ["a", "b", "c", "d"],
            bytesPerSecond: 16 * Megabyte
        );
        byte[] state = cluster["m4"].State = RandomBytes(4 * Megabyte);
        int most = 0;
        cluster["m4"].OnCaptured = captured =>
            captured.OnRead = _ =>
            {
                // The first receiver must not be done before the second one has come.
                SpinWait.SpinUntil(() => cluster["m4"].Captured.Count > 1, 60_000);
                most = Math.Max(most, cluster["m4"].Source.Held);
            };
        for (int i = 1; i <= 3; i++)
        {
            cluster[$"m{i}"].Fetcher.Want(900);
        }
        for (int i = 1; i <= 3; i++)
        {
            Assert.That(cluster[$"m{i}"].Take().Installation.Bytes.AsSpan().SequenceEqual(state), $"member {i}");
        }
        Assert.That(most, Is.EqualTo(2));
    }

    /// <summary>
    /// Two members of a datacenter need the state: one fetches it from afar, the other copies it locally (S4).
    /// </summary>
    [Test]
    [Category(Tier.Slow)]
    public async Task One_transfer_enters_a_datacenter()
    {
        await using InProcessCluster<TransferMember> cluster = await TransferKind.StartInAsync(
            ["a", "a", "b"],
            bytesPerSecond: 16 * Megabyte
        );
        byte[] state = cluster["m3"].State = RandomBytes(8 * Megabyte);
        cluster["m1"].SaysFetching = cluster["m2"].SaysFetching = true;
        cluster["m1"].Fetcher.Want(900);
        cluster["m2"].Fetcher.Want(900);
        (SnapshotManifest manifest, ByteInstallation first) = cluster["m1"].Take();
        Assert.That(manifest.Source, Is.EqualTo(TransferKind.IdOf(3)));
        cluster["m1"].SaysFetching = false;
        cluster["m1"].State = first.Bytes;
        (manifest, ByteInstallation second) = cluster["m2"].Take();
        Assert.That(manifest.Source, Is.EqualTo(TransferKind.IdOf(1)), "the neighbour's");
        Assert.That(second.Bytes.AsSpan().SequenceEqual(state));
        Assert.That(cluster["m3"].Captured, Has.Count.EqualTo(1));
    }

    [Test]
    public async Task The_leader_is_asked_when_no_other_can()
    {
        await using InProcessCluster<TransferMember> cluster = await TransferKind.StartInAsync(["a", "b", "c"]);
        cluster["m1"].Leader = TransferKind.IdOf(2);
        cluster["m2"].State = RandomBytes(Megabyte);
        cluster["m1"].Fetcher.Want(900);
        (SnapshotManifest manifest, ByteInstallation first) = cluster["m1"].Take();
        Assert.That(manifest.Source, Is.EqualTo(TransferKind.IdOf(2)));
        cluster["m3"].State = RandomBytes(Megabyte);
        cluster["m1"].Fetcher.Settled(first);
        Assert.That(cluster["m1"].Take().Manifest.Source, Is.EqualTo(TransferKind.IdOf(3)), "and not when another can");
        Assert.That(first.Disposed, "what the replica is done with is disposed of");
    }

    [Test]
    public async Task When_the_need_ends_nothing_is_handed_over_and_all_is_given_back()
    {
        await using InProcessCluster<TransferMember> cluster = await TransferKind.StartInAsync(
            ["a", "b"],
            new SourceLimits { IdleTime = 100_000_000 },
            bytesPerSecond: 16 * Megabyte
        );
        cluster["m2"].State = RandomBytes(16 * Megabyte);
        cluster["m1"].OnBegun = begun =>
            begun.OnWrite = at =>
            {
                if (at > 2 * Megabyte)
                {
                    cluster["m1"].Fetcher.Want(null);
                }
            };
        cluster["m1"].Fetcher.Want(900);
        Assert.That(
            () => cluster["m2"].Captured.Count == 1 && cluster["m2"].Source.Held == 0,
            Is.True.After(60_000, 5)
        );
        Assert.That(cluster["m1"].Done, Is.Empty);
    }

    /// <summary>
    /// The capture outlives its connection only for a while; a receiver that comes later begins anew.
    /// </summary>
    [Test]
    [Category(Tier.Slow)]
    public async Task A_capture_that_nobody_comes_back_for_is_given_up()
    {
        await using InProcessCluster<TransferMember> cluster = await TransferKind.StartInAsync(
            ["a", "b"],
            new SourceLimits { IdleTime = 50_000_000 },
            bytesPerSecond: 32 * Megabyte
        );
        byte[] state = cluster["m2"].State = RandomBytes(8 * Megabyte);
        bool broken = false;
        cluster["m1"].OnBegun = begun =>
            begun.OnWrite = at =>
            {
                if (at < 2 * Megabyte || broken)
                {
                    return;
                }
                broken = true;
                cluster["m1"].HangUp();
                SpinWait.SpinUntil(() => cluster["m2"].Captured[0].Disposed, 60_000);
            };
        cluster["m1"].Fetcher.Want(900);
        Assert.That(cluster["m1"].Take().Installation.Bytes.AsSpan().SequenceEqual(state));
        Assert.That(cluster["m2"].Captured, Has.Count.EqualTo(2));
        Assert.That(cluster["m1"].Begun.Select(b => b.Disposed), Is.EqualTo(new[] { true, false }));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_capture_is_held_no_longer_than_it_may_be()
    {
        await using InProcessCluster<TransferMember> cluster = await TransferKind.StartInAsync(
            ["a", "b", "c"],
            new SourceLimits { Age = 200_000_000 },
            bytesPerSecond: 16 * Megabyte
        );
        cluster["m2"].State = RandomBytes(16 * Megabyte);
        cluster["m1"].Fetcher.Want(900);
        Assert.That(
            () => cluster["m2"].Captured.Count,
            Is.GreaterThan(1).After(60_000, 5),
            "asked again for a new one"
        );
        Assert.That(cluster["m2"].Captured[0].Disposed);
        byte[] small = cluster["m2"].State = RandomBytes(Megabyte);
        Assert.That(
            cluster["m1"].Take().Installation.Bytes.AsSpan().SequenceEqual(small),
            "what fits into the time arrives"
        );
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task Closing_in_the_middle_waits_for_nobody()
    {
        InProcessCluster<TransferMember> cluster = await TransferKind.StartInAsync(
            ["a", "b"],
            bytesPerSecond: 16 * Megabyte
        );
        cluster["m2"].State = RandomBytes(64 * Megabyte);
        cluster["m1"].Fetcher.Want(900);
        Assert.That(() => cluster["m1"].Fetcher.Progress?.ReceivedBytes, Is.GreaterThan(Megabyte).After(60_000, 5));
        Assert.That(cluster["m1"].Fetcher.Progress!.SourceId, Is.EqualTo(TransferKind.IdOf(2)));
        TransferMember receiver = cluster["m1"];
        await Task.Run(async () => await cluster.DisposeAsync()).WaitAsync(Wait.Timeout);
        Assert.That(receiver.Begun.Single().Disposed);
    }

    private static byte[] RandomBytes(int count)
    {
        byte[] bytes = new byte[count];
        new Random(count).NextBytes(bytes);
        return bytes;
    }
}
