using Loom.EntityFrameworkCore.Tests.Support;
using Loom.Jobs;
using Loom.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using NUnit.Framework;
using ShopContext = Loom.EntityFrameworkCore.Tests.Support.ShopDb;

namespace Loom.EntityFrameworkCore.Tests;

/// <summary>Runs the samples of ef-core.md.</summary>
public sealed class GuideTests : ShopTests
{
    [Test]
    public async Task An_application_migrates_and_seeds_before_its_host_starts([Values] bool usesTestStore)
    {
        DirectoryInfo data = Directory.CreateTempSubdirectory("loom-ef-");
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder([
            "--environment",
            "Development",
            "--Loom:DataDirectory",
            data.FullName,
        ]);
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Logging.ClearProviders();

        // sample: efcore-register
        builder.Services.AddLoom(builder.Configuration.GetSection("Loom"));
        builder.Services.AddDbContext<ShopContext>(
            (services, options) => options.UseLoom(services.GetRequiredService<ILoomStore>())
        );
        // end

        builder.Services.Configure<Product>(builder.Configuration.GetSection("Shop"));
        if (usesTestStore)
        {
            builder.Services.UseLoomTestStore(Test);
        }

        await using (WebApplication app = builder.Build())
        {
            using (IServiceScope scope = app.Services.CreateScope())
            {
                ShopContext db = scope.ServiceProvider.GetRequiredService<ShopContext>();
                db.Database.Migrate();
                db.Add(new Product());
                db.SaveChanges();
            }

            // sample: efcore-configuration
            ILoomStore store = app.Services.GetRequiredService<ILoomStore>();
            builder.Configuration.AddSettingsTable(options => options.UseLoom(store));
            // end

            await app.StartAsync();
            Assert.That(app.Services.GetRequiredService<IOptions<Product>>().Value.Stock, Is.EqualTo(1));
            await using AsyncServiceScope request = app.Services.CreateAsyncScope();
            Assert.That(
                await request.ServiceProvider.GetRequiredService<ShopContext>().Products.CountAsync(),
                Is.EqualTo(1)
            );
            await app.StopAsync();
        }

        data.Delete(recursive: true);
    }

    [Test]
    public async Task An_order_is_saved_with_its_job()
    {
        // sample: efcore-test
        await using LoomTestStore test = new();
        await using ShopContext db = new(new DbContextOptionsBuilder<ShopContext>().UseLoom(test.Store).Options);
        // end

        JobQueue emails = test.Store.Jobs("emails");
        Order order = new() { Customer = new() { Name = "Ann" } };

        // sample: efcore-job
        db.Orders.Add(order);
        await db.SaveChangesAsync(t => t.Enqueue(emails, new SendReceipt(order.Id)));
        // end

        Assert.That(await emails.ListAsync().CountAsync(), Is.EqualTo(1));
        DateTime cutoff = DateTime.UtcNow.AddDays(1);

        // sample: efcore-steps
        int deleted = await db.Orders.Where(order => order.PlacedAt < cutoff).ExecuteDeleteInStepsAsync();
        // end

        Assert.That(deleted, Is.EqualTo(1));
    }

    [Test]
    public async Task A_taken_address_is_told_from_other_errors()
    {
        await SaveAsync(new Customer { Name = "Ann", Email = "a" });
        ShopContext db = Open();
        db.Add(new Customer { Name = "Bob", Email = "a" });
        string? problem = null;

        // sample: efcore-errors
        try
        {
            await db.SaveChangesAsync();
        }
        catch (DbUpdateException error) when (error.InnerException is LoomDbException { SqlState: "23505" } cause)
        {
            problem = cause.ConstraintName; // IX_Customers_Email
        }
        // end

        Assert.That(problem, Is.EqualTo("IX_Customers_Email"));
    }

    private sealed record SendReceipt(int OrderId);
}

/// <summary>Stands for the configuration provider of an application, which reads a table when it is added.</summary>
file static class SettingsTable
{
    public static void AddSettingsTable(this IConfigurationBuilder configuration, Action<DbContextOptionsBuilder> use)
    {
        DbContextOptionsBuilder options = new();
        use(options);
        using ShopContext db = new(options.Options);
        configuration.AddInMemoryCollection([new("Shop:Stock", $"{db.Products.Count()}")]);
    }
}
