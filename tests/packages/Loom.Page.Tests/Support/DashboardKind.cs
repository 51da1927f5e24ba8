using Loom.AspNetCore;
using Loom.TestSupport;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Loom.Page.Tests.Support;

/// <summary>Each member is a web application that serves the dashboard with <c>MapLoom</c>.</summary>
internal sealed class DashboardKind : HostKind<WebApplication>
{
    public Action<LoomDashboardOptions> Page { get; init; } = _ => { };

    /// <summary>Changes the options of each member last.</summary>
    public Action<LoomOptions> Store { get; init; } = _ => { };

    public string Prefix { get; init; } = "";

    public bool ReadLeases { get; init; }

    /// <summary>A name is a datacenter and a digit. The member with the digit 1 votes; the others are standbys.</summary>
    public Task<InProcessCluster<WebApplication>> StartClusterAsync(params string[] names)
    {
        IEnumerable<string> members = names.Select(name => $"{name}@{name[..^1]}{(name[^1] == '1' ? "" : "/standby")}");
        return StartClusterAsync(new ClusterLayout(members));
    }

    protected override WebApplication Build(ClusterLayout layout, string name)
    {
        WebApplicationBuilder builder = WebApplication.CreateBuilder(
            new WebApplicationOptions
            {
                Args =
                [
                    "hostBuilder:reloadConfigOnChange=false",
                    $"Kestrel:Endpoints:Loom:Url=http://{layout.EndpointOf(name)}",
                ],
                ContentRootPath = layout.Root,
            }
        );
        builder.Logging.ClearProviders();
        builder.Services.Configure(Page);
        builder.Services.AddLoom(options => Configure(options, layout, name)).AddClientEndpoint();
        WebApplication app = builder.Build();
        app.MapGroup(Prefix).MapLoom();
        return app;
    }

    private void Configure(LoomOptions options, ClusterLayout layout, string name)
    {
        layout.Configure(options, name);
        options.Datacenter = name[..^1];
        options.InitialCluster = layout.Members.Count > 1 ? layout.Members : [];
        options.SingleMember = layout.Members.Count == 1;
        options.RequestTimeout = TimeSpan.FromSeconds(60);
        options.PasswordCost = 4;
        options.ReadLeases = ReadLeases;

        // A busy machine must not cost a cluster its leader.
        options.ElectionTimeout = TimeSpan.FromSeconds(layout.Members.Count > 1 ? 4 : 1);
        Store(options);
    }
}
