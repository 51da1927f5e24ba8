using System.Buffers;
using System.Runtime.CompilerServices;
using System.Text;
using Loom.Store.Apply;
using Loom.Store.Mvcc;
using Loom.Store.Replica;
using Loom.Testing.Storage;
using Loom.TestSupport;
using Microsoft.Extensions.Time.Testing;
using NUnit.Framework;

namespace Loom.Store.Tests;

/// <summary>Users, roles and tokens through the library: what a view permits, when, and what its calls cost.</summary>
internal sealed class LoomAuthTests
{
    private const string Password = "secret";
    private LoomStore store = null!;
    private ImmediateNode node = null!;

    [SetUp]
    public async Task OpenAsync()
    {
        store = ImmediateNode.OpenStore(out node, new LoomOptions { PasswordCost = 4 });
        await store.Auth.AddUserAsync("root", Password);
        await store.Auth.GrantRoleAsync("root", "root");
        await store.Auth.AddUserAsync("ann", Password);
        await store.Auth.AddRoleAsync("writer");
        await store.Auth.GrantPermissionAsync(
            "writer",
            new Permission(PermissionKind.ReadWrite, KeyRange.Prefix("a/"))
        );
        await store.Auth.GrantRoleAsync("ann", "writer");
        await store.PutAsync(B("a/1"), B("x"));
        await store.PutAsync(B("b/1"), B("x"));
        await store.Auth.EnableAsync();
    }

    [TearDown]
    public async Task CloseAsync() => await store.DisposeAsync();

    [Test]
    public async Task The_embedding_process_may_do_everything_and_a_caller_what_his_roles_permit()
    {
        await store.PutAsync(B("b/1"), B("y"));
        ILoomReplica ann = await LoginAsync("ann");
        await ann.PutAsync(B("a/2"), B("v"));
        Assert.That(ann.Get(B("a/2"))!.Value.ToArray(), Is.EqualTo(B("v")));
        Assert.That(
            (await ann.RangeAsync(new RangeQuery(KeyRange.Prefix("a/")), ReadConsistency.Linearizable)).TotalCount,
            Is.EqualTo(2)
        );
        await DeniedAsync(() => ann.PutAsync(B("b/1"), B("z")));
        await DeniedAsync(() => ann.GetAsync(B("b/1"), ReadConsistency.Linearizable));
        await DeniedAsync(() => ann.RangeAsync(new RangeQuery(KeyRange.From(B("a/"))), ReadConsistency.Local));
        await DeniedAsync(() => ann.DeleteAsync(KeyRange.From(B("a/"))));
        Assert.That(
            () => ann.Get(B("b/1")),
            Throws.TypeOf<LoomException>().With.Property("Code").EqualTo(LoomErrorCode.PermissionDenied)
        );
        ILoomReplica root = await LoginAsync("root");
        await root.PutAsync(B("b/1"), B("z"));
        await root.Maintenance.CompactAsync(new Revision(3));
    }

    [Test]
    public async Task A_buffer_gets_only_what_the_caller_may_read()
    {
        ILoomReplica ann = await LoginAsync("ann");
        ArrayBufferWriter<byte> value = new();
        Assert.That(
            () => ann.TryGet(B("b/1"), value, out _),
            Throws.TypeOf<LoomException>().With.Property("Code").EqualTo(LoomErrorCode.PermissionDenied)
        );
        Assert.That(ann.TryGet(B("a/2"), value, out _), Is.False);
        Assert.That(ann.TryGet(B("a/1"), value, out Revision revision), Is.True);
        Assert.That(value.WrittenSpan.ToArray(), Is.EqualTo(B("x")));
        Assert.That(revision, Is.EqualTo(store.Get(B("a/1"))!.ModRevision));
    }

