using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Rules;

/// <summary>Goal: a put sees what its own transaction has deleted, though most puts do not look at the staged changes.</summary>
internal sealed class PutRuleTests
{
    [Test]
    public async Task A_key_that_its_transaction_has_deleted_is_created_anew()
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode opened, new LoomOptions());
        await using ImmediateNode node = opened;
        byte[] key = "b"u8.ToArray();
        await store.PutAsync(key, key);

        // As in etcd, a delete without an end conflicts with no put.
        Operation[] writes = [new DeleteOperation(KeyRange.From("a")), new PutOperation(key, key)];
        TransactionResult result = await store.TransactAsync(new Transaction([], writes, []));

        KeyValue pair = store.Get(key)!;
        Assert.That((pair.Version, pair.CreateRevision), Is.EqualTo((1L, result.Revision)));
    }
}
