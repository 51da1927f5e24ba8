using Loom.Raft.Model;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests;

/// <summary>Goal: a client gets pages from a server of 0.9, which has no call for the key of cursors.</summary>
/// <remarks>The server supports only the first feature level. That is a setting of the whole process.</remarks>
[NonParallelizable]
internal sealed class OlderServerTests
{
    [SetUp]
    public void LowerTheLevel() => FeatureLevel.Newest = FeatureLevel.First;

    [TearDown]
    public void RestoreTheLevel() => FeatureLevel.Newest = FeatureLevel.Latest;

    [Test]
    [Category(Tier.Slow)]
    public async Task A_user_needs_the_secret_of_cursors_and_then_makes_the_same_ones_as_a_newer_server()
    {
        await using TestServer server = await new TestServer().StartAsync();
        ILoomAuth auth = server.Store.Auth;
        LoomMap<int, int> numbers = server.Store.Map<int, int>("numbers");
        await numbers.LoadAsync([1, 2], number => number);
        await auth.AddUserAsync("root", password: null);
        await auth.GrantRoleAsync("root", "root");
        await auth.AddUserAsync("ann", "another password");
        await auth.AddRoleAsync("team");
        await auth.GrantPermissionAsync("team", new(PermissionKind.Read, KeyRange.Prefix("numbers/")));
        await auth.GrantRoleAsync("ann", "team");
        await auth.EnableAsync();
        AuthToken token = await auth.AuthenticateAsync("ann", "another password");
        await using LoomClient client = server.Connect();
        LoomMap<int, int> remote = client.As(LoomIdentity.FromToken(token.Text)).Map<int, int>("numbers");
        await Assert.ThatAsync(
            () => remote.ToPageAsync(1),
            ErrorCode.IsThrown(LoomErrorCode.FeatureNotSupported).And.Message.Contains("loom/cursor-secret")
        );

        await auth.GrantPermissionAsync("team", new(PermissionKind.ReadWrite, KeyRange.Single("loom/cursor-secret")));
        Page<int> first = await remote.ToPageAsync(1);

        Assert.That((await numbers.ToPageAsync(1, first.NextCursor)).Items, Is.EqualTo([2]));
    }
}
