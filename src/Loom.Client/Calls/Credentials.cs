using System.Diagnostics.CodeAnalysis;
using Grpc.Core;
using Loom.Client.Connections;
using Loom.Client.Protos;
using Loom.Client.Translation;

namespace Loom.Client.Calls;

/// <summary>
/// The identity of a caller: a user with a password, a token, or neither. With a password it logs in at the first call,
/// and again when the server refuses the token. A client certificate is not kept here, because it belongs to the
/// connection.
/// </summary>
[SuppressMessage(
    "Design",
    "CA1001",
    Justification = "Nothing asks the semaphore for a wait handle, so it holds nothing."
)]
internal sealed class Credentials(string? token, string? user = null, string? password = null)
{
    private readonly SemaphoreSlim loggingIn = new(1, 1);
    private Metadata? headers;
    private string? borrowed;

    /// <summary>
    /// Whether the caller accepts a token that is valid only on the server that issued it, which a server without a
    /// quorum can give. If true, the caller also calls a server that has no data yet without logging in.
    /// </summary>
    public bool AllowsLocalLogin { get; init; }

    /// <summary>
    /// The RPC that logs in at a server which does not speak Loom's protocol, or null for a server of Loom. Only
    /// <c>loom import</c> sets it, for the etcd from which it reads.
    /// </summary>
    public Rpc<LogInRequest, LogInResponse>? OtherLogin { get; init; }

    public bool HasPassword => password is not null;

    /// <summary>The token that was passed to the constructor, or null. It is not the token of a login.</summary>
    public string? Token => token;

    /// <summary>The headers that each call carries, or null if <see cref="LogInAsync"/> must be called first.</summary>
    public Metadata? Headers => Volatile.Read(ref headers);

    /// <summary>Exchanges the password for a token. It does not keep the token.</summary>
    public ValueTask<LogInResponse> AuthenticateAsync(CallRunner runner, ClientCall call) =>
        runner.RunAsync(
            call,
            new Credentials(token: null),
            new LogInRequest { User = user, Password = password },
            (server, request, options) =>
                (OtherLogin ?? CallLogIn)(
                    server,
                    request,
                    AllowsLocalLogin
                        ? options.WithHeaders([.. options.Headers!, new(CallMetadata.AllowLocalLogin, "true")])
                        : options
                )
        );

    /// <summary>
    /// Returns a copy of these credentials for another client. That client tries the current token first, which saves a
    /// login.
    /// </summary>
    public Credentials Lend() =>
        new(token, user, password)
        {
            AllowsLocalLogin = AllowsLocalLogin,
            OtherLogin = OtherLogin,
            borrowed = Headers?.GetValue("token"),
        };

    /// <summary>
    /// Returns the headers for a call, and logs in first if that is needed. Only one call at a time logs in, because
    /// checking a password costs the server tens of milliseconds.
    /// </summary>
    public async ValueTask<Metadata> LogInAsync(CallRunner runner, ClientCall call)
    {
        string? known = token ?? borrowed;
        if (password is null || known is not null)
        {
            return headers = HeadersOf(known);
        }

        await call.EnterAsync(loggingIn).ConfigureAwait(false);
        try
        {
            return Headers
                ?? (headers = HeadersOf((await AuthenticateAsync(runner, call.Step()).ConfigureAwait(false)).Token));
        }
        catch (LoomException refusal) when (refusal.Code == LoomErrorCode.AuthNotEnabled)
        {
            return headers = HeadersOf(null);
        }
        catch (LoomException refusal) when (refusal.Code == LoomErrorCode.NotInitialized && AllowsLocalLogin)
        {
            return HeadersOf(null);
        }
        catch (LoomException refusal)
        {
            // If the response to the login is lost, the write that waits for the login has still not been sent.
            throw call.Fail(
                refusal.Outcome == WriteOutcome.Unknown
                    ? new LoomException(refusal.Code, refusal.Text, WriteOutcome.NotApplied, refusal.InnerException)
                    : refusal
            );
        }
        catch (OperationCanceledException)
        {
            throw call.Cancelled();
        }
        finally
        {
            loggingIn.Release();
        }
    }

    /// <summary>
    /// Returns whether a new login may help after a server has refused a call with the headers <paramref name="used"/>.
    /// If so, it drops the token that was refused, so that the next attempt logs in.
    /// </summary>
    public bool Renew(Metadata used, LoomErrorCode refusal)
    {
        // A server that is cut off cannot check a token that another server has issued.
        bool mayHelp =
            refusal is LoomErrorCode.InvalidToken or LoomErrorCode.AuthenticationRequired
            || (refusal == LoomErrorCode.NoQuorum && borrowed is not null);
        if (password is null || !mayHelp)
        {
            return false;
        }

        borrowed = null;
        if (Headers is { } own && own.GetValue("token") == used.GetValue("token"))
        {
            Interlocked.CompareExchange(ref headers, null, own);
        }

        return true;
    }

    private static AsyncUnaryCall<LogInResponse> CallLogIn(
        ServerConnection server,
        LogInRequest request,
        CallOptions options
    ) => new Users.UsersClient(server.Invoker).LogInAsync(request, options);

    private static Metadata HeadersOf(string? token) => token is null ? [] : [new("token", token)];
}