    [Test]
    public async Task Anonymous_callers_and_wrong_tokens_are_refused_and_cost_the_log_nothing()
    {
        long before = node.Proposals;
        foreach (
            (ILoomReplica caller, LoomErrorCode code) in (IEnumerable<(ILoomReplica, LoomErrorCode)>)
                [
                    (store.As(LoomIdentity.Anonymous), LoomErrorCode.AuthenticationRequired),
                    (store.As(LoomIdentity.FromToken("abcdefghijklmnop.3")), LoomErrorCode.InvalidToken),
                    (store.As(LoomIdentity.FromToken("")), LoomErrorCode.InvalidToken),
                ]
        )
        {
            await RefusedAsync(() => caller.PutAsync(B("a/1"), B("v")), code);
            await RefusedAsync(() => caller.GetAsync(B("a/1"), ReadConsistency.Linearizable), code);
            await RefusedAsync(() => caller.Leases.GrantAsync(TimeSpan.FromSeconds(60)), code);
            await RefusedAsync(() => caller.Leases.KeepAliveAsync(new LeaseId(3)), code);
            Assert.That((await caller.KeepAliveByIdAsync(new LeaseId(3))).Exists, Is.False);
            await RefusedAsync(() => caller.Auth.ListUsersAsync(), code);
            await RefusedAsync(() => caller.ReadBarrierAsync(), code);
            await RefusedAsync(() => caller.Maintenance.ComputeHashAsync(), code);
            await RefusedAsync(() => caller.Maintenance.OpenBackupAsync(), code);
        }

        Assert.That(node.Proposals, Is.EqualTo(before));
    }

    /// <summary>
    /// Both branches count, and all compares, whichever runs; nested ones too; a previous pair needs reading.
    /// </summary>
    [Test]
    public async Task A_transaction_needs_every_permission_of_both_branches()
    {
        await store.Auth.AddRoleAsync("w");
        await store.Auth.GrantPermissionAsync("w", new Permission(PermissionKind.Write, KeyRange.Single(B("w"))));
        await store.Auth.GrantRoleAsync("ann", "w");
        ILoomReplica ann = await LoginAsync("ann");
        PutOperation own = new(B("a/1"), B("v"));
        PutOperation foreign = new(B("b/1"), B("v"));
        await DeniedAsync(() => ann.TransactAsync(new Transaction([], [own], [foreign])));
        await DeniedAsync(() => ann.TransactAsync(new Transaction([], [foreign], [own])));
        await DeniedAsync(() =>
            ann.TransactAsync(
                new Transaction(
                    [new Compare(KeyRange.Single(B("b/1")), CompareTarget.Version, CompareOperator.Equal)],
                    [own],
                    []
                )
            )
        );
        await DeniedAsync(() =>
            ann.TransactAsync(
                new Transaction([], [own], [new RangeOperation(new RangeQuery(KeyRange.Single(B("b/1"))))])
            )
        );
        await DeniedAsync(() =>
            ann.TransactAsync(new Transaction([], [own], [new DeleteOperation(KeyRange.Single(B("b/1")))]))
        );
        await DeniedAsync(() =>
            ann.TransactAsync(new Transaction([], [own], [new NestedOperation(new Transaction([], [], [foreign]))]))
        );
        await DeniedAsync(() =>
            ann.TransactAsync(
                new Transaction([], [own, new PutOperation(B("w"), B("v")) { IncludePrevious = true }], [])
            )
        );
        await DeniedAsync(() =>
            ann.TransactAsync(
                new Transaction([], [own, new DeleteOperation(KeyRange.Single(B("w"))) { IncludePrevious = true }], [])
            )
        );
        await DeniedAsync(
            () =>
                ann.TransactAsync(
                    new Transaction(
                        [],
                        [new RangeOperation(new RangeQuery(KeyRange.Single(B("a/1"))))],
                        [new RangeOperation(new RangeQuery(KeyRange.Single(B("b/1"))))]
                    )
                ),
            "read-only"
        );
        await DeniedAsync(() => ann.PutAsync(new PutOperation(B("w"), B("v")) { IncludePrevious = true }));
        await DeniedAsync(() => ann.IncrementAsync("w", 1), "the sum would show the value");
        TransactionResult done = await ann.TransactAsync(
            new Transaction([], [own, new PutOperation(B("w"), B("v"))], [new DeleteOperation(KeyRange.Prefix("a/"))])
        );
        Assert.That(done.Succeeded, Is.True);
    }

