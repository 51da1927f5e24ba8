using System.Text.Json.Nodes;
using Loom.Server.Etcd;
using Loom.Server.Etcd.Tokens;
using Loom.Shared;
using Loom.Store;

namespace Loom.AspNetCore.Page;

/// <summary>The page's user gets the same token as any client of etcd's API. Both calls need a quorum.</summary>
internal sealed class PageLogin(IServiceProvider services)
{
    private const int MostGrants = 200;

    private readonly RefusedLogins refused = services.GetRequiredService<RefusedLogins>();
    private readonly SignedTokens? signed = services.GetService<SignedTokens>();

    /// <summary>The ranges that a user may read. The store tells them only to that user, and to root.</summary>
    public static async Task<JsonObject> GrantsAsync(PageCall call)
    {
        List<KeyRange> ranges = [];
        AuthNames roles = await call.Store.Auth.GetUserAsync(call.Text("user"), call.Token).ConfigureAwait(false);
        foreach (string name in roles.Names.TakeWhile(_ => ranges.Count < MostGrants))
        {
            AuthPermissions role = await call.Store.Auth.GetRoleAsync(name, call.Token).ConfigureAwait(false);
            ranges.AddRange(role.Permissions.Where(may => may.Kind != PermissionKind.Write).Select(may => may.Range));
        }

        return new JsonObject
        {
            ["rows"] = PageCall.List(
                ranges
                    .Distinct()
                    .Take(MostGrants)
                    .Select(range => new JsonObject
                    {
                        ["start"] = PageCall.Base64(range.Start),
                        ["end"] = PageCall.Base64(range.End),
                    })
            ),
        };
    }

    public async Task<JsonObject> LogInAsync(PageCall call, ConnectionInfo connection)
    {
        (string user, string password) = (call.Text("user"), call.Text("password"));
        string origin = connection.RemoteIpAddress is { } address
            ? UnfinishedHandshakes<object>.NetworkOf(address).ToString()
            : "";
        LoomAuth auth = call.Store.Auth;
        try
        {
            if (signed is null)
            {
                AuthToken token = await auth.AuthenticateAsync(user, password, origin, call.Token)
                    .ConfigureAwait(false);
                return new JsonObject { ["token"] = token.Text };
            }

            signed.RequireIssuer();
            AuthStatus right = await auth.CheckPasswordAsync(user, password, origin, call.Token).ConfigureAwait(false);
            return new JsonObject { ["token"] = signed.Issue(user, right.AuthRevision) };
        }
        catch (LoomException wrong)
            when (wrong.Code is LoomErrorCode.AuthenticationFailed or LoomErrorCode.NoPasswordUser)
        {
            refused.Add(user, $"the page at {connection.RemoteIpAddress}");
            throw;
        }
    }
}
