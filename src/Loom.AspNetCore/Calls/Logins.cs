using System.Net;
using System.Security.Cryptography;
using System.Threading.RateLimiting;
using Grpc.Core;
using Loom.AspNetCore.Calls.Admission;
using Loom.AspNetCore.Calls.Tokens;
using Loom.AspNetCore.Errors;
using Loom.Client.Translation;
using Loom.Platform;

namespace Loom.AspNetCore.Calls;

/// <summary>
/// Exchanges a password for a token, for the APIs and for the dashboard, and reads such tokens back.
/// </summary>
/// <remarks>A login needs a quorum, but operators need their tools most when there is none. So Loom's own tools may
/// fall back to a <i>local login</i>: this member checks the password against its own state, and signs a token that
/// only this process accepts (decision 0016).</remarks>
internal sealed class Logins(RefusedLogins refused, LoginPace pace, ILogger<Logins> log, SignedTokens? signed = null)
{
    private const string LocalPrefix = "local-";

    // How long a login waits for a quorum before it falls back. It needs a timeout, because a member notices the loss
    // of its quorum only after seconds, and a quorum with full disks commits no login at all.
    private static readonly TimeSpan QuorumTimeout = TimeSpan.FromSeconds(1);

    // The lifetime of a local token. Using the token does not extend it.
    private static readonly TimeSpan LocalTimeToLive = TimeSpan.FromMinutes(5);

    // How long a repeated wrong password waits for its refusal, so that a client which retries at once stays cheap.
    private static readonly TimeSpan RepeatDelay = TimeSpan.FromMilliseconds(250);

    private readonly WrongPasswords wrong = new();
    private readonly LogThrottle line = LogThrottle.EveryTenSeconds();

    // The signer of local tokens is lazy, because its key loads OpenSSL, and most members never need it.
    private readonly Lazy<SignedTokens> local = new(() =>
        new(TokenKey.Of("HS256", RandomNumberGenerator.GetBytes(32), null), LocalTimeToLive)
    );

    public static bool IsLocal(string token) => token.StartsWith(LocalPrefix, StringComparison.Ordinal);

    /// <summary>
    /// Returns the identity that a token stands for. An invalid token gives an identity to which the store grants no
    /// rights.
    /// </summary>
    public LoomIdentity Read(string token) =>
        (IsLocal(token) ? local.Value.Read(token[LocalPrefix.Length..]) : signed?.Read(token))
        ?? LoomIdentity.FromToken(token);

    /// <summary>
    /// Checks a password and returns a token. It falls back to a local login if the request allows that.
    /// </summary>
    /// <exception cref="LoomException">The password is wrong, or this member cannot check it.</exception>
    public async Task<AuthToken> LogInAsync(ILoomAuth auth, LoginRequest request, CancellationToken cancellationToken)
    {
        // Only a replica can check a password, and only a replica serves logins.
        LoomAuth ofReplica = (LoomAuth)auth;
        RateLimitLease? place = await EnterAsync(ofReplica, request, cancellationToken);
        long authRevision = ofReplica.LocalRevision;

        // A hash takes long enough for a flood to evict its call. The queue of passwords bounds such calls.
        request.Ticket?.Keep();
        try
        {
            return request.AllowsLocal
                ? await WithFallbackAsync(ofReplica, request, cancellationToken)
                : await WithQuorumAsync(ofReplica, request, cancellationToken);
        }
        catch (LoomException exception)
            when (exception.Code is LoomErrorCode.AuthenticationFailed or LoomErrorCode.NoPasswordUser)
        {
            refused.Add(request.User, request.Peer, request.From);

            // Of several logins with one wrong password, only the first is a guess. If users have changed meanwhile,
            // it is not known at which revision the password was wrong.
            if (authRevision != ofReplica.LocalRevision || wrong.TryAdd(request, authRevision, exception))
            {
                pace.Penalize(place);
                place = null;
            }

            throw;
        }
        finally
        {
            place?.Dispose();
        }
    }

