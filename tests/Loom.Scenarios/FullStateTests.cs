using Loom.Core.Model;
using Loom.Scenarios.Processes;
using Loom.Store.State;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios;

/// <summary>
/// Users fill the catalog, the leases and the permissions until each is refused. Members with the heap of a container of
/// 1 GiB must still save that state, send it, and start with it (rule S4).
/// </summary>
[NonParallelizable]
[Category(Tier.Full)]
internal sealed class FullStateTests
{
    private const string Password = "a long password";
    private static readonly string[] Users = ["ann", "bob", "cyd", "dan", "eve"];

    [Test]
    public async Task A_state_at_all_its_limits_is_saved_sent_and_started_with()
    {
        using ProcessCluster cluster = Clusters.NewThree(null);
        foreach (MemberProcess member in cluster.Members)
        {
            member.Environment = new Dictionary<string, string> { ["DOTNET_GCHeapHardLimit"] = "30000000" };
        }

        await cluster.ServeAsync();
        await FillAsync(cluster);
        string[] asRoot = ["--endpoints", cluster.Members[0].Endpoint, "--user", $"root:{Password}"];
        string backup = Path.Combine(cluster.Root, "full.backup");

        CommandRun save = await CommandRun.OfAsync(["backup", "save", backup, .. asRoot]);
        Assert.That(save.Code, Is.Zero, save.Error);
        Assert.That(new FileInfo(backup).Length, Is.GreaterThan(48 << 20));
        CommandRun doctor = await CommandRun.OfAsync(["doctor", .. asRoot]);
        Assert.That(doctor.Output, Does.Contain("catalog-near-limit").And.Contain("the user ann"));

        // One member needs a snapshot, and then another starts from its checkpoint.
        MemberProcess emptied = cluster.Members[2];
        emptied.Kill();
        Directory.Delete(emptied.DataDirectory, recursive: true);
        cluster.Start(emptied);
        await cluster.WaitUntilServingAsync();
        cluster.Members[1].Kill();
        cluster.Start(cluster.Members[1]);
        await cluster.WaitUntilServingAsync();

        await using LoomClient client = Connect(emptied, "root");
        Assert.That(await client.Map<int, int>("innocent").GetAsync(1), Is.EqualTo(1));
        Assert.That(cluster.Outputs(), Does.Not.Contain(nameof(OutOfMemoryException)));
    }

    private static LoomClient Connect(MemberProcess member, string user) =>
        new(
            new LoomClientOptions
            {
                Endpoints = [member.ClientUrl],
                User = user,
                Password = Password,
            }
        );

    private static async Task FillAsync(ProcessCluster cluster)
    {
        await using (LoomClient open = Probes.ClientOf(cluster.Members))
        {
            await FillLeasesAsync(open);
            await AddUsersAsync(open.Auth);
            await Assert.ThatAsync(
                () => FillPermissionsAsync(open.Auth),
                ErrorCode.IsThrown(LoomErrorCode.AuthLimitExceeded)
            );
            await open.Auth.EnableAsync();
            cluster.RootPassword = Password;
        }

        foreach (string user in Users)
        {
            await using LoomClient client = Connect(cluster.Members[0], user);
            await Assert.ThatAsync(
                () => FillShapesAsync(client, user),
                ErrorCode.IsThrown(LoomErrorCode.TooManyShapes)
            );
        }

        await using LoomClient innocent = Connect(cluster.Members[0], "root");
        await innocent.Map<int, int>("innocent").PutAsync(1, 1);
    }

    private static Task FillLeasesAsync(LoomClient client) =>
        Parallel.ForAsync(
            0,
            LeaseTable.MaxLeases,
            new ParallelOptions { MaxDegreeOfParallelism = 256 },
            async (_, token) => await client.Leases.GrantAsync(TimeSpan.FromHours(1), cancellationToken: token)
        );

    private static async Task AddUsersAsync(ILoomAuth auth)
    {
        await auth.AddUserAsync("root", Password);
        await auth.GrantRoleAsync("root", "root");
        foreach (string user in Users)
        {
            await auth.AddUserAsync(user, Password);
            await auth.AddRoleAsync(user);
            await auth.GrantRoleAsync(user, user);
            await auth.GrantPermissionAsync(user, new(PermissionKind.ReadWrite, KeyRange.Prefix($"{user}/")));
        }
    }

    private static async Task FillPermissionsAsync(ILoomAuth auth)
    {
        await auth.AddRoleAsync("large");
        for (int number = 0; ; number++)
        {
            await auth.GrantPermissionAsync(
                "large",
                new(PermissionKind.Read, KeyRange.Single($"{number}".PadRight(60_000)))
            );
        }
    }

    /// <summary>Shapes that exist may grow further than new ones, so the user starts with small ones.</summary>
    private static async Task FillShapesAsync(LoomClient client, string user)
    {
        MapKeys[] maps = [.. Enumerable.Range(0, 64).Select(number => new MapKeys($"{user}/{number}"))];
        foreach (MapKeys map in maps)
        {
            await client.TransactAsync(StoredShape.Replace(map, default, new byte[1]));
        }

        foreach (MapKeys map in maps)
        {
            await client.TransactAsync(StoredShape.Replace(map, new byte[1], new byte[StoredShape.MaxBytes]));
        }
    }
}
