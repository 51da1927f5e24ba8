using Loom.TestNodes;
using Loom.TestSupport;
using static Loom.Client.Tests.Support.Steps;

namespace Loom.Client.Tests;

/// <summary>Goal: a client has the rights of its user, and no more. Method: ann may use ann/, and root has set that up through a client.</summary>
internal sealed class RightsTests
{
    private static readonly Permission OfAnn = new(PermissionKind.ReadWrite, KeyRange.Prefix("ann/"));

    private TestServer server = null!;
    private LoomClient root = null!;

    [OneTimeSetUp]
    public async Task StartAsync()
    {
        server = await new TestServer().StartAsync();
        root = As("root");
        await root.PutAsync("secret", "s");
        await root.Auth.AddUserAsync("root", "pw");
        await root.Auth.GrantRoleAsync("root", "root");
        await root.Auth.AddRoleAsync("own");
        await root.Auth.GrantPermissionAsync("own", OfAnn);
        await AddUserAsync("ann");
        await root.Auth.EnableAsync();
    }

    [OneTimeTearDown]
    public async Task StopAsync()
    {
        await root.DisposeAsync();
        await server.DisposeAsync();
    }

    [Test]
    public async Task A_user_reaches_only_the_keys_of_its_roles()
    {
        await using LoomClient ann = As("ann");
        LeaseId lease = (await root.Leases.GrantAsync(TimeSpan.FromHours(1))).Id;
        await root.PutAsync("leased", "s", lease);

        Revision at = await ann.PutAsync("ann/a", "1");
        Assert.That(await ann.IncrementAsync("ann/count", 1), Is.EqualTo(1));
        Func<Task>[] forbidden =
        [
            .. CallsOn(ann),
            async () => await ann.TransactAsync(t => t.When(Conditions.Value("secret") == "s").Put("ann/b", "1")),
            async () => await ann.TransactAsync(t => t.Put("ann/b", "1").AddRead("secret")),
            async () => await ann.Leases.RevokeAsync(lease),
            async () => await ann.Leases.GetAsync(lease, includeKeys: true),
            async () => await ann.Auth.GrantRoleAsync("ann", "root"),
            async () => await ann.Auth.RequireRootAsync(),
            async () => await ann.CompactAsync(at),
        ];
        foreach (Func<Task> call in forbidden)
        {
            await RefusedAsync(LoomErrorCode.PermissionDenied, call);
        }

        Assert.That(await ann.Auth.RequireUserAsync(), Is.EqualTo("ann"));
        Assert.That((await root.Auth.GetRolePermissionsAsync("own")).Permissions, Is.EqualTo([OfAnn]));
    }

