using Loom.TestSupport;
using NUnit.Framework;
using static Loom.Store.Tests.Records.Shop;

namespace Loom.Store.Tests.Records;

/// <summary>What the callers of one process share: leases, blocks of ids, and the order of their writes to a key.</summary>
internal sealed class SharedStateTests
{
    private static readonly TimeSpan Day = TimeSpan.FromDays(1);

    [Test]
    [Category(Tier.Slow)]
    public async Task Views_of_one_user_share_leases_and_ids([Values] bool usesAuth)
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        if (usesAuth)
        {
            await EnableUsersAsync(store);
        }

        List<long> ids = [];
        for (int request = 0; request < 200; request++)
        {
            ILoomStore view = store.As(LoomIdentity.FromUser("ann"));
            await view.PutAsync($"ann/{request}", 1, Day);
            ids.Add(await view.NextIdAsync("ann/ids"));
        }

        Assert.That((await store.Leases.ListAsync()).Ids, Has.Count.EqualTo(1));
        Assert.That(ids, Is.EqualTo(Enumerable.Range(1, 200)));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_user_gets_nothing_that_other_rights_have_reserved()
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        await EnableUsersAsync(store);
        ILoomStore Of(string user) => store.As(LoomIdentity.FromUser(user));
        await Of("ann").PutAsync("ann/a", 1, Day);
        await Of("bob").PutAsync("bob/a", 1, Day);
        await Of("ann").NextIdAsync("ann/ids");

        Assert.That(async () => await Of("bob").NextIdAsync("ann/ids"), Refused(LoomErrorCode.PermissionDenied));
        Assert.That(
            async () => await store.As(LoomIdentity.FromToken("wrong.1")).NextIdAsync("ann/ids"),
            Refused(LoomErrorCode.InvalidToken)
        );
        await store.Auth.RevokeRoleAsync("ann", "ann");
        Assert.That(async () => await Of("ann").NextIdAsync("ann/ids"), Refused(LoomErrorCode.PermissionDenied));
    }

    [Test]
    public async Task A_later_write_does_not_overtake_a_put_that_first_needs_a_lease([Range(0, 7)] int way)
    {
        await using Loom.Testing.LoomTestStore test = new();
        LoomStore store = test.Store;
        LoomMap<string, string> map = new(store, "m");
        const string Key = "m/r/k";
        Task first = way switch
        {
            < 4 => store.PutAsync(Key, "first", Day).AsTask(),
            < 7 => map.PutAsync("k", "first", Day).AsTask(),
            _ => map.PutAsync("k", new string('x', 1000)).AsTask(),
        };
        (Task second, string? expected) = way switch
        {
            0 => ((Task)store.DeleteAsync(Key).AsTask(), (string?)null),
            1 => (store.PutAsync(Key, "second").AsTask(), "second"),
            2 => (store.UpdateAsync<string>(Key, old => old + "!").AsTask(), "first!"),
            3 => (store.CommitAsync(async t => await t.UpdateAsync<string>(Key, old => old + "!")).AsTask(), "first!"),
            4 => (map.PutAsync("k", "second").AsTask(), "second"),
            5 => (map.UpdateAsync("k", old => old + "!").AsTask(), "first!"),
            _ => (map.DeleteAsync("k").AsTask(), (string?)null),
        };

        await Task.WhenAll(first, second);
        Assert.That(way < 4 ? store.Get<string>(Key) : map.Get("k"), Is.EqualTo(expected));
    }

    [Test]
    public async Task A_put_whose_lease_is_gone_is_not_repeated_behind_a_later_write()
    {
        await using Loom.Testing.LoomTestStore test = new();
        LoomStore store = test.Store;
        await store.PutAsync("k", 1, Day);
        await store.Leases.RevokeAsync(store.Get("k"u8.ToArray())!.Lease);

        Task put = store.PutAsync("k", 2, Day).AsTask();
        await store.PutAsync("k", 3);
        await put.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        Assert.That(store.Get<int>("k"), Is.EqualTo(3));
    }

    private static async Task EnableUsersAsync(LoomStore store)
    {
        foreach (string name in (string[])["root", "ann", "bob"])
        {
            await store.Auth.AddUserAsync(name, "a password");
            await store.Auth.AddRoleAsync(name);
            await store.Auth.GrantPermissionAsync(name, new(PermissionKind.ReadWrite, KeyRange.Prefix(name + "/")));
            await store.Auth.GrantRoleAsync(name, name);
        }

        await store.Auth.EnableAsync();
    }
}
