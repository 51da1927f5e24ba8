using Loom.Raft;
using Loom.Store.Apply;
using Loom.Store.Commands;
using Loom.Store.Mvcc;
using Loom.Store.Replica;
using Loom.Store.State;
using Loom.Testing.Storage;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests;

/// <summary>What a member of an older version cannot read is not proposed (0030).</summary>
internal sealed class FeatureGateTests
{
    private static readonly LoomOptions Options = new()
    {
        MaxTransactionOperations = 2 * CommandLimits.DefaultOperations,
        MaxRequestBytes = 4 << 20,
        RequestTimeout = TimeSpan.FromMilliseconds(50),
    };

    [Test]
    public async Task A_large_write_is_refused_until_the_level_has_risen()
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node, Options);
        Configuration risen = node.Configuration;
        node.Configuration = risen with { FeatureLevel = CommandLevel.First };
        Transaction large = new(
            [],
            [.. Enumerable.Range(0, 129).Select(i => new PutOperation(new byte[] { 1, (byte)i }, default))],
            []
        );
        RequireRefused(async () => await store.TransactAsync(large));
        RequireRefused(async () => await store.PutAsync("k"u8.ToArray(), new byte[2 << 20]));
        Assert.That(node.Proposals, Is.Zero);
        node.Configuration = risen;
        Assert.That((await store.TransactAsync(large)).Succeeded);
    }

    [TestCase(CommandLevel.First, null)]
    [TestCase(CommandLevel.Extended, "ann")]
    public async Task A_lease_has_an_owner_once_all_members_know_of_owners(int level, string? owner)
    {
        LoomStateMachine machine = new(new KeyIndex(), new MemoryRecordStore());
        await using ImmediateNode node = new(machine);
        await using StoreReplica replica = new(node, machine, Options);
        node.Configuration = node.Configuration with { FeatureLevel = level };
        LeaseGrantCommand grant = new(7, 60) { Caller = new Caller("ann", 0), IsOwned = true };
        _ = await replica.ProposeAsync(grant, default);
        Lease lease = machine.ReadLeases((leases, _) => leases.TryFind(7, out Lease found) ? found : default);
        Assert.That((lease.Id, lease.Owner), Is.EqualTo((7L, owner)));
    }

    private static void RequireRefused(Func<Task> write) =>
        Assert.That(
            () => write(),
            Throws
                .InstanceOf<LoomException>()
                .With.Property(nameof(LoomException.Code))
                .EqualTo(LoomErrorCode.OlderMember)
        );
}
