namespace Loom.Store.Tests.Events;

internal static class Users
{
    /// <summary>Enables users: root, and ann, who may read and write every key.</summary>
    public static async Task EnableAsync(LoomStore store)
    {
        await store.Auth.AddUserAsync("root", "root's secret");
        await store.Auth.GrantRoleAsync("root", "root");
        await store.Auth.AddUserAsync("ann", "ann's secret");
        await store.Auth.AddRoleAsync("all");
        await store.Auth.GrantPermissionAsync("all", new Permission(PermissionKind.ReadWrite, KeyRange.All));
        await store.Auth.GrantRoleAsync("ann", "all");
        await store.Auth.EnableAsync();
    }
}
