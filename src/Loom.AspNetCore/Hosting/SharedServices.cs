using Microsoft.AspNetCore.Http.Features;

namespace Loom.AspNetCore.Hosting;

/// <summary>
/// The services of the node for every request. All of them live as long as the node, so no request needs a scope of its
/// own, which ASP.NET Core would make and dispose of for each.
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
