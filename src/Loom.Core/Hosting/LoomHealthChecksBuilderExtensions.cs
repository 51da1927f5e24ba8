using Loom;
using Loom.Core.Hosting;
using Microsoft.Extensions.Diagnostics.HealthChecks;

#pragma warning disable IDE0130 // extension methods stand where their type does, so that callers find them
namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds the health check of a store to a host.</summary>
public static class LoomHealthChecksBuilderExtensions
{
    /// <summary>
    /// Makes sure that the host checks its <see cref="ILoomStore"/>, as <c>loom-ready</c> with the tag <c>ready</c>.
    /// <c>AddLoom</c> and <c>AddLoomClient</c> add their checks by themselves, and those stay. Any other store is
    /// healthy while it has a quorum.
    /// </summary>
    /// <param name="builder">What <c>AddHealthChecks</c> returns.</param>
    /// <param name="name">The name of a keyed store, whose check is then called <c>loom-ready-NAME</c>. By default the
    /// host's store without a name is checked.</param>
    public static IHealthChecksBuilder AddLoom(this IHealthChecksBuilder builder, string? name = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        string check = name is null ? "loom-ready" : $"loom-ready-{name}";

        // After all other registrations, because the store may be added later than this call.
        builder.Services.PostConfigure<HealthCheckServiceOptions>(options =>
        {
            if (!options.Registrations.Any(known => known.Name == check))
            {
                options.Registrations.Add(
                    new(
                        check,
                        provider => new StoreHealthCheck(LoomBuilder.StoreIn(provider, name)),
                        HealthStatus.Unhealthy,
                        ["ready", "quorum"]
                    )
                );
            }
        });
        return builder;
    }
}
