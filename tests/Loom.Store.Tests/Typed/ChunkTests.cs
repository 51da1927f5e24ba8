using Loom.Raft;
using Loom.Store.Typed;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.Store.Tests.Typed.Shop;

namespace Loom.Store.Tests.Typed;

/// <summary>Values above the limit of a request: whole for readers, and nothing is left behind.</summary>
internal sealed class ChunkTests
{
    private static readonly byte[] Old = Bytes(1, 600);
    private static readonly byte[] New = Bytes(2, 700);

    [Test]
    [Category(Tier.Slow)]
    public async Task The_largest_value_goes_to_a_real_disk_and_survives_a_restart()
    {
        LoomOptions options = new()
        {
            DataDirectory = Directory.CreateTempSubdirectory("loom-chunks-").FullName,
            RequestTimeout = TimeSpan.FromMinutes(1),
        };
        byte[] value = Bytes(1, Chunks.MaxValueBytes);
        try
        {
            await using (LoomStore store = await LoomStore.OpenAsync(options))
            {
                await new LoomMap<int, byte[]>(store, "m").PutAsync(1, value);
            }

            await using LoomStore again = await LoomStore.OpenAsync(options);
            byte[]? read = await new LoomMap<int, byte[]>(again, "m").GetAsync(1, ReadConsistency.Linearizable);
            Assert.That(read.AsSpan().SequenceEqual(value));
        }
        finally
        {
            Directory.Delete(options.DataDirectory, recursive: true);
        }
    }

    [Test]
    public async Task A_value_above_the_default_limit_leaves_no_lease_and_goes_with_its_replacement()
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        LoomMap<int, byte[]> map = new(store, "m");
        byte[] value = Bytes(1, 3 << 20);
        await map.PutAsync(1, value);

        Assert.That(map.Get(1).AsSpan().SequenceEqual(value));
        Assert.That((await store.Leases.ListAsync()).Ids, Is.Empty);
        Assert.That(
            async () => await map.PutAsync(1, new byte[Chunks.MaxValueBytes + 1]),
            Refused(LoomErrorCode.RequestTooLarge)
        );
        await map.PutAsync(1, [1]);
        Assert.That(store.RawKeys(), Has.Length.EqualTo(1));
    }

    [Test]
    public async Task The_most_chunks_and_indexes_fit_into_a_fenced_transaction()
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        FencedStore fence = new(store, new FencingToken(0, await store.PutAsync("lock", 1), "lock"u8.ToArray()));
        LoomMap<int, byte[]> map = new(store, "m", SmallChunks);
        for (int i = 0; i < 16; i++)
        {
            map.AddIndex($"{i}", bytes => bytes.Length, unique: true);
        }

        await map.PutAsync(1, Old);
        await map.Under(fence).PutAsync(1, Bytes(3, 64 * 256));
        Assert.That(map.Get(1), Is.EqualTo(Bytes(3, 64 * 256)));
        Assert.That(
            async () => await map.PutAsync(1, new byte[(64 * 256) + 1]),
            Refused(LoomErrorCode.RequestTooLarge)
        );
        Assert.That(
            async () => await store.CommitAsync(t => t.Put(map, 2, Old)),
            Refused(LoomErrorCode.RequestTooLarge)
        );
    }

    /// <summary>The steps are the lease, three chunks, the head, and the end of the lease.</summary>
    [Test]
    public async Task A_writer_that_dies_at_any_step_leaves_one_whole_value_and_no_orphan([Range(1, 6)] int steps)
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        LoomMap<int, byte[]> map = new(store, "m", SmallChunks);
        await map.PutAsync(1, Old);

        // Only the steps of this test count: the store's own tasks propose, too.
        AsyncLocal<bool> isWriter = new() { Value = true };
        int done = 0;
        node.LostResponse = () => isWriter.Value && ++done == steps ? Unknown : null;
        node.Fault = _ => done >= steps ? new RaftException(RaftErrorCode.Stopped, "dead") : null;
        WriteOutcome? outcome = null;
        try
        {
            await map.PutAsync(1, New);
        }
        catch (LoomException exception)
        {
            outcome = exception.Outcome;
        }

        (node.Fault, node.LostResponse) = (null, null);
        Assert.That(
            outcome,
            Is.EqualTo(
                steps switch
                {
                    < 5 => WriteOutcome.NotApplied,
                    5 => WriteOutcome.Unknown,
                    _ => (WriteOutcome?)null,
                }
            )
        );
        Assert.That(map.Get(1), Is.EqualTo(steps < 5 ? Old : New));
        Assert.That(store.RawKeys("m/c/"), Has.Length.EqualTo(steps < 5 ? 3 + steps - 1 : 3));

        await store.PassAsync(node, TimeSpan.FromSeconds(61));
        Assert.That(map.Get(1), Is.EqualTo(steps < 5 ? Old : New));
        Assert.That(store.RawKeys("m/c/"), Has.Length.EqualTo(3));
    }

    [Test]
    public async Task A_writer_whose_chunks_are_deleted_before_its_head_writes_them_again()
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        ILoomReplica paused = BeforeFirstTransaction(store, () => store.PassAsync(node, TimeSpan.FromSeconds(61)));
        LoomMap<int, byte[]> map = new(paused, "m", SmallChunks);
        await map.PutAsync(1, New);
        Assert.That(map.Get(1), Is.EqualTo(New));
    }

    [Test]
    public async Task A_reader_whose_value_is_replaced_between_head_and_chunks_gets_the_new_one()
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        LoomMap<int, byte[]> map = new(store, "m", SmallChunks);
        await map.PutAsync(1, Old);
        Revision? replaced = null;
        ILoomReplica reader = OtherProcess.Of(store, call =>
        {
            if (call == nameof(ILoomReplica.Range))
            {
                replaced ??= map.PutAsync(1, New).AsTask().GetAwaiter().GetResult();
            }
        });

        LoomRecord<int, byte[]> record = new LoomMap<int, byte[]>(reader, "m").GetRecord(1)!;
        Assert.That(record.Value, Is.EqualTo(New));
        Assert.That(record.Revision, Is.EqualTo(replaced));
    }

    [Test]
    public async Task Records_keep_their_chunks_apart_and_a_lost_chunk_is_an_error()
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        LoomMap<string, byte[]> map = new(store, "m", SmallChunks);
        await map.PutAsync("a", Old);
        await map.PutAsync("ab", New);
        byte[] head = store.Get<byte[]>("m/r/ab")!;
        await map.PutAsync("looks like a head", head);
        await map.DeleteAsync("a");
        Assert.That(map.Get("ab"), Is.EqualTo(New));
        Assert.That(map.Get("looks like a head"), Is.EqualTo(head));
        Assert.That(store.RawKeys("m/c/"), Has.Length.EqualTo(4));

        await store.DeleteAsync(store.RawKeys("m/c/ab")[1]);
        Assert.That(() => map.Get("ab"), Refused(LoomErrorCode.UnreadableRecord));
    }

    [Test]
    public async Task A_query_reads_more_bytes_than_one_step_may_hold()
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        LoomMap<int, byte[]> map = new(store, "m");
        for (int i = 0; i < 10; i++)
        {
            await map.PutAsync(i, new byte[1 << 20]);
        }

        Assert.That(await map.All().SumAsync(bytes => bytes.Length), Is.EqualTo(10 << 20));
    }

    private static byte[] Bytes(int seed, int length)
    {
        byte[] bytes = new byte[length];
        new Random(seed).NextBytes(bytes);
        return bytes;
    }
}
