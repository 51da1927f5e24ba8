using Grpc.Core;
using Microsoft.Extensions.Primitives;

namespace Loom.AspNetCore.Etcd;

/// <summary>
/// Who calls: the token in a call's metadata, or else the user whom the client's certificate names
/// (<see cref="CertifiedUser"/>). The token is under <c>token</c> as gRPC clients send it, or else under
/// <c>authorization</c> as HTTP clients do (a leading "Bearer " is not part of it). Every service serves its call
/// through the view of the store that this gives; the store itself would have every right.
/// </summary>
internal sealed class Callers(ILoomReplica store, Logins? logins = null)
{
    private const string Scheme = "Bearer ";

    private readonly ILoomReplica anonymous = store.As(LoomIdentity.Anonymous);

    public ILoomReplica For(ServerCallContext context) => For(context.GetHttpContext());

    public ILoomReplica For(HttpContext context) =>
        TokenOf(context.Request.Headers) is { } token ? store.As(logins?.Read(token) ?? LoomIdentity.FromToken(token))
        : context.Features.Get<CertifiedUser>() is { } user ? store.As(user.Identity)
        : anonymous;

    /// <summary>For what any user may see and where the store checks no permission.</summary>
    /// <exception cref="LoomException">The caller is not a known user.</exception>
    public async ValueTask<ILoomReplica> RequireUserAsync(ServerCallContext context)
    {
        ILoomReplica caller = For(context);
        await caller.AdmitToStatusAsync(CancellationToken.None);
        return caller;
    }

    /// <summary>For what only root may do, if something else is returned before the store checks the
    /// permission.</summary>
    /// <exception cref="LoomException">The caller is not root.</exception>
    public async ValueTask<ILoomReplica> RequireRootAsync(ServerCallContext context)
    {
        ILoomReplica caller = For(context);
        await caller.Auth.RequireRootAsync(CancellationToken.None);
        return caller;
    }

    /// <summary>Null: there is none. An empty one is one, and a wrong one.</summary>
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
