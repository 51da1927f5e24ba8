using Loom.Store.Audit;
using Loom.Store.Commands;
using Loom.Store.Rules;
using Loom.Store.Tests.Events;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Audit;

/// <summary>What the feed of a real store says, and to whom.</summary>
internal sealed class AuditFeedTests : AuditFixture
{
    [Test]
    [Category(Tier.Slow)]
    public async Task The_write_of_a_record_names_no_indexed_value()
    {
        await using LoomStore store = await OpenAsync();
        LoomMap<string, string> users = new(store, "users");
        users.AddIndex("email", email => email);
        await users.PutAsync("1", "ann@x");
        await store.Map<string, string>("users").AddIndex("later", email => email).RebuildAsync();
        await store.DeleteAsync(KeyRange.Prefix("users/"));
        await users.DropIndexAsync("later");

        string feed = string.Join('\n', (await ReadAsync(store)).Select(Line));
        Assert.That(feed, Does.Contain("+users/r/1").And.Contain("-users/r/1").And.Not.Contain("ann@x"));
        Assert.That(feed, Does.Match("index-define.*users/later").And.Match("index-drop.*users/later"));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task Each_change_has_one_record_that_names_its_user_and_no_secret()
    {
        await using LoomStore store = await OpenAsync();
        await PutAsync(store.As(LoomIdentity.Anonymous), "open");
        await Users.EnableAsync(store);
        AuthToken token = await store.Auth.AuthenticateAsync("ann", "ann's secret");
        ILoomReplica ann = store.As(LoomIdentity.FromToken(token.Text));
        ILoomReplica root = store.As(LoomIdentity.FromUser("root"));
        await PutAsync(ann, "a/1", "a/2");
        await ann.TransactAsync(
            new Transaction(
                [],
                [
                    new PutOperation(Bytes("b"), Bytes("a secret value")),
                    new DeleteOperation(KeyRange.Single(Bytes("a/1"))),
                ],
                []
            )
        );
        await ann.Leases.GrantAsync(TimeSpan.FromHours(1), new LeaseId(0xAB));
        await ann.PutAsync(Bytes("held"), default, new LeaseId(0xAB));
        await ann.Leases.KeepAliveAsync(new LeaseId(0xAB));
        await ann.Leases.RevokeAsync(new LeaseId(0xAB));
        await ann.DeleteAsync(KeyRange.Prefix("nothing"));
        AssertRefused(
            async () => await ann.PutAsync(Bytes("c"), default, new LeaseId(0xAB)),
            LoomErrorCode.LeaseNotFound
        );
        Revision last = (await root.DeleteAsync(KeyRange.Prefix("a/"))).Revision;
        await root.Maintenance.CompactAsync(new Revision(3));
        await root.Maintenance.RaiseAlarmAsync(AlarmKind.NoSpace, new MemberId(0x1F));
        await root.Maintenance.DisarmAlarmAsync(AlarmKind.NoSpace, new MemberId(0x1F));
        await root.Auth.ChangePasswordAsync("ann", "a new secret");
        await root.Auth.RevokePermissionAsync("all", KeyRange.All);
        await root.Auth.RevokeRoleAsync("ann", "all");
        await root.Auth.DeleteRoleAsync("all");
        await root.Auth.DeleteUserAsync("ann");
        await root.Auth.DisableAsync();

        List<AuditRecord> records = await ReadAsync(store);
        Assert.That(
            string.Join('\n', records.Select(Line)),
            Is.EqualTo(
                """
                Anonymous put +open
                Host user-add user=root
                Host user-grant-role user=root role=root
                Host user-add user=ann
                Host role-add role=all
                Host role-grant-permission role=all permission=readwrite key=\x00 end=\x00
                Host user-grant-role user=ann role=all
                Host auth-enable
                ann login
                ann put +a/1
                ann put +a/2
                ann txn +b -a/1
                ann lease-grant lease=ab seconds=3600
                ann put +held
                ann lease-revoke lease=ab -held
                root delete -a/2
                root compact revision=3
                root alarm-raise alarm=nospace member=1f
                root alarm-disarm alarm=nospace member=1f
                root user-password user=ann
                root role-revoke-permission role=all key=\x00 end=\x00
                root user-revoke-role user=ann role=all
                root role-delete role=all
                root user-delete user=ann
                root auth-disable
                """
            )
        );
        Assert.That(records.Single(record => record.Operation == "delete").Revision, Is.EqualTo(last));
        Assert.That(
            await LinesAsync(
                store,
                new()
                {
                    User = "ann",
                    KeyPrefix = "a/",
                    AfterCursor = records[9].Cursor,
                }
            ),
            Is.EqualTo((string[])["ann put +a/2", "ann txn -a/1"])
        );
        Assert.That(await ReadAsync(store, new() { Since = records[^1].Time.AddHours(1) }), Is.Empty);
        Assert.That(await ReadAsync(store, new() { Since = records[0].Time.AddHours(-1) }), Has.Count.EqualTo(25));
        Assert.That(
            await File.ReadAllTextAsync(Directory.GetFiles(Folder).Single()),
            Does.Contain("a/2").And.Not.Contain("secret").And.Not.Contain("$2a$")
        );
        AssertRefused(() => ReadAsync(store, new() { AfterCursor = "12" }), LoomErrorCode.InvalidRequest);
    }

    [Test]
    public void Each_kind_of_command_leaves_a_record_but_those_that_keep_something_alive()
    {
        WriteBatch batch = new();
        batch.Delete(Bytes("a"));

        Assert.That(
            Kinds
                .Of(typeof(Command))
                .Cast<Command>()
                .Where(command => AuditChange.Of(command, batch) is null)
                .Select(command => command.GetType()),
            Is.EquivalentTo((Type[])[typeof(LeaseRenewCommand), typeof(TokenUseCommand)])
        );
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_follower_sees_the_end_of_a_lease_and_ends_when_it_is_root_no_more()
    {
        using CancellationTokenSource limit = new(TimeSpan.FromMinutes(2));
        await using LoomStore store = await OpenAsync();
        await Users.EnableAsync(store);
        ILoomReplica ann = store.As(LoomIdentity.FromUser("ann"));
        AssertRefused(() => ReadAsync(ann), LoomErrorCode.PermissionDenied);
        AssertRefused(() => ReadAsync(store.As(LoomIdentity.Anonymous)), LoomErrorCode.AuthenticationRequired);
        await store.Auth.GrantRoleAsync("ann", "root");
        AuditQuery query = new() { Follow = true, AfterCursor = (await ReadAsync(ann))[^1].Cursor };
        await using IAsyncEnumerator<AuditRecord> feed = ann
            .Diagnostics.ReadAuditAsync(query)
            .GetAsyncEnumerator(limit.Token);

        await store.Leases.GrantAsync(TimeSpan.FromSeconds(2), new LeaseId(7));
        Assert.That(await NextLineAsync(feed), Does.StartWith("Host lease-grant lease=7"));
        Assert.That(await NextLineAsync(feed), Is.EqualTo("Cluster lease-expire lease=7"));

        await store.Auth.RevokeRoleAsync("ann", "root");
        AssertRefused(() => NextLineAsync(feed), LoomErrorCode.PermissionDenied);
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_large_delete_comes_in_parts_between_which_a_reader_can_go_on()
    {
        await using LoomStore store = await OpenAsync();
        string[] keys = [.. Enumerable.Range(100, 100).Select(i => i + new string('k', 4000))];
        await Task.WhenAll(keys.Select(key => PutAsync(store, key)));
        await store.DeleteAsync(KeyRange.All);

        AuditRecord[] parts = [.. (await ReadAsync(store)).Where(record => record.Operation == "delete")];

        Assert.That(parts, Has.Length.EqualTo(6).And.All.Property("Revision").EqualTo(new Revision(102)));
        Assert.That(
            parts.SelectMany(part => part.DeletedKeys).Select(key => key.ToArray()),
            Is.EqualTo(keys.Select(Bytes))
        );
        Assert.That(
            (await ReadAsync(store, new() { AfterCursor = parts[1].Cursor })).Select(Whole),
            Is.EqualTo(parts[2..].Select(Whole))
        );
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task All_members_have_one_feed_and_a_snapshot_leaves_a_gap_that_another_member_fills()
    {
        await using InProcessCluster<LoomStore> cluster = await StoreKind.StartThreeAsync(options =>
            (options.AuditRetentionBytes, options.SnapshotCount, options.SnapshotCatchUpEntries) = (64 << 20, 20, 0)
        );
        await PutAsync(cluster[0], "a");
        LoomMember added = await cluster[1]
            .Cluster.AddMemberAsync("m3", ["http://127.0.0.1:1"], "dc3", MemberRole.Learner);
        await cluster[1].Cluster.RemoveMemberAsync(added.Id);
        await PutAsync(cluster[2], "b");
        List<AuditRecord> first = await ReadAllAsync(cluster[0]);
        first = first[..(first.FindIndex(record => Line(record) == "Host put +b") + 1)];
        Assert.That(first.Select(Line), Has.Some.StartWith("Unknown members").And.Some.Contain("m3@dc3 learner"));
        Assert.That((await ReadAllAsync(cluster[1])).Take(first.Count).Select(Whole), Is.EqualTo(first.Select(Whole)));
        Assert.That((await ReadAllAsync(cluster[2])).Take(first.Count).Select(Whole), Is.EqualTo(first.Select(Whole)));

        // A member that has cut its log and then loses its records needs a snapshot.
        for (int checkpoints = 0; checkpoints < 4; checkpoints++)
        {
            for (long last = cluster[2].Status.Raft.CheckpointIndex; cluster[2].Status.Raft.CheckpointIndex == last; )
            {
                await PutAsync(cluster[2], "filler");
            }
        }

        AuditQuery rest = new() { AfterCursor = (await ReadAsync(cluster[2]))[^1].Cursor, KeyPrefix = "" };
        await cluster.StopAsync(2);
        Directory.Delete(Path.Combine(cluster.DirectoryOf("m2"), "records"), recursive: true);
        await PutAsync(cluster[0], "missed");
        await cluster[1].ReadBarrierAsync();
        await cluster.StartAsync(2);
        await Wait.UntilAsync(() => cluster[2].Status.Revision == cluster[0].Status.Revision);
        await PutAsync(cluster[0], "after");

        Assert.That(
            await LinesAsync(cluster[2], rest),
            Is.EqualTo((string[])["gap reason=snapshot", "Host put +after"])
        );
        Assert.That(await LinesAsync(cluster[1], rest), Is.EqualTo((string[])["Host put +missed", "Host put +after"]));
    }
}
