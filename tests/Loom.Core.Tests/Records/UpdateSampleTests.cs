using Loom.TestNodes;
using Loom.TestSupport;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using NUnit.Framework;

namespace Loom.Core.Tests.Records;

/// <summary>Runs the samples of the guide on changing many records.</summary>
[OnEachStore]
internal sealed class UpdateSampleTests
{
    private static readonly SampleConsole Console = new();

    [Test]
    public async Task A_price_is_set_where_it_is_missing()
    {
        LoomMap<long, Product> products = await FillAsync(SuiteStore.Open());

        // sample: update-in-steps
        long changed = await products
            .Where(product => product.Price == 0)
            .UpdateInStepsAsync(product => product with { Price = 299m }, name: "fill-price");
        Console.WriteLine($"{changed} products have got a price");
        // end

        Console.AssertPageShows("docs/embed/many-records.md", "update-in-steps");
        Assert.That(await products.SumAsync(product => product.Price), Is.EqualTo(299 + 10 + 299));
    }

    [Test]
    [Needs(Need.Memory)]
    public async Task Two_hosts_raise_each_price_once()
    {
        await using SuiteStore test = new();
        LoomMap<long, Product> products = await FillAsync(test.Store);

        await Task.WhenAll(RunHostAsync(test), RunHostAsync(test));

        Assert.That((await products.GetAsync(2))!.Price, Is.EqualTo(11));
    }

    private static async Task RunHostAsync(SuiteStore test)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { EnvironmentName = "Development" });
        builder.Services.AddLoom().AddMap<long, Product>("products").Services.UseSuiteStore(test);
        builder.Services.AddHostedService<ProductMigrations>();
        using IHost host = builder.Build();
        await host.StartAsync();
        await host.Services.GetServices<IHostedService>().OfType<ProductMigrations>().Single().ExecuteTask!;
        await host.StopAsync();
    }

    private static async Task<LoomMap<long, Product>> FillAsync(ILoomStore store)
    {
        LoomMap<long, Product> products = store.Map<long, Product>("products");
        await products.LoadAsync([new(1, 0), new(2, 10), new Product(3, 0)], product => product.Id);
        return products;
    }

    public sealed record Product(long Id, decimal Price);

    // sample: update-in-host
    public sealed class ProductMigrations(LoomMap<long, Product> products, ILogger<ProductMigrations> log)
        : BackgroundService
    {
        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            try
            {
                await products.UpdateInStepsAsync(
                    product => product with { Price = product.Price * 1.1m },
                    name: "raise-prices-2027",
                    cancellationToken: stoppingToken
                );
            }
            catch (LoomException error)
            {
                // Without this, one bad record would stop the host on every server.
                log.LogError(error, "The migration has stopped. The next start goes on with it.");
            }
        }
    }

    // end
}
