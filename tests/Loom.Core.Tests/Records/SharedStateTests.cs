using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.Core.Tests.Records.Shop;

namespace Loom.Core.Tests.Records;

/// <summary>What the callers of one process share: leases, blocks of ids, and the order of their writes to a key.</summary>
[OnEachStore]
internal sealed class SharedStateTests
{
    private static readonly TimeSpan Day = TimeSpan.FromDays(1);

    [Test]
    [Category(Tier.Full)]
    [Needs(Need.Replica)]
    public async Task Views_of_one_user_share_leases_and_ids([Values] bool usesAuth)
    {
        ILoomStore store = SuiteStore.Open();
        if (usesAuth)
        {
            await EnableUsersAsync(store);
        }

        List<long> ids = [];
        long start = store.Time.GetTimestamp();
        for (int request = 0; request < 200; request++)
        {
            ILoomStore view = store.As(LoomIdentity.FromUser("ann"));
            await view.PutAsync($"ann/{request}", 1, Day);
            ids.Add(await view.NextIdAsync("ann/ids"));
        }

        // A lease serves the puts of one second. The test store's clock stands still, so there the count is exact.
        int seconds = (int)Math.Ceiling(store.Time.GetElapsedTime(start).TotalSeconds);
        Assert.That((await store.Leases.ListAsync()).Ids, Has.Count.InRange(1, 1 + seconds));
        Assert.That(ids, Is.EqualTo(Enumerable.Range(1, 200)));
    }

    [Test]
    [Category(Tier.Slow)]
    [Needs(Need.Replica)]
    public async Task A_user_gets_nothing_that_other_rights_have_reserved()
    {
        ILoomStore store = SuiteStore.Open();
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

    private static async Task EnableUsersAsync(ILoomStore store)
    {
        foreach (string name in (string[])["root", "ann", "bob"])
        {
            await store.Auth.AddUserAsync(name, "a password");
            await store.Auth.AddRoleAsync(name);
            await store.Auth.GrantPermissionAsync(name, new(PermissionKind.ReadWrite, KeyRange.Prefix(name + "/")));
            await store.Auth.GrantPermissionAsync(
                name,
                new(PermissionKind.ReadWrite, KeyRange.Prefix($"loom/ids/{name}/"))
            );
            await store.Auth.GrantRoleAsync(name, name);
        }

        await store.Auth.EnableAsync();
    }
}
