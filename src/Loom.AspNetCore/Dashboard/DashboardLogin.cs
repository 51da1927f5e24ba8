using System.Net;
using System.Text.Json.Nodes;
using Loom.AspNetCore.Calls;
using Loom.AspNetCore.Calls.Admission;

namespace Loom.AspNetCore.Dashboard;

/// <summary>
/// Logs a user of the dashboard in. The user gets the same token as any other client. Without a quorum, the
/// token is valid only on this member.
/// </summary>
internal sealed class DashboardLogin(Logins logins)
{
    private const int MostGrants = 200;

    /// <summary>
    /// Returns the key ranges that <c>user</c> may read. The store reveals them only to that user and to root.
    /// </summary>
    public static async Task<JsonObject> GrantsAsync(DashboardCall call)
    {
        List<KeyRange> ranges = [];
        AuthNames roles = await call.Store.Auth.GetUserRolesAsync(call.Text("user"), call.Token);
        foreach (string name in roles.Names.TakeWhile(_ => ranges.Count < MostGrants))
        {
            AuthPermissions role = await call.Store.Auth.GetRolePermissionsAsync(name, call.Token);
            ranges.AddRange(role.Permissions.Where(may => may.Kind != PermissionKind.Write).Select(may => may.Range));
        }

        return new JsonObject
        {
            ["rows"] = DashboardCall.List(
                ranges
                    .Distinct()
                    .Take(MostGrants)
                    .Select(range => new JsonObject
                    {
                        ["start"] = DashboardCall.Base64(range.Start),
                        ["end"] = DashboardCall.Base64(range.End),
                    })
            ),
        };
    }

    public async Task<JsonObject> LogInAsync(DashboardCall call, HttpContext context)
    {
        IPAddress? from = context.Connection.RemoteIpAddress;
        LoginRequest request = new(call.Text("user"), call.Text("password"), from, $"the page at {from}")
        {
            AllowsLocal = true,
            Ticket = CallTicket.Of(context),
        };
        AuthToken token = await logins.LogInAsync(call.Store.Auth, request, call.Token);
        return new JsonObject { ["token"] = token.Text };
    }
}
