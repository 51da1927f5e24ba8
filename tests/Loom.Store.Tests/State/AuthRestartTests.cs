using System.Text;
using Loom.Store.Apply;
using Loom.Store.Tests.Snapshots;
using Loom.Store.Tests.Storage;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.State;

/// <summary>
/// Users, roles and tokens of real stores on a real disk: from a checkpoint, from the log above one, from a backup, and
/// on all members of a cluster.
/// </summary>
internal sealed class AuthRestartTests
{
    private const string Password = "secret";
    private const long Lease = 77;
    private string root = "";

    [SetUp]
    public void CreateRoot() => root = Directory.CreateTempSubdirectory("loom-auth-").FullName;

    [TearDown]
    public void DeleteRoot() => Directory.Delete(root, recursive: true);

    [Test]
    public async Task A_closed_store_has_its_users_again()
    {
        LoomOptions options = One("closed");
        await using (LoomStore first = await LoomStore.OpenAsync(options))
        {
            await FillAsync(first);
        }

        await using LoomStore again = await LoomStore.OpenAsync(options);
        await CheckAsync(again);
    }

    /// <summary>
    /// A checkpoint in the middle, changes above it, and no orderly end. The token of the log that is replayed stands
    /// for its user still; the one of before the checkpoint may be forgotten, and is not another's.
    /// </summary>
    [Test]
    [Category(Tier.Slow)]
    public async Task A_store_that_died_has_its_users_again()
    {
        LoomOptions options = One("live");
        options.SnapshotCount = 6;
        await using LoomStore live = await LoomStore.OpenAsync(options);
        await FillAsync(live);
        string token = (await live.Auth.AuthenticateAsync("ann", Password)).Text;
        CheckpointDirectory.CopyAtRest(options.DataDirectory, Path.Combine(root, "copy"));
        await using LoomStore again = await LoomStore.OpenAsync(One("copy"));
        ILoomStore ann = again.As(LoomIdentity.FromToken(token));
        try
        {
            await ann.PutAsync(B("a/1"), B("v"));
        }
        catch (LoomException exception) when (exception.Code == LoomErrorCode.InvalidToken) { }

        await CheckAsync(again);
    }

    [Test]
    public async Task A_restored_backup_has_its_users_and_none_of_its_tokens()
    {
        string backup = Path.Combine(root, "backup");
        string token;
        await using (LoomStore first = await LoomStore.OpenAsync(One("first")))
        {
            await FillAsync(first);
            token = (await first.Auth.AuthenticateAsync("ann", Password)).Text;
            await using FileStream file = File.Create(backup);
            await using Stream stream = await first.Maintenance.OpenBackupAsync();
            await stream.CopyToAsync(file);
        }

        using (LoomStateMachine installed = await RestoredState.OpenAsync(backup))
        {
            Assert.That(
                (installed.Current.Auth.State.IsEnabled, installed.Current.Auth.State.Users.Count),
                Is.EqualTo((true, 2)),
                "as a member that takes a snapshot has it"
            );
        }

        await LoomBackup.RestoreAsync(backup, One("restored"));
        await using LoomStore restored = await LoomStore.OpenAsync(One("restored"));
        Assert.That(
            (
                await Assert.ThrowsAsync<LoomException>(async () =>
                    await restored.As(LoomIdentity.FromToken(token)).GetAsync(B("a/1"), ReadConsistency.Linearizable)
                )
            )!.Code,
            Is.EqualTo(LoomErrorCode.InvalidToken)
        );
        await CheckAsync(restored);
    }

