using Loom.Store.Tests.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using NUnit.Framework;

namespace Loom.Store.Tests.Maintenance;

/// <summary>
/// Goal: an application whose configuration reload watches the data directory is told at its start, and what it is told
/// to do ends the watch.
/// </summary>
internal sealed class WatchedDirectoryTests
{
    private string root = "";

    [SetUp]
    public void MakeFolders()
    {
        root = Directory.CreateTempSubdirectory("loom-watched-").FullName;
        Directory.CreateDirectory(Path.Combine(root, "application", "data"));
        Directory.CreateDirectory(Path.Combine(root, "outside"));
    }

    [TearDown]
    public void RemoveFolders() => Directory.Delete(root, recursive: true);

    [TestCase("application/data", "true", true)]
    [TestCase("application/data", "false", false)]
    [TestCase("outside", "true", false)]
    public async Task A_host_that_watches_the_data_directory_is_told(string directory, string reloads, bool told)
    {
        using WarningLines warnings = new();
        HostApplicationBuilder builder = Host.CreateApplicationBuilder(
            new HostApplicationBuilderSettings
            {
                EnvironmentName = "Development",
                ContentRootPath = Path.Combine(root, "application"),
                Args = ["--hostBuilder:reloadConfigOnChange=" + reloads],
            }
        );
        builder.Logging.ClearProviders().AddProvider(warnings);
        builder.Services.AddLoom(options => options.DataDirectory = Path.Combine(root, directory));
        using IHost host = builder.Build();
        await host.StartAsync();
        await host.StopAsync();
        Assert.That(
            warnings.Text,
            told
                ? Does.Contain("watches its data directory " + Path.Combine(root, directory))
                : Does.Not.Contain("watches")
        );
    }
}
