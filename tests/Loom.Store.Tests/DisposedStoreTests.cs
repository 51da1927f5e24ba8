using System.Buffers;
using Loom.TestSupport;
using Microsoft.Extensions.Time.Testing;
using NUnit.Framework;

namespace Loom.Store.Tests;

/// <summary>Goal: a store that was disposed of says so as every .NET object does, and what lived on it ends quietly.</summary>
internal sealed class DisposedStoreTests
{
    private static readonly byte[] Key = "a"u8.ToArray();
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    private static readonly Dictionary<string, Func<ILoomReplica, Task>> Calls = new()
    {
        ["get"] = store => Task.FromResult(store.Get(Key)),
        ["try get"] = store => Task.FromResult(store.TryGet(Key, new ArrayBufferWriter<byte>(), out _)),
        ["range"] = store => Task.FromResult(store.Range(new RangeQuery(KeyRange.All))),
        ["linearizable get"] = store => store.GetAsync(Key, ReadConsistency.Linearizable).AsTask(),
        ["barrier"] = store => store.ReadBarrierAsync().AsTask(),
        ["put"] = store => store.PutAsync(Key, Key),
        ["delete"] = store => store.DeleteAsync(KeyRange.All),
        ["reading transaction"] = store => store.TransactAsync(t => t.AddRead(KeyRange.Single(Key))),
        ["watch"] = store => Task.FromResult(store.WatchAsync(KeyRange.All)),
        ["watches"] = store => Task.FromResult(store.OpenWatches()),
        ["compact"] = store => store.Maintenance.CompactAsync(new Revision(1)),
        ["hash"] = store => store.Maintenance.ComputeHashAsync(),
        ["backup"] = store => store.Maintenance.OpenBackupAsync(),
        ["transfer"] = store => store.Cluster.TransferLeadershipAsync(),
        ["grant"] = store => store.Leases.GrantAsync(Timeout),
        ["renew"] = store => store.Leases.KeepAliveAsync(new LeaseId(1)),
        ["role"] = store => store.Auth.AddRoleAsync("team"),
        ["member"] = store => store.Cluster.RemoveMemberAsync(new MemberId(7)),
        ["lock"] = store => new LoomLock(store, "jobs").AcquireAsync(),
    };

    [Test]
    public async Task The_store_throws_ObjectDisposedException_and_a_view_says_that_the_member_has_stopped()
    {
        LoomStore store = ImmediateNode.OpenStore();
        ILoomReplica view = store.As(LoomIdentity.Anonymous);
        await store.DisposeAsync();

        foreach ((string name, Func<ILoomReplica, Task> call) in Calls)
        {
            await Assert.ThatAsync(() => call(store), Throws.InstanceOf<ObjectDisposedException>(), name);
            await Assert.ThatAsync(
                () => call(view),
                Throws.InstanceOf<LoomException>().With.Property("Code").EqualTo(LoomErrorCode.Stopped),
                name
            );
        }

        Assert.That(store.Status.Raft.Role, Is.EqualTo(ReplicaRole.Stopped));
    }

    [Test]
    public async Task A_lock_that_outlives_its_store_is_lost_and_is_released_without_an_error()
    {
        LoomStore store = ImmediateNode.OpenStore();
        LockHandle hold = await new LoomLock(store, "jobs").AcquireAsync();

        await store.DisposeAsync();

        await Assert.ThatAsync(
            () => Task.Delay(Timeout, hold.LostToken),
            Throws.InstanceOf<OperationCanceledException>()
        );
        await hold.DisposeAsync();
    }

    [Test]
    public async Task A_renewal_on_a_store_that_was_disposed_of_loses_the_lease()
    {
        LoomStore store = ImmediateNode.OpenStore();
        FakeTimeProvider time = new();
        await using Loom.Core.Locks.RenewedLease lease = await Loom.Core.Locks.RenewedLease.GrantAsync(
            store,
            Timeout,
            time,
            default
        );
        await store.DisposeAsync();

        // Time for one renewal, and too little for the lease to end by itself.
        time.Advance(Timeout / 2);

        await Assert.ThatAsync(() => Task.Delay(Timeout, lease.Lost), Throws.InstanceOf<OperationCanceledException>());
        Assert.That(lease.Reason, Does.Contain("disposed of"));
    }
}