    /// <summary>
    /// Goal: a token counts on every member from the moment at which it was given, and a change of users holds on every
    /// member for linearizable reads and for writes after it. Method: three members; what one gives or takes away,
    /// another is asked for at once.
    /// </summary>
    [Test]
    [Category(Tier.Slow)]
    public async Task All_members_know_a_token_at_once_and_what_was_taken_away_is_gone_on_all()
    {
        await using InProcessCluster<LoomStore> cluster = await OpenThreeAsync(TimeSpan.FromMinutes(5));
        await FillAsync(cluster[0]);
        for (int round = 0; round < 12; round++)
        {
            LoomStore here = cluster[round % 3],
                there = cluster[(round + 1) % 3],
                third = cluster[(round + 2) % 3];
            ILoomStore ann = there.As(
                LoomIdentity.FromToken((await here.Auth.AuthenticateAsync("ann", Password)).Text)
            );
            await ann.PutAsync(B("a/1"), B("v"));
            await ann.GetAsync(B("a/1"), ReadConsistency.Local);
            await here.Auth.RevokeRoleAsync("ann", "r");
            await DeniedAsync(() => ann.PutAsync(B("a/1"), B("w")), LoomErrorCode.PermissionDenied);
            await DeniedAsync(
                () => ann.GetAsync(B("a/1"), ReadConsistency.Linearizable),
                LoomErrorCode.PermissionDenied
            );
            await third.Auth.GrantRoleAsync("ann", "r");
            await ann.PutAsync(B("a/1"), B("x"));
            Assert.That(
                (await ann.GetAsync(B("a/1"), ReadConsistency.Linearizable))!.Value.ToArray(),
                Is.EqualTo(B("x"))
            );
        }

        // One may be an entry ahead for a moment.
        Assert.That(
            () => cluster.Running.Select(store => store.Status.Raft.ApplyHash).Distinct().Count(),
            Is.EqualTo(1).After(60_000, 10),
            "the same state on all"
        );
    }

    /// <summary>
    /// Goal: a client that used one member for long finds its token alive on the next, when the first one fails.
    /// Method: a token of four seconds, used on one member for ten.
    /// </summary>
    [Test]
    [Category(Tier.Full)]
    public async Task A_token_in_use_on_one_member_lives_on_all()
    {
        await using InProcessCluster<LoomStore> cluster = await OpenThreeAsync(TimeSpan.FromSeconds(4));
        await FillAsync(cluster[0]);
        LoomIdentity ann = LoomIdentity.FromToken((await cluster[0].Auth.AuthenticateAsync("ann", Password)).Text);
        for (long began = Environment.TickCount64; Environment.TickCount64 - began < 10_000; await Task.Delay(100))
        {
            await cluster[0].As(ann).GetAsync(B("a/1"), ReadConsistency.Local);
        }

        await cluster[1].As(ann).PutAsync(B("a/1"), B("v"));
        await cluster[2].As(ann).GetAsync(B("a/1"), ReadConsistency.Linearizable);
        await Task.Delay(TimeSpan.FromSeconds(10));
        foreach (LoomStore store in cluster.Running)
        {
            await DeniedAsync(() => store.As(ann).PutAsync(B("a/1"), B("v")), LoomErrorCode.InvalidToken);
        }
    }

    /// <summary>
    /// Goal: a token that had ended is not there again after a restart, however quiet the cluster was, and a living one
    /// is. Method: a token of ten seconds, of which its client is told that it has ended. The directory is copied then,
    /// as a process that dies leaves it, without a checkpoint behind the login, so the whole log is replayed.
    /// </summary>
    [Test]
    [Category(Tier.Slow)]
    public async Task A_token_that_has_ended_stays_ended_after_a_restart()
    {
        LoomOptions options = One("live"),
            copy = One("copy");
        options.AuthTokenTimeToLive = copy.AuthTokenTimeToLive = TimeSpan.FromSeconds(10);
        await using LoomStore live = await LoomStore.OpenAsync(options);
        await FillAsync(live);
        LoomIdentity ended = LoomIdentity.FromToken((await live.Auth.AuthenticateAsync("ann", Password)).Text);

        // Each look renews the token. So the pause exceeds its time to live, the clocks' margin and one sweep.
        Assert.That(
            async () => await live.As(ended).GetAsync(B("a/1"), ReadConsistency.Local),
            Throws
                .InstanceOf<LoomException>()
                .With.Property("Code")
                .EqualTo(LoomErrorCode.InvalidToken)
                .After(60_000, 15_000)
        );
        LoomIdentity alive = LoomIdentity.FromToken((await live.Auth.AuthenticateAsync("ann", Password)).Text);
        CheckpointDirectory.CopyAtRest(options.DataDirectory, Path.Combine(root, "copy"));
        await using LoomStore again = await LoomStore.OpenAsync(copy);
        await DeniedAsync(() => again.As(ended).PutAsync(B("a/1"), B("v")), LoomErrorCode.InvalidToken);
        await again.As(alive).PutAsync(B("a/1"), B("v"));
    }

