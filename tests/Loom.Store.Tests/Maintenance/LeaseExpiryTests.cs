using Loom.Store.Apply;
using Loom.Store.Mvcc;
using Loom.Store.Replica;
using Loom.Testing.Storage;
using Loom.TestSupport;
using Microsoft.Extensions.Time.Testing;
using NUnit.Framework;

namespace Loom.Store.Tests.Maintenance;

internal sealed class LeaseExpiryTests
{
    /// <summary>The clock of the tasks stands still once the first leases have ended, so no later look helps. The limit of requests is below the size of an entry.</summary>
    [Test]
    [Category(Tier.Slow)]
    public async Task Leases_that_are_due_together_end_in_one_look()
    {
        const int Leases = 5_000;
        FakeTimeProvider time = new();
        LoomStateMachine machine = new(new KeyIndex(), new MemoryRecordStore());
        ImmediateNode node = new(machine);
        await using LoomStore store = new(
            new StoreReplica(node, machine, new LoomOptions { MaxRequestBytes = 1024 }, time: time)
        );
        for (int id = 1; id <= Leases; id++)
        {
            await store.Leases.GrantAsync(TimeSpan.FromSeconds(5), new LeaseId(id));
            await store.PutAsync(BitConverter.GetBytes(id), default, lease: new LeaseId(id));
        }

        LeaseGrant later = await store.Leases.GrantAsync(TimeSpan.FromHours(1));
        node.ClusterTime = 6_000_000_000;
        using CancellationTokenSource limit = new(TimeSpan.FromSeconds(30));
        while (store.Status.KeyCount == Leases)
        {
            time.Advance(TimeSpan.FromMilliseconds(250));
            await Task.Delay(20, limit.Token);
        }

        while (store.Status.KeyCount > 0)
        {
            await Task.Delay(10, limit.Token);
        }

        Assert.That((await store.Leases.ListAsync()).Ids, Is.EqualTo(new[] { later.Id }));
    }
}