    /// <summary>Waits for a place in which to check a password, and throws instead if that is known to be wrong.</summary>
    private async Task<RateLimitLease> EnterAsync(LoomAuth auth, LoginRequest request, CancellationToken token)
    {
        while (true)
        {
            if (wrong.Find(request, auth.LocalRevision) is not null)
            {
                await RefuseAgainAsync(auth, request, token);
            }

            // A login that was ahead in the queue may have had the same password.
            RateLimitLease place = await pace.EnterAsync(request, token);
            if (wrong.Find(request, auth.LocalRevision) is null)
            {
                return place;
            }

            place.Dispose();
        }
    }

    /// <summary>Refuses a password that was wrong before. It returns if users have changed since.</summary>
    private async Task RefuseAgainAsync(LoomAuth auth, LoginRequest request, CancellationToken token)
    {
        await Task.Delay(RepeatDelay, token);
        if (!request.AllowsLocal)
        {
            // Another member may just have made this very password the right one.
            await auth.CatchUpAsync(token);
        }

        if (wrong.Find(request, auth.LocalRevision) is { } error)
        {
            refused.Add(request.User, request.Peer, request.From);
            throw error;
        }
    }

    private async Task<AuthToken> WithQuorumAsync(LoomAuth auth, LoginRequest request, CancellationToken token)
    {
        if (signed is null)
        {
            return await auth.AuthenticateAsync(request.User, request.Password, request.Origin, token);
        }

        signed.RequireIssuer();
        AuthStatus right = await auth.CheckPasswordAsync(request.User, request.Password, request.Origin, token);
        return new AuthToken { Revision = right.Revision, Text = signed.Issue(request.User, right.AuthRevision) };
    }

    private async Task<AuthToken> WithFallbackAsync(LoomAuth auth, LoginRequest request, CancellationToken token)
    {
        using CancellationTokenSource timeout = CancellationTokenSource.CreateLinkedTokenSource(token);
        timeout.CancelAfter(QuorumTimeout);
        try
        {
            return await WithQuorumAsync(auth, request, timeout.Token);
        }
        catch (Exception exception) when (!token.IsCancellationRequested && IsUnavailable(exception))
        {
            AuthStatus right = await auth.CheckPasswordLocallyAsync(
                request.User,
                request.Password,
                request.Origin,
                token
            );
            if (line.TryTake())
            {
                log.LogWarning(
                    NodeEvents.LocalLogin,
                    "No quorum confirmed the login of {User} from {Peer} in time. This member checked the password against its own state",
                    RefusedLogins.Plain(request.User),
                    request.Peer
                );
            }

            return new AuthToken
            {
                Revision = right.Revision,
                Text = LocalPrefix + local.Value.Issue(request.User, right.AuthRevision),
            };
        }
    }

    private static bool IsUnavailable(Exception exception) =>
        exception
            is OperationCanceledException
                or OutcomeUnknownException
                or LoomException
                {
                    Code: LoomErrorCode.NoQuorum
                        or LoomErrorCode.LeaderChanged
                        or LoomErrorCode.DeadlineExceeded
                        or LoomErrorCode.NoSpace
                };
}

/// <summary>
/// The name, password and origin of one login. It is not a record, so that ToString cannot reveal the password.
/// </summary>
internal sealed class LoginRequest(string user, string password, IPAddress? address, string peer)
{
    public string User => user;

    public string Password => password;

    /// <summary>A description of the caller, for the log.</summary>
    public string Peer => peer;

    /// <summary>
    /// The network that the caller's IP address belongs to. Password checks are queued by network and served in turn,
    /// so that a flood of logins from one network cannot shut out the others.
    /// </summary>
    public string Origin => address is null ? "" : $"{From.Network}";

    /// <summary>The account of the caller's address.</summary>
    public Account From => Account.OfAddress(address);

    /// <summary>The ticket of the call that carries the login.</summary>
    public CallTicket? Ticket { get; init; }

    /// <summary>True if the caller accepts a token that is valid only on this member.</summary>
    public bool AllowsLocal { get; init; }

    /// <summary>Returns the login that a gRPC call carries.</summary>
    public static LoginRequest Of(string user, string password, ServerCallContext context)
    {
        HttpContext http = context.GetHttpContext();
        return new(user, password, http.Connection.RemoteIpAddress, context.Peer)
        {
            AllowsLocal = http.Request.Headers.ContainsKey(CallMetadata.AllowLocalLogin),
            Ticket = CallTicket.Of(http),
        };
    }
}