    private static Task<InProcessCluster<LoomStore>> OpenThreeAsync(TimeSpan tokenTimeToLive)
    {
        ClusterLayout layout = ClusterLayout.OfVoters(3);
        StoreKind kind = new(options =>
        {
            options.ListenPeerUrls = layout[options.Name].PeerUrls;
            options.PasswordCost = 4;
            options.AuthTokenTimeToLive = tokenTimeToLive;
        });
        return kind.StartClusterAsync(layout);
    }

    private LoomOptions One(string name) => new() { DataDirectory = Path.Combine(root, name), PasswordCost = 4 };

    private static async Task FillAsync(LoomStore store)
    {
        await store.Auth.AddUserAsync("root", Password);
        await store.Auth.GrantRoleAsync("root", "root");
        await store.Auth.AddUserAsync("ann", Password);
        await store.Auth.AddUserAsync("gone", Password);
        await store.Auth.AddRoleAsync("r");
        await store.Auth.GrantPermissionAsync("r", new Permission(PermissionKind.ReadWrite, KeyRange.Prefix("a/")));
        await store.Auth.GrantPermissionAsync("r", new Permission(PermissionKind.Read, KeyRange.Single(B("b"))));
        await store.Auth.GrantRoleAsync("ann", "r");
        await store.Auth.EnableAsync();
        await store.PutAsync(B("b"), B("1"));
        await store.As(LoomIdentity.FromUser("ann")).Leases.GrantAsync(TimeSpan.FromDays(1), new LeaseId(Lease));
        await store.Auth.DeleteUserAsync("gone");
    }

    private static async Task CheckAsync(LoomStore store)
    {
        Assert.That((await store.Auth.GetStatusAsync()) is { IsEnabled: true, AuthRevision: 10 }, Is.True);
        Assert.That(
            store.Replica.Machine.ReadLeases(
                (leases, _) => leases.TryFind(Lease, out Loom.Store.State.Lease lease) ? lease.Owner : "none"
            ),
            Is.EqualTo("ann"),
            "whose lease it is"
        );
        Assert.That((await store.Auth.ListUsersAsync()).Names, Is.EqualTo(new[] { "ann", "root" }));
        Assert.That(
            (await store.Auth.GetRolePermissionsAsync("r")).Permissions.Select(one =>
                (one.Kind, Encoding.UTF8.GetString(one.Range.Start.Span))
            ),
            Is.EqualTo(new[] { (PermissionKind.ReadWrite, "a/"), (PermissionKind.Read, "b") })
        );
        await DeniedAsync(
            () => store.As(LoomIdentity.Anonymous).GetAsync(B("b"), ReadConsistency.Linearizable),
            LoomErrorCode.AuthenticationRequired
        );
        await DeniedAsync<AuthToken>(
            async () => await store.Auth.AuthenticateAsync("gone", Password),
            LoomErrorCode.AuthenticationFailed
        );
        ILoomStore ann = store.As(LoomIdentity.FromToken((await store.Auth.AuthenticateAsync("ann", Password)).Text));
        Assert.That((await ann.GetAsync(B("b"), ReadConsistency.Linearizable))!.Value.ToArray(), Is.EqualTo(B("1")));
        await ann.PutAsync(B("a/1"), B("v"));
        await DeniedAsync(() => ann.PutAsync(B("b"), B("2")), LoomErrorCode.PermissionDenied);
    }

    private static async Task DeniedAsync(Func<Task> call, LoomErrorCode code) =>
        Assert.That((await Assert.ThrowsAsync<LoomException>(async () => await call()))!.Code, Is.EqualTo(code));

    private static async Task DeniedAsync<T>(Func<ValueTask<T>> call, LoomErrorCode code) =>
        Assert.That((await Assert.ThrowsAsync<LoomException>(async () => await call()))!.Code, Is.EqualTo(code));

    private static byte[] B(string text) => Encoding.UTF8.GetBytes(text);
}