    /// <summary>
    /// Goal: a holder keeps its lease though its token has ended, or is not known on the member that it came to, as on
    /// etcd: Patroni demotes a healthy PostgreSQL primary for a renewal that is refused.
    /// </summary>
    [Test]
    public async Task A_renewal_needs_the_id_of_the_lease_and_no_token()
    {
        ILoomReplica ann = await LoginAsync("ann");
        LeaseId lease = (await ann.Leases.GrantAsync(TimeSpan.FromSeconds(60))).Id;
        await store.PutAsync(B("b/l"), B("v"), lease);
        foreach (
            ILoomReplica caller in (ILoomReplica[])
                [
                    ann,
                    store.As(LoomIdentity.Anonymous),
                    store.As(LoomIdentity.FromToken("gone.7")),
                    store.As(LoomIdentity.FromToken("")),
                ]
        )
        {
            node.ClusterTime += 30_000_000_000;
            Assert.That((await caller.KeepAliveByIdAsync(lease)).TimeToLive, Is.EqualTo(TimeSpan.FromSeconds(60)));
        }

        await ann.PutAsync(B("a/1"), B("v"));
        Assert.That((await store.Leases.GetAsync(lease)).Remaining, Is.GreaterThan(TimeSpan.FromSeconds(55)));
    }

    [Test]
    public async Task The_lease_of_a_deleted_user_is_renewed_only_for_a_user_who_may_write_its_keys()
    {
        ILoomReplica ann = await LoginAsync("ann");
        LeaseId lease = (await ann.Leases.GrantAsync(TimeSpan.FromSeconds(60))).Id;
        await ann.PutAsync(B("a/lock"), B("v"), lease);
        await store.Auth.AddUserAsync("bob", Password);
        ILoomReplica bob = await LoginAsync("bob");
        await DeniedAsync(() => bob.Leases.KeepAliveAsync(lease));

        await store.Auth.DeleteUserAsync("ann");

        await RefusedAsync(() => ann.Leases.KeepAliveAsync(lease), LoomErrorCode.InvalidToken);
        foreach (ILoomReplica caller in (ILoomReplica[])[ann, bob, store.As(LoomIdentity.Anonymous)])
        {
            Assert.That((await caller.KeepAliveByIdAsync(lease)).Exists, Is.False);
        }

        await store.Auth.GrantRoleAsync("bob", "writer");
        Assert.That((await bob.KeepAliveByIdAsync(lease)).Exists);
        Assert.That((await bob.Leases.KeepAliveAsync(lease)).Exists);
    }

    [Test]
    public async Task An_empty_password_is_neither_set_nor_accepted()
    {
        await store.Auth.AddUserAsync("robot", "");
        Assert.That((await store.Auth.GetUserRolesAsync("robot")).HasNoPassword);
        await RefusedAsync(() => store.Auth.AuthenticateAsync("robot", ""), LoomErrorCode.NoPasswordUser);
        await RefusedAsync(() => store.Auth.ChangePasswordAsync("ann", ""), LoomErrorCode.InvalidRequest);

        // The hash of the empty password, as an import from etcd may bring it.
        byte[] imported = "$2a$04$DCq7YPn5Rq63x1Lad4cll.gPqnXZmDhhq3zJUTSJckzck53/zZY4W"u8.ToArray();
        Assert.That(await new Loom.Store.Access.PasswordHashes(4).VerifyAsync("", imported, "", default), Is.False);
    }

