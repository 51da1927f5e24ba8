using Grpc.Core;
using Loom.AspNetCore.Errors;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Primitives;

namespace Loom.AspNetCore.Calls.Admission;

/// <summary>
/// The middleware that every request to the client port passes first. It identifies the caller from the headers, before
/// the body is read, and gives the call a <see cref="CallTicket"/> of that caller's account.
/// </summary>
/// <remarks>
/// <para>While users are enabled, a caller without a valid login is a <i>stranger</i>. Strangers must be served, because
/// logins and etcd's renewals need no token. But they have a pool of their own, and may send only small requests. The
/// gate grants no right: the store still authorizes each call.</para>
/// <para>Probes have a third pool. A load balancer sends them from the address of all its clients' calls, and would take
/// a busy member out if those calls made them fail.</para>
/// </remarks>
internal sealed class CallGate(
    Lazy<Callers> callers,
    CallBodies bodies,
    ApiLimits limits,
    ILoggerFactory logs,
    IApiAdapter? adapter = null
)
{
    /// <summary>The memory that each open call is charged for the server's objects and first buffers.</summary>
    public const int CallBytes = 16 << 10;

    /// <summary>
    /// How much of a request the server buffers while nothing reads it: the window of an HTTP/2 stream.
    /// </summary>
    public const int WindowBytes = 1 << 20;

    // Strangers get this part of the memory for calls, in addition to it.
    private const int PartForStrangers = 4;

    // About 500 probes may be under way. Beyond that, the oldest one of the address with the most ends.
    private const int ProbeBytes = 8 << 20;

    private static readonly TimeSpan CatchUpTimeout = TimeSpan.FromSeconds(1);

    private readonly CallPool known = new(limits.CallMemoryBytes, evicts: false);
    private readonly CallPool strangers = new(limits.CallMemoryBytes / PartForStrangers, evicts: true);
    private readonly CallPool probes = new(ProbeBytes, evicts: true);
    private readonly AccountLines lines = new();
    private readonly ILogger log = logs.CreateLogger("Loom.Server.Port");

    public Task RunAsync(HttpContext context, RequestDelegate next)
    {
        if (Probes.Includes(context.Request))
        {
            return ServeAsync(context, TicketWithoutLogin(probes, context, LoomErrorCode.AuthenticationRequired), next);
        }

        IHeaderDictionary headers = context.Request.Headers;
        string? token = Callers.TokenOf(headers);
        ILoomReplica caller = callers.Value.Identify(context, token);
        if (caller.FindUser() is { } user)
        {
            CallTicket ticket = TicketOf(user.Name, context);
            ticket.Caller = caller;
            return ServeAsync(context, ticket, next);
        }

        token = adapter?.TokenOf(headers) ?? token;
        return token is null
            ? ServeAsync(context, StrangerTicket(context, LoomErrorCode.AuthenticationRequired), next)
            : ServeUnknownTokenAsync(context, callers.Value.Identify(context, token), next);
    }

    /// <summary>Admits a call as that of a stranger, for as long as the store is not open and no caller is known.</summary>
    public Task RunBeforeOpenAsync(HttpContext context, RequestDelegate next) =>
        ServeAsync(context, StrangerTicket(context, LoomErrorCode.NotInitialized), next);

    /// <summary>Responds with an error in the protocol of the request, whose body stays unread.</summary>
    public Task RefuseAsync(HttpContext context, RpcException refusal)
    {
        RpcException worded = adapter?.Reword(context.Request.Path.Value ?? "", refusal) ?? refusal;
        if (PostResponse.IsExpected(context.Request))
        {
            return PostResponse.RefuseAsync(context.Response, worded);
        }

        if (!IsGrpc(context.Request))
        {
            return ErrorResponse.WriteJsonAsync(context.Response, worded.Status, CancellationToken.None);
        }

        context.Response.ContentType = "application/grpc";
        ErrorResponse.WriteGrpc(context.Response.Headers, worded);
        return Task.CompletedTask;
    }

    public static LoomException ShareUsedUp(Account account) =>
        new(
            LoomErrorCode.Overloaded,
            $"The open calls and watches of {account} hold its whole share of this member's memory. Nothing was applied. End some of them, and try again."
        );

    private static bool IsGrpc(HttpRequest request) =>
        HttpProtocol.IsHttp2(request.Protocol)
        && request.ContentType?.StartsWith("application/grpc", StringComparison.Ordinal) == true;

    private static long BytesOf(IHeaderDictionary headers)
    {
        long letters = 0;
        foreach ((string name, StringValues values) in headers)
        {
            letters += name.Length;
            foreach (string? value in values)
            {
                letters += value?.Length ?? 0;
            }
        }

        return letters * sizeof(char);
    }

    /// <summary>
    /// Returns a ticket of a user, or of the address if the name is empty because users are not enabled.
    /// </summary>
    private CallTicket TicketOf(string user, HttpContext context) =>
        new(
            known,
            user.Length > 0 ? Account.OfUser(user) : Account.OfAddress(context.Connection.RemoteIpAddress),
            context
        );

    private CallTicket StrangerTicket(HttpContext context, LoomErrorCode fault) =>
        TicketWithoutLogin(strangers, context, fault);

    private static CallTicket TicketWithoutLogin(CallPool pool, HttpContext context, LoomErrorCode fault) =>
        new(pool, Account.OfAddress(context.Connection.RemoteIpAddress), context) { LoginFault = fault };

    /// <summary>
    /// Catches up before it takes a caller for a stranger, because another member may just have issued the token.
    /// </summary>
    private async Task ServeUnknownTokenAsync(HttpContext context, ILoomReplica caller, RequestDelegate next)
    {
        CallTicket waiting = StrangerTicket(context, LoomErrorCode.InvalidToken);
        if (caller.FindUser() is null && waiting.TryTake(WindowBytes))
        {
            // A failure makes the caller a stranger. The service asks again, and reports the reason.
            using CancellationTokenSource late = new(CatchUpTimeout);
            Task check = caller.Auth.RequireUserAsync(late.Token);
            await check.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            waiting.End();
        }

        CallTicket ticket = caller.FindUser() is { } user
            ? TicketOf(user.Name, context)
            : StrangerTicket(context, LoomErrorCode.InvalidToken);
        await ServeAsync(context, ticket, next);
    }

    private Task ServeAsync(HttpContext context, CallTicket ticket, RequestDelegate next)
    {
        // HTTP/1.1 has no window. What it buffers belongs to the connection, and only strangers are charged for it.
        bool isCharged = ticket.LoginFault is not null || HttpProtocol.IsHttp2(context.Request.Protocol);
        long unmeasured = isCharged ? UnmeasuredBytes(context) : 0;
        if (!ticket.TryTake(CallBytes + BytesOf(context.Request.Headers) + unmeasured))
        {
            return RefuseAsync(context, Full(ticket.Account));
        }

        context.Response.OnCompleted(
            static ended =>
            {
                ((CallTicket)ended).End();
                return Task.CompletedTask;
            },
            ticket
        );
        context.Features.Set(ticket);
        return next(context);
    }

    /// <summary>
    /// Returns how much of a body the server may buffer unseen. Only the methods of gRPC measure all that arrives.
    /// </summary>
    private long UnmeasuredBytes(HttpContext context) =>
        (IsGrpc(context.Request) && bodies.Measures(context.Request.Path))
        || context.Features.Get<IHttpRequestBodyDetectionFeature>() is { CanHaveBody: false }
            ? 0
            : Math.Min(context.Request.ContentLength ?? WindowBytes, WindowBytes);

    private CallRefusedException Full(Account account)
    {
        if (lines.TryTake(account))
        {
            log.LogWarning(
                NodeEvents.ShareUsedUp,
                "Refused a call of {Account}, whose open calls and watches hold its whole share of this member's memory",
                account
            );
        }

        return GrpcErrors.From(ShareUsedUp(account));
    }
}
