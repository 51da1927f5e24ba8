using Grpc.Core;
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Authorization.Infrastructure;

namespace Loom.AspNetCore.Mapping;

/// <summary>Says what protects the client endpoint of an application, and what to do if nothing does.</summary>
internal static class EndpointProtection
{
    public const string Advice =
        "Add users: run loom auth enable on the server itself. Or require client certificates and check them with ClientCertificateValidation, or listen on 127.0.0.1 only";

    /// <summary>
    /// Returns whether the application has chosen who may call a route. A plain <c>RequireAuthorization()</c> does not
    /// count, because it admits every customer who has signed in. Nor does a fallback policy, which a route may bypass.
    /// </summary>
    public static bool HasPolicy(EndpointMetadataCollection route) =>
        route.GetMetadata<IAllowAnonymous>() is null
        && (
            route
                .GetOrderedMetadata<IAuthorizeData>()
                .Any(static data => data is { Policy.Length: > 0 } or { Roles.Length: > 0 })
            || route
                .GetOrderedMetadata<AuthorizationPolicy>()
                .SelectMany(static policy => policy.Requirements)
                .Any(static requirement => requirement is not DenyAnonymousAuthorizationRequirement)
        );

    public static LoomException NoTls(string name, string? url) =>
        new(
            LoomErrorCode.CannotOpen,
            $"The client endpoint '{name}' was not opened, because other machines can reach {url} without TLS. "
                + $"Write https:// or 127.0.0.1 in Kestrel:Endpoints:{name}:Url. "
                + "Or, if only trusted programs can reach this port, set the option TrustedNetwork to true."
        );

    public static RpcException NoAuthorization() =>
        new(
            new Status(
                StatusCode.PermissionDenied,
                $"This endpoint serves no other machine, because nothing checks its callers. Nothing was applied. {Advice}. "
                    + "Or, if only trusted programs can reach this port, set the option TrustedNetwork to true."
            )
        );
}
