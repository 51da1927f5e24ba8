using Loom.TestSupport;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;

namespace Loom.Packages.Tests.Support;

/// <summary>Starts minimal web applications with a voter each, and finds their services.</summary>
internal static class WebServers
{
    /// <param name="count">How many servers.</param>
    /// <param name="configure">Adds the services of the server with an index.</param>
    /// <param name="map">Adds the endpoints of each server.</param>
    public static Task<InProcessCluster<WebApplication>> StartAsync(
        int count,
        Action<LoomBuilder, int> configure,
        Action<WebApplication>? map = null
    ) => new Kind(configure, map).StartClusterAsync(ClusterLayout.OfVoters(count));

    /// <summary>Sets the options of one member. A member that is alone gets no peer port.</summary>
    public static void Configure(LoomOptions options, ClusterLayout layout, string name)
    {
        bool isAlone = layout.Members.Count == 1;
        layout.Configure(options, name);
        options.InitialCluster = isAlone ? [] : layout.Members;
        options.SingleMember = isAlone;
        options.RequestTimeout = TimeSpan.FromSeconds(60);

        // A busy machine must not cost a cluster its leader.
        options.ElectionTimeout = TimeSpan.FromSeconds(isAlone ? 1 : 5);
    }

    /// <summary>Returns a service of one server.</summary>
    public static T Get<T>(this InProcessCluster<WebApplication> cluster, int index = 0)
        where T : notnull => cluster[index].Services.GetRequiredService<T>();

    private sealed class Kind(Action<LoomBuilder, int> configure, Action<WebApplication>? map)
        : HostKind<WebApplication>
    {
        protected override WebApplication Build(ClusterLayout layout, string name)
        {
            WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
            builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
            builder.Services.AddRouting();
            LoomBuilder loom = builder.Services.AddLoom(options => Configure(options, layout, name));
            configure(loom, layout.Names.ToList().IndexOf(name));
            WebApplication server = builder.Build();
            map?.Invoke(server);
            return server;
        }
    }
}
