using Loom.Raft.Model;
using Loom.Store.Apply;
using Loom.Store.Commands;
using Loom.Store.Mvcc;
using Loom.Store.Replica;
using Loom.Testing.Storage;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests;

/// <summary>What a member of an older version cannot read is not proposed (0030).</summary>
[NonParallelizable]
internal sealed class FeatureGateTests
{
    private static readonly LoomOptions Options = new() { RequestTimeout = TimeSpan.FromMilliseconds(50) };

    [SetUp]
    public void InventTheLevel() => FeatureLevel.Newest = FeatureLevel.Invented;

    [TearDown]
    public void ForgetTheLevel() => FeatureLevel.Newest = FeatureLevel.First;

    [Test]
    public async Task A_command_of_the_next_level_is_refused_until_the_level_has_risen()
    {
        LoomStateMachine machine = new(new KeyIndex(), new MemoryRecordStore());
        await using ImmediateNode node = new(machine);
        await using StoreReplica replica = new(node, machine, Options);
        _ = await replica.ProposeAsync(new PutCommand(new PutOperation("k"u8.ToArray(), default)), default);
        RequireRefused(async () => await replica.ProposeAsync(new CompactCommand(2), default));
        Assert.That(node.Proposals, Is.EqualTo(1));

        node.Configuration = node.Configuration with { FeatureLevel = FeatureLevel.Invented };
        _ = await replica.ProposeAsync(new CompactCommand(2), default);
        Assert.That(node.Proposals, Is.EqualTo(2));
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
