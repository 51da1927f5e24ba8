using System.Text;
using Loom.Testing;
using Loom.TestSupport;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Loom.AspNetCore.Tests.Mapping;

/// <summary>
/// Goal: the tutorial's application starts on a test store with its own appsettings.json. That file lacks what each
/// server gets on its command line: its name and its endpoints.
/// </summary>
internal sealed class TutorialOnTestStoreTests
{
    [Test]
    public async Task The_application_serves_from_the_test_store()
    {
        await using LoomTestStore test = new();
        await using WebApplication app = Build(test);
        app.MapLoomProbes();
        app.MapLoom();
        LoomMap<string, string> notes = new(app.Services.GetRequiredService<ILoomStore>(), "notes");
        app.MapGet("/notes/{name}", (string name) => notes.Get(name));
        await test.Store.Map<string, string>("notes").PutAsync("monday", "Buy apples");

        await app.StartAsync();

        using HttpClient http = new(new SocketsHttpHandler { UseProxy = false });
        Assert.That(await http.GetStringAsync(new Uri($"{app.Urls.Single()}/notes/monday")), Is.EqualTo("Buy apples"));
        await app.StopAsync();
    }

    [TestCase("--Loom:InitialClusters=east", "InitialClusters")]
    [TestCase("--Loom:MaxRequestBytes=1", "MaxRequestBytes")]
    public async Task A_setting_that_no_server_could_use_is_still_refused(string setting, string name)
    {
        await using LoomTestStore test = new();

        Assert.That(
            () => Build(test, setting),
            Throws.TypeOf<OptionsValidationException>().With.Message.Contains(name)
        );
    }

    private static WebApplication Build(LoomTestStore test, params string[] settings)
    {
        string page = File.ReadAllText(Path.Combine(TestRun.Repository, "docs", "tutorial.md"));
        using MemoryStream json = new(Encoding.UTF8.GetBytes(page.Split("```json")[1].Split("```")[0]));
        WebApplicationBuilder builder = WebApplication.CreateBuilder([
            "--hostBuilder:reloadConfigOnChange=false",
            "--urls=http://127.0.0.1:0",
            .. settings,
        ]);
        builder.Configuration.AddJsonStream(json);
        builder.Logging.ClearProviders();
        builder.Services.AddLoom(builder.Configuration.GetSection("Loom")).AddClientEndpoint();
        builder.Services.UseLoomTestStore(test);
        return builder.Build();
    }
}
