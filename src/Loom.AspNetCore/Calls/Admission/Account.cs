using System.Net;
using Loom.Platform.Tls;

namespace Loom.AspNetCore.Calls.Admission;

/// <summary>Says whom a call is charged to: its user, or its address if it has no user.</summary>
/// <param name="User">The name of the user, or null.</param>
/// <param name="Network">The IPv4 address or the IPv6 network of a caller without a user.</param>
internal readonly record struct Account(string? User, IPAddress? Network)
{
    public static Account OfUser(string name) => new(name, null);

    public static Account OfAddress(IPAddress? address) => new(null, UnfinishedHandshakes<object>.NetworkOf(address));

    public override string ToString() =>
        User is null ? $"the address {Network}" : $"the user {RefusedLogins.Plain(User)}";
}

/// <summary>Says who holds the memory of a large request or response.</summary>
/// <param name="Account">The account of the call, or null if the call has no ticket.</param>
/// <param name="Connection">The id of the call's connection.</param>
internal readonly record struct Holder(Account? Account, string Connection)
{
    public static Holder Of(HttpContext call) => new(CallTicket.Of(call)?.Account, call.Connection.Id ?? "");
}