    /// <summary>Who ends a lease, or adds to it, decides over the lives of its keys.</summary>
    [Test]
    public async Task A_lease_needs_writing_on_all_its_keys()
    {
        ILoomReplica ann = await LoginAsync("ann");
        LeaseId lease = (await ann.Leases.GrantAsync(TimeSpan.FromSeconds(60))).Id;
        await ann.PutAsync(B("a/l"), B("v"), lease);
        Assert.That((await ann.Leases.KeepAliveAsync(lease)).Exists, Is.True);
        Assert.That((await ann.Leases.GetAsync(lease, includeKeys: true)).Keys.Count, Is.EqualTo(1));
        await store.PutAsync(B("b/l"), B("v"), lease);
        await DeniedAsync(() => ann.PutAsync(B("a/m"), B("v"), lease));
        await DeniedAsync(() =>
            ann.TransactAsync(new Transaction([], [], [new PutOperation(B("a/m"), B("v")) { Lease = lease }]))
        );
        await DeniedAsync(() => ann.Leases.RevokeAsync(lease));
        await DeniedAsync(() => ann.Leases.GetAsync(lease, includeKeys: true));
        await DeniedAsync(() => ann.Leases.ListAsync());
        Assert.That((await ann.Leases.GetAsync(lease)).Exists, Is.True, "without its keys it tells nothing of them");
        ILoomReplica root = await LoginAsync("root");
        Assert.That((await root.Leases.KeepAliveAsync(lease)).Exists, Is.True);
        Assert.That((await root.Leases.ListAsync()).Ids, Is.EqualTo([lease]));
        await root.Leases.RevokeAsync(lease);
    }

    /// <summary>
    /// Goal: a lease that has no keys yet is not another user's to end, nor to use, which would make it his to end.
    /// Method: ann takes it, bob tries, who may write the same keys.
    /// </summary>
    [Test]
    public async Task A_lease_without_keys_is_its_owner_s()
    {
        await store.Auth.AddUserAsync("bob", Password);
        await store.Auth.GrantRoleAsync("bob", "writer");
        ILoomReplica ann = await LoginAsync("ann"),
            bob = await LoginAsync("bob");
        LeaseId[] leases =
        [
            .. await Task.WhenAll(
                Enumerable.Range(0, 3).Select(async _ => (await ann.Leases.GrantAsync(TimeSpan.FromSeconds(60))).Id)
            ),
        ];
        await DeniedAsync(() => bob.Leases.RevokeAsync(leases[0]));
        await DeniedAsync(() => bob.PutAsync(B("a/l"), B("v"), leases[0]));
        await ann.Leases.KeepAliveAsync(leases[0]);
        await DeniedAsync(() => bob.Leases.RevokeAsync(leases[0]));
        await ann.Leases.RevokeAsync(leases[0]);
        await (await LoginAsync("root")).Leases.RevokeAsync(leases[1]);
        await ann.PutAsync(B("a/l"), B("v"), leases[2]);
        await bob.PutAsync(B("a/m"), B("v"), leases[2]);
        await bob.Leases.RevokeAsync(leases[2]);

        // The process took it, so it has no owner.
        await bob.Leases.RevokeAsync((await store.Leases.GrantAsync(TimeSpan.FromSeconds(60))).Id);
    }

    [Test]
    public async Task What_is_root_s_is_denied_to_others()
    {
        ILoomReplica ann = await LoginAsync("ann");
        await DeniedAsync(() => ann.Maintenance.CompactAsync(new Revision(2)));
        await DeniedAsync(() => ann.Maintenance.ComputeHashAsync());
        await DeniedAsync(() => ann.Maintenance.OpenBackupAsync());
        await DeniedAsync(() => ann.Maintenance.RaiseAlarmAsync(AlarmKind.NoSpace, new MemberId(1)));
        await DeniedAsync(() => ann.Maintenance.DisarmAlarmAsync(AlarmKind.NoSpace, new MemberId(1)));
        await DeniedAsync(async () =>
        {
            await ann.Cluster.TransferLeadershipAsync();
            return 0;
        });
        await DeniedAsync(() => ann.Auth.GetStatusAsync());
        await DeniedAsync(() => ann.Auth.DisableAsync());
        await DeniedAsync(() => ann.Auth.AddUserAsync("x", Password));
        await DeniedAsync(() => ann.Auth.ChangePasswordAsync("ann", "other"));
        await DeniedAsync(() => ann.Auth.GrantRoleAsync("ann", "root"));
        await DeniedAsync(() => ann.Auth.GetUserRolesAsync("root"));
        await DeniedAsync(() => ann.Auth.ListRolesAsync());
        await store.Auth.AddRoleAsync("other");
        await DeniedAsync(() => ann.Auth.GetRolePermissionsAsync("other"));
        Assert.That((await ann.Auth.GetUserRolesAsync("ann")).Names, Is.EqualTo(new[] { "writer" }));
        Assert.That((await ann.Auth.GetRolePermissionsAsync("writer")).Permissions.Count, Is.EqualTo(1));
    }

