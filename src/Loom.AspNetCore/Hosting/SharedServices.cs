using Microsoft.AspNetCore.Http.Features;

namespace Loom.AspNetCore.Hosting;

/// <summary>
/// Gives every request the node's root service provider. All services live as long as the node, so no request needs the
/// scope that ASP.NET Core would otherwise create and dispose of for each.
/// </summary>
internal sealed class SharedServices(IServiceProvider services) : IServiceProvidersFeature
{
    public IServiceProvider RequestServices
    {
        get => services;
        set => throw new NotSupportedException();
    }

    public Task RunAsync(HttpContext context, RequestDelegate next)
    {
        context.Features.Set<IServiceProvidersFeature>(this);
        return next(context);
    }
}
