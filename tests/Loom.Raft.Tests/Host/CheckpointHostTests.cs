using Loom.Platform;
using Loom.Raft.Host;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Raft.Tests.Host;

/// <summary>
/// Checkpoints by the applier's thread (N1, N3): when they are taken, and what becomes of a replica whose checkpoint
/// fails or never ends.
/// </summary>
public sealed class CheckpointHostTests
{
    private string root = "";

    [SetUp]
    public void SetUp() => root = Directory.CreateTempSubdirectory("loom-checkpoint-host-").FullName;

    [TearDown]
    public void TearDown() => Directory.Delete(root, recursive: true);

    [Test]
    [Category(Tier.Slow)]
    public async Task A_checkpoint_is_taken_after_so_many_entries_and_at_a_clean_close()
    {
        Machine machine = new();
        RaftNode node = await OpenAsync(machine);
        for (int i = 0; i < 12; i++)
        {
            await node.ProposeAsync(new byte[] { 1 }, RaftCalls.Soon());
        }
        await node.WaitAsync(s => s.CheckpointIndex >= 10, RaftCalls.Soon());
        await node.ProposeAsync(new byte[] { 1 }, RaftCalls.Soon());
        long applied = node.Status.AppliedIndex;
        await node.DisposeAsync();
        Assert.That(machine.Taken[^1].Index, Is.EqualTo(applied));
        Assert.That(machine.Taken.Select(at => at.Index), Is.Ordered.Ascending);
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_checkpoint_that_fails_ends_the_replica_and_none_is_taken_at_its_close()
    {
        Machine machine = new() { Answer = completed => completed(new IOException("no space left")) };
        RaftNode node = await OpenAsync(machine);
        for (int i = 0; i < 12 && node.Status.Failure is null; i++)
        {
            await Swallow(async () => await node.ProposeAsync(new byte[] { 1 }, RaftCalls.Soon()));
        }
        await node.WaitAsync(s => s.Failure is not null, RaftCalls.Soon());
        Assert.That(node.Status.Failure, Does.Contain("no space left"));
        int taken = machine.Taken.Count;
        await node.DisposeAsync();
        Assert.That(machine.Taken, Has.Count.EqualTo(taken));
    }

    // N3. Method: the clock is put forward by ten minutes at once, as for a process that was stopped; then by a minute
    // while it runs.
    [Test]
    public async Task A_checkpoint_that_the_disk_does_not_finish_ends_the_replica_and_a_pause_of_the_process_does_not()
    {
        Machine machine = new() { Answer = _ => { } };
        long ahead = 0;
        RaftNode node = await OpenAsync(machine, () => MonotonicClock.Nanoseconds + Volatile.Read(ref ahead));
        for (int i = 0; i < 12; i++)
        {
            await node.ProposeAsync(new byte[] { 1 }, RaftCalls.Soon());
        }
        Assert.That(machine.Taken, Has.Count.EqualTo(1), "one at a time");
        Volatile.Write(ref ahead, 600_000_000_000);
        await Swallow(async () => await node.ProposeAsync(new byte[] { 1 }, RaftCalls.Soon()));
        for (int i = 0; i < 5; i++)
        {
            await node.ProposeAsync(new byte[] { 1 }, RaftCalls.Soon());
        }
        Assert.That(node.Status.Failure, Is.Null);
        for (int i = 0; i < 40 && node.Status.Failure is null; i++)
        {
            Interlocked.Add(ref ahead, 2_000_000_000);
            await Swallow(async () => await node.ProposeAsync(new byte[] { 1 }, RaftCalls.Soon()));
        }
        await node.WaitAsync(s => s.Failure is not null, RaftCalls.Soon());
        Assert.That(node.Status.Failure, Does.Contain("is not on the disk after 60 s"));
        await node.DisposeAsync();
    }

    [Test]
    public async Task A_replica_whose_machine_threw_takes_no_checkpoint_at_its_close()
    {
        Machine machine = new();
        RaftNode node = await OpenAsync(machine);
        await node.ProposeAsync(new byte[] { 1 }, RaftCalls.Soon());
        machine.List.OnApply = () => throw new InvalidOperationException("broken by the test");
        await Swallow(async () => await node.ProposeAsync(new byte[] { 1 }, RaftCalls.Soon()));
        await node.DisposeAsync();
        Assert.That(machine.Taken, Is.Empty, "its state may be half of an entry");
    }

    [Test]
    public async Task A_directory_in_which_the_machine_may_still_write_stays_locked()
    {
        await Task.Run(OpenAndCloseAsync);

        // The lock's file must outlive the node: the collector closes a handle that nothing refers to.
        await Task.Delay(100);
        GC.Collect();
        GC.WaitForPendingFinalizers();
        Assert.That(
            () => OpenAsync(new Machine()),
            Throws.InstanceOf<RaftException>().With.Property("Code").EqualTo(RaftErrorCode.CannotOpen)
        );

        async Task OpenAndCloseAsync()
        {
            Machine machine = new() { OnClose = () => throw new IOException("a thread hangs in the disk") };
            RaftNode node = await OpenAsync(machine);
            await node.DisposeAsync();
        }
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_close_ends_the_snapshot_thread_although_the_applier_is_stuck()
    {
        // A thread inherits this value from the code that starts it, and then calls the handler.
        TaskCompletionSource<Thread> snapshotThread = new(TaskCreationOptions.RunContinuationsAsynchronously);
        AsyncLocal<bool> inherited = new(_ =>
        {
            if (Thread.CurrentThread.Name == "loom snapshot")
            {
                snapshotThread.TrySetResult(Thread.CurrentThread);
            }
        });
        inherited.Value = true;
        TaskCompletionSource stuck = new(TaskCreationOptions.RunContinuationsAsynchronously);
        TaskCompletionSource released = new();
        Machine machine = new()
        {
            Answer = _ =>
            {
                stuck.TrySetResult();
                released.Task.Wait();
            },
        };
        RaftNode node = await OpenAsync(machine);
        try
        {
            Thread thread = await snapshotThread.Task.WaitAsync(RaftCalls.Soon());
            CancellationToken limit = RaftCalls.Soon();
            while (!stuck.Task.IsCompleted)
            {
                Task write = Swallow(async () => await node.ProposeAsync(new byte[] { 1 }, limit));
                await Task.WhenAny(write, stuck.Task);
                limit.ThrowIfCancellationRequested();
            }

            await node.DisposeAsync();

            await Wait.UntilAsync(() => !thread.IsAlive);
        }
        finally
        {
            released.SetResult();
        }
    }

    private async Task<RaftNode> OpenAsync(Machine machine, Func<long>? now = null)
    {
        HostSettings settings = RaftNode.SettingsFor(
            new RaftNodeOptions { DataDirectory = root, SnapshotCount = 10 },
            7
        );
        RaftNode node = await RaftNode.OpenAsync(now is null ? settings : settings with { Now = now }, machine);
        await node.WaitForLeaderAsync(RaftCalls.Soon());
        return node;
    }

    private static async Task Swallow(Func<Task> call)
    {
        try
        {
            await call();
        }
        catch (RaftException)
        {
            // It may be the one that failed.
        }
    }

    private sealed class Machine : IReplicatedStateMachine
    {
        public ListMachine List { get; } = new();

        public List<StatePosition> Taken { get; } = [];

        public Action<Action<Exception?>> Answer { get; init; } = completed => completed(null);

        public bool BeginCheckpoint(StatePosition at, Action<Exception?> completed)
        {
            Taken.Add(at);
            Answer(completed);
            return true;
        }

        public StateCheckpoint? Open(StateOrigin origin) => List.Open(origin);

        public void ApplyBatch(ReadOnlySpan<CommittedEntry> entries, Span<ApplyResult> results) =>
            List.ApplyBatch(entries, results);

        public IStateSnapshot CaptureSnapshot(StatePosition at) => List.CaptureSnapshot(at);

        public IStateInstallation BeginInstall(StatePosition at, ReadOnlyMemory<byte> header) =>
            List.BeginInstall(at, header);

        public void Switch(IStateInstallation installation) => List.Switch(installation);

        public void Condemn() => List.Condemn();

        public Action? OnClose { get; init; }

        public void Close()
        {
            OnClose?.Invoke();
            List.Close();
        }
    }
}