    [Test]
    public async Task A_subscriber_needs_to_read_its_map_and_to_write_its_own_keys()
    {
        await root.Map<int, int>("orders").PutAsync(1, 1);
        await root.Auth.AddRoleAsync("feed");
        await AddUserAsync("feeder");
        await root.Auth.GrantRoleAsync("feeder", "feed");
        await using LoomClient feeder = As("feeder");
        LoomMap<int, int> map = feeder.Map<int, int>("orders");
        Mirror<int> target = new();
        Permission[] needed =
        [
            new(PermissionKind.ReadWrite, KeyRange.Prefix("loom/subscriptions/orders/mirror/")),
            new(PermissionKind.Read, KeyRange.Prefix("orders/")),
        ];
        foreach (Permission permission in needed)
        {
            await RefusedAsync(LoomErrorCode.PermissionDenied, () =>
                new Mirror<int>.Subscription(map, target).RunAsync(CancellationToken.None).WaitAsync(Wait.Timeout)
            );
            await root.Auth.GrantPermissionAsync("feed", permission);
        }

        await using IAsyncDisposable running = target.Run(map);
        await root.Map<int, int>("orders").PutAsync(2, 2);
        await target.EqualsAsync(map);
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_caller_that_is_not_known_gets_nothing()
    {
        await using LoomClient anonymous = server.Connect();
        await using LoomClient guessing = server.Connect(options =>
            (options.User, options.Password) = ("ann", "wrong")
        );
        (ILoomStore, LoomErrorCode)[] callers =
        [
            (anonymous, LoomErrorCode.AuthenticationRequired),
            (guessing, LoomErrorCode.AuthenticationFailed),
            (root.As(LoomIdentity.Anonymous), LoomErrorCode.InvalidToken),
        ];

        foreach ((ILoomStore store, LoomErrorCode code) in callers)
        {
            foreach (Func<Task> call in CallsOn(store))
            {
                await RefusedAsync(code, call);
            }

            await RefusedAsync(code, async () => await store.GetInfoAsync());
            await RefusedAsync(code, async () => await store.ReadBarrierAsync());
        }
    }

    [Test]
    public async Task A_view_has_the_rights_of_its_token_although_it_shares_the_session_of_root()
    {
        ILoomStore ann = root.As(LoomIdentity.FromToken((await root.Auth.AuthenticateAsync("ann", "pw")).Text));

        await ann.PutAsync("ann/view", "1");

        await RefusedAsync(LoomErrorCode.PermissionDenied, async () => await ann.PutAsync("secret", "x"));
        Assert.That(() => root.As(LoomIdentity.FromUser("ann")), Throws.ArgumentException);
    }

    [Test]
    public async Task Calls_share_a_request_only_with_calls_of_the_same_token()
    {
        ILoomStore ann = root.As(LoomIdentity.FromToken((await root.Auth.AuthenticateAsync("ann", "pw")).Text));
        await root.PutAsync("ann/batch", "1");
        int before = server.Calls;

        (Task[] allowed, Task[] forbidden) = Together<(Task[], Task[])>(root, () =>
            (
                [root.GetAsync("secret").AsTask(), ann.PutAsync("ann/batch", "2"), root.PutAsync("other", "1")],
                [ann.GetAsync("secret").AsTask(), ann.PutAsync("secret", "x")]
            )
        );

        await Task.WhenAll(allowed);
        foreach (Task call in forbidden)
        {
            await RefusedAsync(LoomErrorCode.PermissionDenied, () => call);
        }

        Assert.That(server.Calls - before, Is.EqualTo(2));
    }

    [Test]
    public async Task A_user_queries_only_the_maps_of_its_roles()
    {
        await using LoomClient ann = As("ann");
        await root.Map<int, int>("salaries").PutAsync(1, 100);
        await root.Map<int, int>("ann/scores").PutAsync(1, 7);

        Assert.That(await ann.Map<int, int>("ann/scores").SumAsync(), Is.EqualTo(7));
        await RefusedAsync(LoomErrorCode.PermissionDenied, () => ann.Map<int, int>("salaries").SumAsync());
    }

    [Test]
    public async Task A_user_that_loses_its_role_gets_neither_a_kept_result_nor_further_events()
    {
        await AddUserAsync("bob");
        await using LoomClient bob = As("bob");
        Revision at = await bob.PutAsync("ann/bob", "1");
        await using IAsyncEnumerator<WatchBatch> watch = bob.WatchAsync("ann/bob", at).GetAsyncEnumerator();
        await watch.MoveNextAsync();
        server.BeforeLoss = async () => await server.Store.Auth.RevokeRoleAsync("bob", "own");

        await Assert.ThatAsync(
            async () => await bob.PutAsync("ann/lost", "2"),
            Fails<OutcomeUnknownException>(LoomErrorCode.DeadlineExceeded, WriteOutcome.Unknown)
                .And.InnerException.Property(nameof(LoomException.Code))
                .EqualTo(LoomErrorCode.PermissionDenied)
        );

        server.BeforeLoss = null;
        await root.PutAsync("ann/bob", "3");
        await RefusedAsync(LoomErrorCode.PermissionDenied, async () => await watch.MoveNextAsync());
    }

    [Test]
    public async Task A_client_logs_in_again_when_its_token_has_ended()
    {
        await AddUserAsync("cay");
        await using LoomClient cay = As("cay");
        await cay.PutAsync("ann/cay", "1");

        await root.Auth.ChangePasswordAsync("cay", "pw");

        await cay.PutAsync("ann/cay", "2");
        Assert.That((await cay.GetAsync("ann/cay"))!.Version, Is.EqualTo(2));

        await root.Auth.ChangePasswordAsync("cay", "pw");

        await Task.WhenAll(Together<Task[]>(cay, () => [cay.PutAsync("ann/cay", "3"), cay.PutAsync("ann/cay", "4")]));
        Assert.That((await cay.GetAsync("ann/cay"))!.Version, Is.EqualTo(4));
    }

    [Test]
    public async Task A_renewal_logs_in_again_and_fails_without_a_login()
    {
        await AddUserAsync("holder");
        await using LoomClient holder = As("holder");
        await using LoomClient stranger = server.Connect();
        LeaseId lease = (await holder.Leases.GrantAsync(TimeSpan.FromMinutes(5))).Id;

        await root.Auth.ChangePasswordAsync("holder", "pw");
        Assert.That((await holder.Leases.KeepAliveAsync(lease)).Exists);
        await Assert.ThatAsync(
            () => stranger.Leases.KeepAliveAsync(lease),
            ErrorCode.IsThrown(LoomErrorCode.AuthenticationRequired)
        );

        await root.Auth.DeleteUserAsync("holder");
        await Assert.ThatAsync(
            () => holder.Leases.KeepAliveAsync(lease),
            ErrorCode.IsThrown(LoomErrorCode.AuthenticationFailed)
        );
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_retry_is_recognized_after_another_user_has_opened_more_sessions_than_fit()
    {
        await root.Auth.AddUserAsync("flooder", "pw");
        ILoomReplica flooder = server.Store.As(LoomIdentity.FromUser("flooder"));
        await using LoomClient ann = As("ann");
        await ann.PutAsync("ann/retried", "1");
        server.BeforeLoss = () =>
            Parallel.ForAsync(0, 4160, new ParallelOptions { MaxDegreeOfParallelism = 32 }, async (_, _) =>
                await flooder.OpenSessionAsync(Guid.NewGuid().ToByteArray())
            );

        PutResult put = await ann.PutAsync(new PutOperation("ann/retried"u8.ToArray(), "2"u8.ToArray()));

        server.BeforeLoss = null;
        Assert.That(put.WasConfirmedByRetry);
        Assert.That((await ann.GetAsync("ann/retried"))!.Version, Is.EqualTo(2));
    }

    private static Func<Task>[] CallsOn(ILoomStore store) =>
        [
            async () => await store.GetAsync("secret"),
            async () => await store.GetAsync("secret", ReadConsistency.Local),
            async () => await store.PutAsync("secret", "x"),
            async () => await store.DeleteAsync("secret"),
            async () => await store.TransactAsync(t => t.AddRead("secret")),
            () => FirstAsync(store.WatchAsync("secret", new Revision(1)), 1),
        ];

    private LoomClient As(string user) => server.Connect(options => (options.User, options.Password) = (user, "pw"));

    private async Task AddUserAsync(string name)
    {
        await root.Auth.AddUserAsync(name, "pw");
        await root.Auth.GrantRoleAsync(name, "own");
    }
}
