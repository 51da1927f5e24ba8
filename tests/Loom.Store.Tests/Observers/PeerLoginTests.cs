using Loom.TestSupport;
using NUnit.Framework;
using static Loom.Store.Tests.Observers.ObserverCalls;

namespace Loom.Store.Tests.Observers;

/// <summary>Goal: with authentication on, a peer port without certificates gives no data to a stranger (N9).</summary>
[Category(Tier.Slow)]
internal sealed class PeerLoginTests
{
    [Test]
    public async Task An_observer_needs_the_login_of_a_user_with_the_role_root()
    {
        await using InProcessCluster<LoomStore> cluster = await StartAsync();
        await cluster[0].Auth.AddUserAsync("ann", "secret");
        await EnableAsync(cluster);

        await IsRejectedAsync(await cluster.OpenObserverAsync("dc0"), "the observer has no login");
        await IsRejectedAsync(await LogInAsync(cluster, "root", "guess"), "password is wrong");
        await IsRejectedAsync(await LogInAsync(cluster, "ann", "secret"), "lacks the role root");

        // The advice of those errors.
        LoomStore observer = await LogInAsync(cluster, "root", "secret");
        await RetryAsync(() => observer.PutAsync("own", 1));
        Assert.That(observer.Get<int>("before"), Is.EqualTo(1));
    }

    [Test]
    public async Task Observers_from_before_must_log_in_and_a_new_password_cuts_them_off()
    {
        await using InProcessCluster<LoomStore> cluster = await StartAsync();
        LoomStore anonymous = await cluster.ObserveAsync(0);
        LoomStore known = await LogInAsync(cluster, "root", "secret");
        await RetryAsync(async () => await known.ReadBarrierAsync());

        await EnableAsync(cluster);
        Revision after = await cluster[0].PutAsync("after", 1);
        await Wait.UntilAsync(() => anonymous.Status.Raft.Failure is not null && known.Status.Revision >= after);
        Assert.That(anonymous.Status.Revision, Is.LessThan(after));
        Assert.That(
            () => anonymous.As(LoomIdentity.Anonymous).Get<int>("before"),
            ErrorCode.IsThrown(LoomErrorCode.MemberFailed).And.Message.Contains("LoomOptions.User")
        );

        await cluster[0].Auth.ChangePasswordAsync("root", "new");
        Revision later = await cluster[0].PutAsync("later", 1);
        await Wait.UntilAsync(() => HasProblem(known, "password is wrong"));
        Assert.That(known.Status.Revision, Is.LessThan(later));
    }

    [Test]
    public async Task A_program_cannot_take_a_members_place_but_an_emptied_or_added_member_joins()
    {
        await using InProcessCluster<LoomStore> cluster = await StartAsync();
        await EnableAsync(cluster);
        await cluster.StopAsync(2);

        // It knows all that is public: the token, and the list with which the cluster was formed.
        LoomOptions posing = new();
        cluster.Layout.Configure(posing, "m2");
        posing.DataDirectory = cluster.At("stranger");
        posing.ListenPeerUrls = [$"http://127.0.0.1:{FreePorts.Take()}"];
        await using (LoomStore stranger = await LoomStore.OpenAsync(posing))
        {
            await IsRejectedAsync(stranger, "authentication is enabled");
        }

        Directory.Delete(cluster.DirectoryOf("m2"), recursive: true);
        LoomStore emptied = await cluster.StartAsync(2);
        await Wait.UntilAsync(() => emptied.Status.KeyCount > 0, () => $"{emptied.Status.Raft}");

        InitialMember fourth = new("m3", "dc0", MemberRole.Standby, [$"http://127.0.0.1:{FreePorts.Take()}"]);
        await Wait.UntilAsync(() => cluster[0].Status.Configuration.Members.All(one => one.Role == MemberRole.Voter));
        await cluster[0].Cluster.AddMemberAsync(fourth.Name, fourth.PeerUrls, fourth.Datacenter, fourth.Role);
        await using LoomStore added = await LoomStore.OpenAsync(
            new LoomOptions
            {
                Name = fourth.Name,
                DataDirectory = cluster.At("added"),
                InitialCluster = [.. posing.InitialCluster, fourth],
                ClusterToken = posing.ClusterToken,
                JoinOnly = true,
            }
        );
        await Wait.UntilAsync(() => added.Status.KeyCount > 0, () => $"{added.Status.Raft}");
    }

    [Test]
    public async Task The_status_has_the_open_port_of_a_single_member_that_is_only_listed()
    {
        using ClusterLayout layout = ClusterLayout.OfVoters(1);
        string url = $"http://0.0.0.0:{FreePorts.Take()}";
        await using LoomStore store = await LoomStore.OpenAsync(
            new LoomOptions
            {
                Name = "m0",
                DataDirectory = layout.DirectoryOf("m0"),
                InitialCluster = [new InitialMember("m0", "dc", MemberRole.Voter, [url])],
                TrustedNetwork = true,
            }
        );

        Assert.That(store.Status.Raft.OpenPeerUrls, Is.EqualTo([url]));
    }

    private static async Task<InProcessCluster<LoomStore>> StartAsync()
    {
        InProcessCluster<LoomStore> cluster = await StoreKind.StartThreeAsync(options => options.PasswordCost = 4);
        await RetryAsync(() => cluster[0].PutAsync("before", 1));
        return cluster;
    }

    private static async Task EnableAsync(InProcessCluster<LoomStore> cluster)
    {
        await cluster[0].Auth.AddUserAsync("root", "secret");
        await cluster[0].Auth.GrantRoleAsync("root", "root");
        await cluster[0].Auth.EnableAsync();
        await Task.WhenAll(cluster.Names.Select(name => cluster[name].ReadBarrierAsync().AsTask()));
    }

    private static Task<LoomStore> LogInAsync(InProcessCluster<LoomStore> cluster, string user, string password) =>
        cluster.OpenObserverAsync("dc0", options =>
        {
            options.User = user;
            options.Password = password;
        });

    private static async Task IsRejectedAsync(LoomStore store, string reason)
    {
        await Wait.UntilAsync(() => HasProblem(store, reason), () => $"{store.Status.Raft.Problem}");
        Assert.That(store.Status.Raft.AppliedIndex, Is.Zero);
    }

    private static bool HasProblem(LoomStore store, string text) =>
        store.Status.Raft.Problem?.Contains(text, StringComparison.Ordinal) == true;
}
