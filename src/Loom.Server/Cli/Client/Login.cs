using System.Collections.Concurrent;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Loom.AspNetCore.Etcd;
using Loom.AspNetCore.Etcd.Protos;
using Loom.AspNetCore.Etcd.Translation;
using Loom.Server.Errors;
using Loom.Store;

namespace Loom.Server.Cli.Client;

/// <summary>
/// Who runs the command, for a cluster that asks: a name and a password, for which the first member that is reached
/// gives a token. It counts on all of them. A member without a quorum gives a token that counts only there.
/// </summary>
internal sealed class Login(string user, string password)
{
    // The tokens by the endpoint that gave them. Null: that endpoint does not know the shared token, and must give one.
    private readonly ConcurrentDictionary<string, string?> tokens = new(StringComparer.Ordinal);
    private string? shared;
    private bool isAsked = true;

    public string User => user;

    public string Password => password;

    /// <summary>"NAME:PASSWORD", or a name and the password apart, or a name whose password is asked for.</summary>
    public static Login? Of(string user, string password, Func<string, string?> ask)
    {
        if (user.Length == 0)
        {
            return password.Length == 0
                ? null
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

        return colon > 0 ? new Login(user[..colon], user[(colon + 1)..])
            : password.Length > 0 ? new Login(user, password)
            : new Login(
                user,
                ask($"Password of {user}: ")
                    ?? throw CommandException.Usage(
                        $"no password is given for {user}",
                        "write --user NAME:PASSWORD, or --password, or set LOOM_PASSWORD; on a terminal it is asked for"
                    )
            );
    }

    /// <summary>The token has expired: the next call gets a new one.</summary>
    public void Forget()
    {
        shared = null;
        tokens.Clear();
    }

    /// <summary>
    /// Whether a call failed because its member does not know the token of another one, as when it is cut off. True at
    /// most once for an endpoint: the next call logs in there.
    /// </summary>
    public bool NeedsOwnToken(string endpoint, RpcException failure) =>
        shared is not null
        && failure.Trailers.GetValue(EtcdError.CodeTrailer) is "LOOM1007" or "LOOM1067"
        && tokens.TryAdd(endpoint, null);

    /// <summary>The invoker whose calls show a token. A cluster on which authentication is not enabled needs none.</summary>
    /// <exception cref="CommandException">The password is wrong, or the member cannot be asked.</exception>
    public async Task<CallInvoker> SignAsync(CallInvoker invoker, CallOptions options, string endpoint)
    {
        string? token = tokens.TryGetValue(endpoint, out string? own) ? own : shared;
        token ??= isAsked ? await EnterAsync(invoker, options, endpoint) : null;
        return token is null
            ? invoker
            : invoker.Intercept(metadata =>
            {
                metadata.Add("token", token);
                return metadata;
            });
    }

    private async Task<string?> EnterAsync(CallInvoker invoker, CallOptions options, string endpoint)
    {
        try
        {
            AuthenticateResponse response = await new Auth.AuthClient(invoker).AuthenticateAsync(
                new AuthenticateRequest { Name = user, Password = password },
                options.WithHeaders(new Metadata { { Logins.AllowLocalHeader, "true" } })
            );
            shared = Logins.IsLocal(response.Token) ? shared : response.Token;
            return tokens[endpoint] = response.Token;
        }
        catch (RpcException exception)
            when (exception.StatusCode == StatusCode.FailedPrecondition
                && exception.Status.Detail == EtcdError.AuthNotEnabled
            )
        {
            isAsked = false;
            return null;
        }
        catch (RpcException exception) when (exception.StatusCode != StatusCode.Cancelled)
        {
            // Nothing of the command itself was sent. A member without data knows no users, and tells every caller its status.
            CommandException failure = RpcFailure.Translate(exception, write: false, endpoint);
            return failure.Code == LoomError.NameOf(LoomErrorCode.StateAwaited) ? null
                : failure.Code != "LOOM1007" ? throw failure
                : throw new CommandException(
                    ExitCode.NoQuorum,
                    $"{user} cannot log in, because {endpoint} has no quorum, and its version needs one for a login",
                    "ask another member; a client certificate (--cert, --key) and /metrics need no quorum",
                    "LOOM1007"
                );
        }
    }
}