    /// <summary>
    /// Goal: what a client waits for does not fail because its token's time ran out meanwhile: a stream takes another
    /// watch, a lock that is won or given up can still be written. The state still ends it (A3).
    /// </summary>
    [Test]
    public async Task A_call_under_way_outlives_the_time_of_its_token_and_not_the_password()
    {
        FakeTimeProvider time = new();
        using LoomStateMachine machine = new(new KeyIndex(), new MemoryRecordStore());
        ImmediateNode node = new(machine);
        await using LoomStore timed = new(
            new StoreReplica(node, machine, new LoomOptions { PasswordCost = 4 }, time: time)
        );
        await timed.Auth.AddUserAsync("root", Password);
        await timed.Auth.GrantRoleAsync("root", "root");
        await timed.Auth.EnableAsync();
        LoomIdentity shown = LoomIdentity.FromToken((await timed.Auth.AuthenticateAsync("root", Password)).Text);
        ILoomReplica call = timed.As(shown);
        await using LoomWatchStream watches = call.OpenWatches();
        watches.Add(1, new WatchQuery(KeyRange.Single(B("a"))));
        time.Advance(TimeSpan.FromHours(1));
        node.ClusterTime = TimeSpan.FromHours(1).Ticks * 100;
        await timed.PutAsync(B("an entry of that time"), B("v"));
        await RefusedAsync(() => timed.As(shown).PutAsync(B("a"), B("v")), LoomErrorCode.InvalidToken);
        watches.Add(2, new WatchQuery(KeyRange.Single(B("b"))));
        await call.PutAsync(B("b"), B("v"));
        Assert.That((await watches.NextAsync()).Watch, Is.EqualTo(2));
        await timed.Auth.ChangePasswordAsync("root", "other");
        await RefusedAsync(() => call.PutAsync(B("b"), B("v")), LoomErrorCode.InvalidToken);
        Assert.That(() => watches.Add(3, new WatchQuery(KeyRange.Single(B("c")))), Throws.TypeOf<LoomException>());
    }

    /// <summary>A change of users leaves tokens alone, but for those whose owner or password it changes.</summary>
    [Test]
    public async Task A_token_lives_through_changes_and_ends_with_its_password()
    {
        ILoomReplica ann = await LoginAsync("ann");
        await store.Auth.AddUserAsync("bob", null);
        await ann.PutAsync(B("a/1"), B("v"));
        await store.Auth.RevokeRoleAsync("ann", "writer");
        await DeniedAsync(() => ann.PutAsync(B("a/1"), B("v")));
        await store.Auth.GrantRoleAsync("ann", "writer");
        await ann.PutAsync(B("a/1"), B("v"));
        await store.Auth.ChangePasswordAsync("ann", "other");
        await RefusedAsync(() => ann.PutAsync(B("a/1"), B("v")), LoomErrorCode.InvalidToken);
        await RefusedAsync(() => store.Auth.AuthenticateAsync("ann", Password), LoomErrorCode.AuthenticationFailed);
        ann = store.As(LoomIdentity.FromToken((await store.Auth.AuthenticateAsync("ann", "other")).Text));
        await ann.PutAsync(B("a/1"), B("v"));
        await store.Auth.DeleteUserAsync("ann");
        await store.Auth.AddUserAsync("ann", "other");
        await RefusedAsync(() => ann.PutAsync(B("a/1"), B("v")), LoomErrorCode.InvalidToken);
    }

