using Grpc.Core;
using Loom.Client.Protos.Etcd;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Security;

/// <summary>Calls of etcd's service Auth.</summary>
internal static class AuthCalls
{
    /// <summary>The user who manages the others, and the role that may do everything.</summary>
    public const string Root = "root";

    public static Task<T> ReadAuthAsync<T>(
        this CommandSession session,
        Func<Auth.AuthClient, CallOptions, AsyncUnaryCall<T>> call
    ) => session.Client.ReadAsync((invoker, options) => call(new Auth.AuthClient(invoker), options));

    public static Task<T> WriteAuthAsync<T>(
        this CommandSession session,
        Func<Auth.AuthClient, CallOptions, AsyncUnaryCall<T>> call
    ) => session.Client.WriteAsync((invoker, options) => call(new Auth.AuthClient(invoker), options));

    /// <summary>Makes one change, and says that it is done.</summary>
    public static async Task<int> ChangeAuthAsync<T>(
        this CommandSession session,
        AccessChangeOutput change,
        Func<Auth.AuthClient, CallOptions, AsyncUnaryCall<T>> call
    )
    {
        await session.WriteAuthAsync(call);
        session.Data.LineOrJson("OK", change);
        return ExitCode.Ok;
    }

    /// <summary>Without a password, only a client certificate names the user.</summary>
    public static AuthUserAddRequest NewUser(string name, string? password) =>
        new()
        {
            Name = name,
            Password = password ?? "",
            Options = new() { NoPassword = password is null },
        };

    public static void WriteNames(
        this CommandSession session,
        IReadOnlyList<string> names,
        Func<IEnumerable<NameOutput>, Shell.IJsonOutput> whole
    ) => session.Data.Records(names, name => new NameOutput(name), whole, ["NAME"], name => [name]);
}
