using Loom.Store.Access;
using Loom.TestSupport;
using NUnit.Framework;
using NUnit.Framework.Constraints;

namespace Loom.Store.Tests;

/// <summary>Several stores over one replica: who closes it, and what a store says that has none yet.</summary>
internal sealed class StoreReplicaTests
{
    private static readonly byte[] Key = "a"u8.ToArray();

    [Test]
    public async Task Only_the_store_of_the_embedding_process_closes_the_replica()
    {
        LoomStore store = ImmediateNode.OpenStore();
        await using ILoomReplica other = store.As(LoomIdentity.Anonymous);
        await using (ILoomReplica closed = store.As(LoomIdentity.Anonymous))
        {
            await closed.PutAsync(Key, Key);
        }

        Assert.That(store.Get(Key), Is.Not.Null);
        Assert.That(other.Get(Key), Is.Not.Null);
        await store.DisposeAsync();
        Assert.That(() => other.Get(Key), Stopped("closed"));
    }

    [Test]
    public async Task A_store_that_a_host_made_says_that_it_is_not_open_until_it_gets_its_replica()
    {
        AwaitedReplica awaited = new();
        await using LoomStore store = new(awaited);
        Assert.That(() => store.Get(Key), Stopped("not open yet"));
        Assert.That(() => store.As(LoomIdentity.Anonymous).Get(Key), Stopped("not open yet"));
        Assert.That(async () => await store.PutAsync(Key, Key), Stopped("not open yet"));
        await store.DisposeAsync();

        Assert.That(awaited.TryComplete(ImmediateNode.OpenStore().Replica), Is.True);
        await store.PutAsync(Key, Key);
        Assert.That(store.Get(Key), Is.Not.Null);
    }

    private static ContainsConstraint Stopped(string message) =>
        Throws
            .TypeOf<LoomException>()
            .With.Property("Code")
            .EqualTo(LoomErrorCode.Stopped)
            .And.Message.Contains(message);
}
