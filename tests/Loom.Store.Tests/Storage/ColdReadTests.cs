using Loom.Store.Storage;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Storage;

/// <summary>N3: an asynchronous read of a record on the disk blocks no thread of its caller. The test holds the disk.</summary>
[Category(Tier.Slow)]
internal sealed class ColdReadTests
{
    private static readonly byte[] Key = "cold"u8.ToArray();

    private static readonly Dictionary<string, Func<LoomStore, Task<int>>> Reads = new()
    {
        ["get"] = async store => await store.GetAsync<int>("cold", ReadConsistency.Local),
        ["range"] = async store => NumberOf(await store.RangeAsync(KeyRange.Single(Key), ReadConsistency.Local)),
        ["transaction"] = async store =>
        {
            Transaction read = new([], [new RangeOperation(KeyRange.Single(Key))], []);
            return NumberOf((RangeResult)(await store.TransactAsync(read, ReadConsistency.Local)).Results[0]);
        },
        ["commit"] = async store =>
        {
            int read = 0;
            await store.CommitAsync(async _ => read = await store.GetAsync<int>("cold"));
            return read;
        },
        ["update"] = async store => await store.UpdateAsync<int>("cold", old => old + 1) - 1,
    };

    private readonly ManualResetEventSlim disk = new();
    private string directory = "";
    private LoomStore store = null!;

    [SetUp]
    public async Task OpenAsync()
    {
        directory = Directory.CreateTempSubdirectory("loom-cold-").FullName;
        store = await LoomStore.OpenAsync(new LoomOptions { DataDirectory = directory, RecordMemoryBytes = 16 << 20 });
        await store.PutAsync("cold", 7);
        for (int i = 0; i < 24; i++)
        {
            await store.PutAsync($"fill/{i}", new byte[1_000_000]);
        }

        disk.Reset();
        ((FasterRecordStore)store.Replica.Machine.Records).Disk.BeforeRead = () => disk.Wait(Wait.Timeout);
    }

    [TearDown]
    public async Task CloseAsync()
    {
        disk.Set();
        await store.DisposeAsync();
        Directory.Delete(directory, recursive: true);
    }

    [OneTimeTearDown]
    public void DisposeOfDisk() => disk.Dispose();

    [Test]
    public async Task The_call_returns_while_the_disk_has_not_responded(
        [Values("get", "range", "transaction", "commit", "update")] string call
    )
    {
        Task<int> read = Reads[call](store);

        Assert.That(read.IsCompleted, Is.False);
        disk.Set();
        Assert.That(await read, Is.EqualTo(7));
    }

    [Test]
    public async Task Readers_that_wait_can_be_cancelled_and_hold_up_no_hot_read()
    {
        using CancellationTokenSource cancel = new();
        Task[] cold =
        [
            .. Enumerable.Range(0, 200).Select(_ => store.GetAsync(Key, ReadConsistency.Local, cancel.Token).AsTask()),
        ];

        Assert.That(await store.GetAsync("fill/23"), Is.Not.Null);
        await cancel.CancelAsync();
        await Task.WhenAll(cold).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Assert.That(cold.Select(read => read.Status), Is.All.EqualTo(TaskStatus.Canceled));
    }

    [Test]
    public async Task Readers_that_wait_end_when_the_store_closes()
    {
        Task[] cold = [.. Enumerable.Range(0, 200).Select(_ => store.GetAsync(Key, ReadConsistency.Local).AsTask())];

        Task closing = store.DisposeAsync().AsTask();
        disk.Set();
        await closing;

        Task all = Task.WhenAll(cold);
        await all.WaitAsync(Wait.Timeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Assert.That(all.IsCompleted);
        Assert.That(
            all.Exception?.InnerExceptions ?? [],
            Is.All.InstanceOf<LoomException>().Or.InstanceOf<ObjectDisposedException>()
        );
    }

    [Test]
    public async Task A_synchronous_read_in_the_function_of_an_update_waits_for_the_disk()
    {
        disk.Set();

        Assert.That(await store.UpdateAsync<int>("cold", old => old + store.Get<int>("cold")), Is.EqualTo(14));
    }

    private static int NumberOf(RangeResult read) => read.KeyValues[0].Value.Span[0] - '0';
}