    [Test]
    public async Task Logins_that_cannot_work_are_refused()
    {
        await RefusedAsync(() => store.Auth.AuthenticateAsync("ann", "wrong"), LoomErrorCode.AuthenticationFailed);
        await RefusedAsync(() => store.Auth.AuthenticateAsync("nobody", Password), LoomErrorCode.AuthenticationFailed);
        await store.Auth.AddUserAsync("bob", null);
        await RefusedAsync(() => store.Auth.AuthenticateAsync("bob", ""), LoomErrorCode.NoPasswordUser);
        await RefusedAsync(() => store.Auth.AddUserAsync("long", new string('x', 73)), LoomErrorCode.InvalidRequest);
        await store.Auth.AddUserAsync("cut", new string('x', 72));
        await RefusedAsync(
            () => store.Auth.AuthenticateAsync("cut", new string('x', 73)),
            LoomErrorCode.AuthenticationFailed
        );
        await store.Auth.DisableAsync();
        await RefusedAsync(() => store.Auth.AuthenticateAsync("ann", Password), LoomErrorCode.AuthNotEnabled);
    }

    /// <summary>A client sends U+FFFD in the place of such a half.</summary>
    [Test]
    public async Task A_password_with_half_a_surrogate_pair_works_as_it_does_through_a_client()
    {
        const string Cut = "secret \ud83d";
        await RefusedAsync(() => store.Auth.AuthenticateAsync("ann", Cut), LoomErrorCode.AuthenticationFailed);

        await store.Auth.AddUserAsync("bob", Cut);

        await store.Auth.AuthenticateAsync("bob", Cut);
        await store.Auth.AuthenticateAsync("bob", "secret \ufffd");
    }

    /// <summary>As in etcd nothing locks root out; what is empty or not there says so.</summary>
    [Test]
    public async Task Root_stays_while_it_is_enabled()
    {
        await RefusedAsync(() => store.Auth.DeleteUserAsync("root"), LoomErrorCode.InvalidAuthManagement);
        await RefusedAsync(() => store.Auth.RevokeRoleAsync("root", "root"), LoomErrorCode.InvalidAuthManagement);
        await RefusedAsync(() => store.Auth.DeleteRoleAsync("root"), LoomErrorCode.InvalidAuthManagement);
        await RefusedAsync(
            () =>
                store.Auth.GrantPermissionAsync(
                    "writer",
                    new Permission(PermissionKind.Read, new KeyRange(B("b"), B("a")))
                ),
            LoomErrorCode.InvalidAuthManagement
        );
        await RefusedAsync(() => store.Auth.AddUserAsync("", Password), LoomErrorCode.UserNameEmpty);
        await RefusedAsync(() => store.Auth.AddRoleAsync(""), LoomErrorCode.RoleNameEmpty);
        await RefusedAsync(() => store.Auth.AddUserAsync(new string('n', 257), Password), LoomErrorCode.InvalidRequest);
        await RefusedAsync(() => store.Auth.GrantRoleAsync("ann", "none"), LoomErrorCode.RoleNotFound);
        await RefusedAsync(
            () => store.Auth.RevokePermissionAsync("writer", KeyRange.Prefix("a")),
            LoomErrorCode.PermissionNotGranted
        );
        await store.Auth.DisableAsync();
        await store.Auth.DeleteUserAsync("root");
        await RefusedAsync(() => store.Auth.EnableAsync(), LoomErrorCode.RootUserMissing);
        await store.Auth.AddUserAsync("root", Password);
        await RefusedAsync(() => store.Auth.EnableAsync(), LoomErrorCode.RootRoleMissing);
    }

