using Grpc.Core;
using Loom.AspNetCore.Calls.Admission;
using Microsoft.Extensions.Primitives;

namespace Loom.AspNetCore.Calls;

/// <summary>
/// Identifies the caller of a request, and returns a view of the store that has only that caller's rights. Every
/// service must serve its calls through that view, because the store itself has every right.
/// </summary>
/// <remarks>The caller is named by the token in the call's metadata, or else by the client's certificate
/// (<see cref="CertifiedUser"/>). The token is in the header <c>token</c>, as gRPC clients send it, or else in
/// <c>authorization</c>, as HTTP clients do. A leading "Bearer " is not part of it.</remarks>
internal sealed class Callers(ILoomReplica store, Logins? logins = null)
{
    private const string Scheme = "Bearer ";

    private readonly ILoomReplica anonymous = store.As(LoomIdentity.Anonymous);

    public ILoomReplica For(ServerCallContext context) => For(context.GetHttpContext());

    public ILoomReplica For(HttpContext context)
    {
        // The gate's view is used only once, so that a stream which asks again notices that its token has expired.
        if (CallTicket.Of(context) is { Caller: { } identified } ticket)
        {
            ticket.Caller = null;
            return identified;
        }

        return Identify(context, TokenOf(context.Request.Headers));
    }

    /// <summary>Returns the view for a token, or without one for the certificate of the request's connection.</summary>
    public ILoomReplica Identify(HttpContext context, string? token) =>
        token is not null ? store.As(logins?.Read(token) ?? LoomIdentity.FromToken(token))
        : context.Features.Get<CertifiedUser>() is { } user ? store.As(user.Identity)
        : anonymous;

    /// <summary>
    /// Returns the caller's view after checking that the caller is a known user. Use it for data that any user may see,
    /// and for which the store checks no permission.
    /// </summary>
    /// <exception cref="LoomException">The caller is not a known user.</exception>
    public async ValueTask<ILoomReplica> RequireUserAsync(ServerCallContext context)
    {
        ILoomReplica caller = For(context);
        await caller.AdmitToStatusAsync(CancellationToken.None);
        return caller;
    }

    /// <summary>
    /// Checks that the caller is the user root, and returns the store as that caller may use it. Use it for a call that
    /// only root may make, if the call could return something before the store checks the permission.
    /// </summary>
    /// <exception cref="LoomException">The caller is not root.</exception>
    public async ValueTask<ILoomReplica> RequireRootAsync(ServerCallContext context)
    {
        ILoomReplica caller = For(context);
        await caller.Auth.RequireRootAsync(CancellationToken.None);
        return caller;
    }

    /// <summary>
    /// Returns the token in the headers, or null if there is none. An empty token counts as a token, which is then
    /// invalid.
    /// </summary>
    internal static string? TokenOf(IHeaderDictionary headers)
    {
        if (!headers.TryGetValue("token", out StringValues found) && !headers.TryGetValue("authorization", out found))
        {
            return null;
        }

        string token = found.Count == 0 ? "" : found[0] ?? "";
        return token.StartsWith(Scheme, StringComparison.Ordinal) ? token[Scheme.Length..] : token;
    }
}
