using Loom.Packages.Tests.Support;
using Loom.TestSupport;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Caching.Hybrid;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using NUnit.Framework;

namespace Loom.Packages.Tests.Web;

/// <summary>Goal: a browser may reach any server. Method: ASP.NET Core's sessions, whose cookie Data Protection encrypts, over HTTP.</summary>
internal sealed class SessionTests
{
    [Test]
    public async Task A_session_goes_on_at_every_server_and_outlives_the_one_that_began_it()
    {
        await using InProcessCluster<WebApplication> fleet = await WebServers.StartAsync(
            3,
            (loom, _) =>
                loom.AddDistributedCache()
                    .Services.AddSession()
                    .AddDataProtection()
                    .SetApplicationName("shop")
                    .PersistKeysToLoom(),
            server =>
            {
                server.UseSession();
                server.MapGet("/", async (HttpContext context) =>
                {
                    await context.Session.LoadAsync();
                    int visits = (context.Session.GetInt32("visits") ?? 0) + 1;
                    context.Session.SetInt32("visits", visits);
                    await context.Session.CommitAsync();
                    return $"{visits}";
                });
            }
        );
        using HttpClient browser = new() { Timeout = Wait.Timeout };
        List<string> seen = [];

        foreach (int server in (int[])[0, 1, 2, 0])
        {
            seen.Add(await browser.GetStringAsync(new Uri(fleet[server].Urls.Single())));
        }

        await fleet[0].StopAsync();
        await fleet.WaitUntilReadyAsync("m1");
        seen.Add(await browser.GetStringAsync(new Uri(fleet[1].Urls.Single())));

        Assert.That(seen, Is.EqualTo(new[] { "1", "2", "3", "4", "5" }));
    }

    [Test]
    public async Task The_sample_of_the_page_runs()
    {
        string directory = Directory.CreateTempSubdirectory("loom-sample-").FullName;
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { EnvironmentName = "Development" });
        builder.Configuration.AddInMemoryCollection([new("Loom:DataDirectory", directory)]);

        // sample
        builder
            .Services.AddLoom(builder.Configuration.GetSection("Loom"))
            .AddDistributedCache("cache/")
            .AddDistributedLocks("locks/");
        builder.Services.AddDataProtection().SetApplicationName("shop").PersistKeysToLoom("data-protection/");
        builder.Services.AddHybridCache();
        builder.Services.AddSession();
        // end

        using (IHost host = builder.Build())
        {
            await host.StartAsync();
            await host.Services.GetRequiredService<HybridCache>().SetAsync("a", "1");
            ILoomReplica store = host.Services.GetRequiredService<ILoomReplica>();
            Assert.That(store.Get("cache/a"u8.ToArray()), Is.Not.Null);
            Assert.That(store.Range(new RangeQuery(KeyRange.Prefix("data-protection/"))).TotalCount, Is.EqualTo(1));
            await host.StopAsync();
        }

        Directory.Delete(directory, recursive: true);
    }
}