    /// <summary>
    /// Goal: a permission that was taken away holds for everything after it, on a watch that is open, too. etcd goes on
    /// delivering.
    /// </summary>
    [Test]
    public async Task An_open_watch_ends_when_its_permission_is_taken_away()
    {
        ILoomReplica ann = await LoginAsync("ann");
        await using LoomWatchStream watches = ann.OpenWatches();
        Assert.That(
            () => watches.Add(1, new WatchQuery(KeyRange.Single(B("b/1")))),
            Throws.TypeOf<LoomException>().With.Property("Code").EqualTo(LoomErrorCode.PermissionDenied)
        );
        watches.Add(2, new WatchQuery(KeyRange.Prefix("a/")));
        await store.PutAsync(B("a/1"), B("seen"));
        WatchMessage seen = await watches.NextAsync();
        Assert.That(seen.Batch!.Events.Single().KeyValue.Value.ToArray(), Is.EqualTo(B("seen")));
        await store.Auth.RevokeRoleAsync("ann", "writer");
        await store.PutAsync(B("a/1"), B("hidden"));
        WatchMessage end = await watches.NextAsync();
        Assert.That(
            (end.Batch, end.End!.Code, watches.Count),
            Is.EqualTo(((WatchBatch?)null, LoomErrorCode.PermissionDenied, 0))
        );
    }

    /// <summary>
    /// The auth revision stands in each command: one that was checked by older users is refused in apply, and checked
    /// again.
    /// </summary>
    [Test]
    public async Task A_write_that_meets_a_change_of_users_is_checked_again()
    {
        ILoomReplica ann = await LoginAsync("ann");
        bool changed = false;
        node.Fault = write =>
        {
            if (write && !changed)
            {
                changed = true;
                store.Auth.RevokeRoleAsync("ann", "writer").GetAwaiter().GetResult();
            }

            return null;
        };
        await DeniedAsync(() => ann.PutAsync(B("a/1"), B("late")));
        Assert.That(store.Get(B("a/1"))!.Value.ToArray(), Is.EqualTo(B("x")));
        changed = true;
        await store.Auth.GrantRoleAsync("ann", "writer");
        node.Fault = write =>
        {
            if (write && changed)
            {
                changed = false;
                store.Auth.AddRoleAsync("unrelated").GetAwaiter().GetResult();
            }

            return null;
        };
        await ann.PutAsync(B("a/1"), B("kept"));
        Assert.That(store.Get(B("a/1"))!.Value.ToArray(), Is.EqualTo(B("kept")));
    }

    /// <summary>
    /// Goal: a read is checked by the users of the state that it reads (A2). Method: a value that may be seen is put and
    /// the permission given, then taken away before one that may not is put in its place, again and again, while
    /// readers read as fast as they can: whoever reads by newer or older users than the value's sees the hidden one.
    /// </summary>
    [Test]
    [Category(Tier.Slow)]
    public async Task A_read_never_shows_what_was_written_while_it_was_forbidden()
    {
        ILoomReplica ann = await LoginAsync("ann");
        using CancellationTokenSource stop = new(Wait.Timeout);
        (int seen, int denied) = (0, 0);
        Task[] readers = [Task.Run(ReadAsync), Task.Run(ReadAsync)];

        // Readers that get no processor for a while must not end the test without their reads.
        Task least = Task.Delay(TimeSpan.FromSeconds(2));
        while (!stop.IsCancellationRequested && (!least.IsCompleted || seen <= 100 || denied <= 100))
        {
            await store.Auth.RevokeRoleAsync("ann", "writer");
            await store.PutAsync(B("a/1"), B("hidden"));
            await store.PutAsync(B("a/1"), B("shown"));
            await store.Auth.GrantRoleAsync("ann", "writer");
            await Task.Delay(least.IsCompleted ? 1 : 0);
        }

        await stop.CancelAsync();
        await Task.WhenAll(readers);
        Assert.That(Math.Min(seen, denied), Is.GreaterThan(100));

        async Task ReadAsync()
        {
            while (!stop.IsCancellationRequested)
            {
                try
                {
                    KeyValue? pair = await ann.GetAsync(B("a/1"), ReadConsistency.Local);
                    Assert.That(pair!.Value.ToArray(), Is.Not.EqualTo(B("hidden")));
                    Interlocked.Increment(ref seen);
                }
                catch (LoomException exception) when (exception.Code == LoomErrorCode.PermissionDenied)
                {
                    Interlocked.Increment(ref denied);
                }
            }
        }
    }

