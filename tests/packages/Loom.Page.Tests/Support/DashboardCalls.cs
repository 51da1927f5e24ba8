using System.Text;
using Loom.TestSupport;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;

namespace Loom.Page.Tests.Support;

/// <summary>The stores, addresses and users of a cluster whose members are of <see cref="DashboardKind"/>.</summary>
internal static class DashboardCalls
{
    public const string Password = "a password";

    public static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    public static ILoomReplica Store(this InProcessCluster<WebApplication> cluster, string name) =>
        cluster[name].Services.GetRequiredService<ILoomReplica>();

    /// <summary>Returns the address of a member's dashboard.</summary>
    public static string Url(this InProcessCluster<WebApplication> cluster, string name) =>
        $"http://{cluster.Layout.EndpointOf(name)}{((DashboardKind)cluster.Kind).Prefix}/loom";

    /// <summary>Enables the users root and ann. Ann's role "app" may read the keys under app/.</summary>
    public static async Task AddUsersAsync(this InProcessCluster<WebApplication> cluster, string name)
    {
        ILoomAuth auth = cluster.Store(name).Auth;
        await auth.AddUserAsync("root", Password);
        await auth.AddRoleAsync("root");
        await auth.GrantRoleAsync("root", "root");
        await auth.AddUserAsync("ann", Password);
        await auth.AddRoleAsync("app");
        await auth.GrantPermissionAsync("app", new Permission(PermissionKind.Read, KeyRange.Prefix("app/")));
        await auth.GrantRoleAsync("ann", "app");
        await auth.EnableAsync();
    }
}
