using Loom.Raft;
using Loom.Store.Apply;
using Loom.Store.Mvcc;
using Loom.Store.Replica;
using Loom.Testing.Storage;
using Loom.TestSupport;
using Microsoft.Extensions.Logging;
using NUnit.Framework;

namespace Loom.Store.Tests;

/// <summary>
/// Goal: closing frees nothing that is in use, and nothing that fails on the way keeps the node open.
/// </summary>
internal sealed class ClosingTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    [Test]
    [Category(Tier.Slow)]
    public async Task The_records_stay_when_the_applier_does_not_end()
    {
        string directory = Directory.CreateTempSubdirectory("loom-closing-").FullName;
        using TrickRecords records = new() { Blocks = true };
        LoomStateMachine machine = new(new KeyIndex(), records);
        RaftNode node = await RaftNode.OpenAsync(
            new RaftNodeOptions { Name = "solo", DataDirectory = directory },
            machine
        );
        LoomStore store = new(new StoreReplica(node, machine, new LoomOptions()));
        Task<Revision> put = store.PutAsync("a"u8.ToArray(), "1"u8.ToArray());
        await records.Entered.Task.WaitAsync(Timeout);
        await store.DisposeAsync().AsTask().WaitAsync(Timeout);
        Assert.That(records.Disposed, Is.False, "the applier is in the middle of an append");
        Assert.That(async () => await put.WaitAsync(Timeout), Throws.InstanceOf<OutcomeUnknownException>());
        Assert.That(() => store.Get("a"u8.ToArray()), Throws.InstanceOf<ObjectDisposedException>());
        records.Gate.Set();
        Directory.Delete(directory, recursive: true);
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_lease_that_falls_due_while_the_applier_hangs_does_not_keep_the_store_open()
    {
        string directory = Directory.CreateTempSubdirectory("loom-closing-").FullName;
        using TrickRecords records = new() { Blocks = true };
        LoomStateMachine machine = new(new KeyIndex(), records);
        RaftNode node = await RaftNode.OpenAsync(
            new RaftNodeOptions
            {
                Name = "solo",
                DataDirectory = directory,
                RequestTimeout = Timeout,
            },
            machine
        );
        LoomStore store = new(new StoreReplica(node, machine, new LoomOptions()));
        await store.Leases.GrantAsync(TimeSpan.FromSeconds(2));

        // Less than a second before its end: no mark of the time is under way then, which would hold the end back.
        await Task.Delay(TimeSpan.FromSeconds(1.5));
        Task<Revision> put = store.PutAsync("a"u8.ToArray(), "1"u8.ToArray());
        await records.Entered.Task.WaitAsync(Timeout);

        // By then the tasks wait for the applier's lock, to end the lease. A slower machine only tests less.
        await Task.Delay(TimeSpan.FromSeconds(1.5));
        try
        {
            await store.DisposeAsync().AsTask().WaitAsync(Timeout);
            Assert.That(async () => await put.WaitAsync(Timeout), Throws.InstanceOf<OutcomeUnknownException>());
        }
        finally
        {
            records.Gate.Set();
        }

        Directory.Delete(directory, recursive: true);
    }

    /// <summary>One after the other, their limits and that of the node would be more than five seconds.</summary>
    [Test]
    [Category(Tier.Slow)]
    public async Task The_journal_closes_while_closing_waits_for_a_backup()
    {
        string directory = Directory.CreateTempSubdirectory("loom-closing-").FullName;
        LoomStore store = await LoomStore.OpenAsync(new LoomOptions { DataDirectory = directory });
        TaskCompletionSource backup = new();
        store.Replica.Backups = new EndsWith(backup.Task);
        MemberRpc rpc = store.Cluster.Rpc;

        Task closing = store.DisposeAsync().AsTask();
        MemberResponse events = (await rpc.CallAllAsync("loom.events", default, Timeout)).Single();
        backup.SetResult();
        await closing.WaitAsync(Timeout);

        Assert.That(events.Problem, Does.Contain("does not answer 'loom.events'"));
        Directory.Delete(directory, recursive: true);
    }

    [Test]
    public async Task A_compaction_that_fails_is_told_to_the_log_and_does_not_keep_the_node_open()
    {
        using TrickRecords records = new();
        using RecordedLog log = new(LogLevel.Critical);
        LoomStateMachine machine = new(new KeyIndex(), records);
        ImmediateNode node = new(machine);
        LoomStore store = new(new StoreReplica(node, machine, new LoomOptions { LoggerFactory = log }));
        for (int i = 0; i < 2000; i++)
        {
            await store.PutAsync(BitConverter.GetBytes(i % 1000), "1"u8.ToArray());
        }

        // The applier trims the first few keys itself; the pump meets the failure.
        records.FailsOffTheAppliersThread = true;
        await store.Maintenance.CompactAsync(new Revision(machine.Revision));
        Assert.That(() => log.Lines, Has.Count.EqualTo(1).After(60_000, 10));
        await store.DisposeAsync();
        Assert.That(node.Status.Role, Is.EqualTo(ReplicaRole.Stopped));
        Assert.That(records.Disposed, Is.True);
    }

    private sealed class EndsWith(Task end) : IAsyncDisposable
    {
        public ValueTask DisposeAsync() => new(end);
    }

    private sealed class TrickRecords : IRecordStore
    {
        private readonly MemoryRecordStore records = new();
        private int applier;

        public TaskCompletionSource Entered { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public ManualResetEventSlim Gate { get; } = new();

        public bool Blocks { get; init; }

        public bool FailsOffTheAppliersThread { get; set; }

        public bool Disposed { get; private set; }

        public long SizeBytes => records.SizeBytes;

        public void Append(RecordKey key, ReadOnlySpan<byte> record)
        {
            applier = Environment.CurrentManagedThreadId;
            Entered.TrySetResult();
            if (Blocks)
            {
                Gate.Wait();
            }

            records.Append(key, record);
        }

        public bool TryRead(RecordKey key, out ReadOnlyMemory<byte> record) => records.TryRead(key, out record);

        public void ReadMany(ReadOnlySpan<RecordKey> keys, Span<ReadOnlyMemory<byte>> results) =>
            records.ReadMany(keys, results);

        public void Remove(RecordKey key)
        {
            if (FailsOffTheAppliersThread && Environment.CurrentManagedThreadId != applier)
            {
                throw new InvalidOperationException("broken");
            }

            records.Remove(key);
        }

        public void Dispose() => Disposed = true;
    }
}