    /// <summary>
    /// A member whose state was found wrong serves none of it, but its operator sees that, and writes that it passes on
    /// are checked where they are applied.
    /// </summary>
    [Test]
    public async Task A_member_that_serves_no_read_still_knows_who_may_see_its_status()
    {
        ILoomReplica ann = await LoginAsync("ann");
        store.Replica.Machine.Condemn();
        await ann.Auth.RequireUserAsync();
        await RefusedAsync(
            () => store.As(LoomIdentity.Anonymous).Auth.RequireUserAsync(),
            LoomErrorCode.AuthenticationRequired
        );
        await RefusedAsync(() => ann.GetAsync(B("a/1"), ReadConsistency.Local), LoomErrorCode.Corruption);
        await RefusedAsync(() => store.Auth.AuthenticateAsync("ann", Password), LoomErrorCode.Corruption);
        await RefusedAsync(() => ann.Auth.GetUserRolesAsync("ann"), LoomErrorCode.Corruption);
        await ann.PutAsync(B("a/1"), B("v"));
        await DeniedAsync(() => ann.PutAsync(B("b/1"), B("v")));
    }

    /// <summary>
    /// Goal: a member that has not found its cluster, or is still being filled, does not take everybody for root
    /// because no user is in what it has (S4). Method: it is told that it has had no state yet.
    /// </summary>
    [Test]
    public async Task A_member_without_a_state_takes_nobody_for_root()
    {
        await store.Auth.DisableAsync();

        // A barrier that succeeds would show that it has a state; a member without one has no such answer.
        await store.ReadBarrierAsync();
        bool hasState = false;
        store.Replica.Machine.HasState = () => hasState;
        ILoomReplica anonymous = store.As(LoomIdentity.Anonymous);
        await RefusedAsync(() => anonymous.Auth.RequireRootAsync(), LoomErrorCode.NotInitialized);
        await RefusedAsync(() => anonymous.Auth.AddUserAsync("x", Password), LoomErrorCode.NotInitialized);
        await RefusedAsync(() => anonymous.Maintenance.ComputeHashAsync(), LoomErrorCode.NotInitialized);
        await RefusedAsync(() => anonymous.Maintenance.OpenBackupAsync(), LoomErrorCode.NotInitialized);
        await RefusedAsync(() => anonymous.Auth.ListUsersAsync(), LoomErrorCode.NotInitialized);
        await RefusedAsync(() => anonymous.Auth.RequireUserAsync(), LoomErrorCode.NotInitialized);
        await anonymous.AdmitToStatusAsync(CancellationToken.None);
        hasState = true;
        await anonymous.Auth.RequireRootAsync();
        hasState = false;
        await anonymous.Auth.RequireRootAsync();
    }

    private async Task<ILoomReplica> LoginAsync(string user) =>
        store.As(LoomIdentity.FromToken((await store.Auth.AuthenticateAsync(user, Password)).Text));

    private static Task DeniedAsync<T>(Func<ValueTask<T>> call, string why = "") =>
        RefusedAsync(call, LoomErrorCode.PermissionDenied, why);

    private static async Task RefusedAsync<T>(Func<ValueTask<T>> call, LoomErrorCode code, string why = "") =>
        Assert.That((await Assert.ThrowsAsync<LoomException>(async () => await call()))!.Code, Is.EqualTo(code), why);

    [OverloadResolutionPriority(1)]
    private static Task DeniedAsync(Func<Task> call, string why = "") =>
        RefusedAsync(call, LoomErrorCode.PermissionDenied, why);

    [OverloadResolutionPriority(1)]
    private static async Task RefusedAsync(Func<Task> call, LoomErrorCode code, string why = "") =>
        Assert.That((await Assert.ThrowsAsync<LoomException>(async () => await call()))!.Code, Is.EqualTo(code), why);

    private static byte[] B(string text) => Encoding.UTF8.GetBytes(text);
}
