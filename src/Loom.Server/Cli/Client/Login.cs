using Grpc.Core;
using Loom.Client.Calls;
using Loom.Client.Connections;
using Loom.Client.Protos;
using Loom.Etcd.Protos;

namespace Loom.Server.Cli.Client;

/// <summary>
/// Works out the credentials of the user who runs a command, for a cluster that requires authentication.
/// </summary>
internal static class Login
{
    /// <summary>
    /// Returns the credentials for "NAME:PASSWORD", for a name with a separate password, or for a name alone, whose
    /// password it gets from <paramref name="ask"/>. With <paramref name="isForEtcd"/>, they log in by etcd's API.
    /// </summary>
    public static Credentials Of(string user, string password, Func<string, string?> ask, bool isForEtcd = false)
    {
        if (user.Length == 0)
        {
            return password.Length == 0
                ? new Credentials(token: null)
                : throw CommandException.Usage("a password is given, and no user", "write --user NAME");
        }

        int colon = user.IndexOf(':', StringComparison.Ordinal);
        if (colon >= 0 && password.Length > 0)
        {
            throw CommandException.Usage(
                "two passwords are given, one with --user and one with --password",
                "leave one of them out"
            );
        }

        if (colon == 0)
        {
            throw CommandException.Usage("--user has no name", "write --user NAME:PASSWORD");
        }

        return colon > 0 ? With(user[..colon], user[(colon + 1)..])
            : password.Length > 0 ? With(user, password)
            : With(
                user,
                ask($"Password of {user}: ")
                    ?? throw CommandException.Usage(
                        $"no password is given for {user}",
                        "write --user NAME:PASSWORD, or --password, or set LOOM_PASSWORD; on a terminal it is asked for"
                    )
            );

        // Status and doctor must work on a member without a quorum, so they need a local login.
        Credentials With(string name, string secret) =>
            new(token: null, name, secret) { AllowsLocalLogin = true, OtherLogin = isForEtcd ? LogInAtEtcd : null };
    }

    /// <summary>Starts etcd's call Authenticate, and presents its response as that of Loom's login.</summary>
    private static AsyncUnaryCall<LogInResponse> LogInAtEtcd(
        ServerConnection server,
        LogInRequest request,
        CallOptions options
    )
    {
        AsyncUnaryCall<AuthenticateResponse> call = new Auth.AuthClient(server.Invoker).AuthenticateAsync(
            new() { Name = request.User, Password = request.Password },
            options
        );
        return new(ResponseAsync(), call.ResponseHeadersAsync, call.GetStatus, call.GetTrailers, call.Dispose);

        async Task<LogInResponse> ResponseAsync() => new() { Token = (await call).Token };
    }
}
