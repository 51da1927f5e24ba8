using Loom.Page.Tests.Support;
using Loom.TestSupport;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Playwright;
using NUnit.Framework;

namespace Loom.Page.Tests;

/// <summary>The documentation site in a browser: its search, its diagrams, and its width on a phone.</summary>
[Category(Tier.Full)]
internal sealed class SiteTests : BrowserTest
{
    private static readonly string Site = Path.Combine(TestRun.Repository, "artifacts", "site", "html");

    /// <summary>The field's terms that users search for, each with the page that must come first.</summary>
    private static readonly (string Term, string Page)[] Searches =
    [
        ("workflow", "docs/embed/job-steps.html"),
        ("saga", "docs/embed/job-steps.html"),
        ("compensation", "docs/embed/job-steps.html"),
        ("replay", "docs/embed/job-steps.html"),
        ("backoff", "docs/embed/jobs.html"),
        ("dead letter", "docs/embed/jobs.html"),
        ("outbox", "docs/embed/jobs.html"),
        ("at-least-once", "docs/embed/jobs.html"),
        ("optimistic concurrency", "docs/embed/transactions.html"),
        ("secondary index", "docs/embed/indexes.html"),
        ("migration", "docs/embed/changing-types.html"),
        ("move from etcd", "docs/migrate/index.html"),
        ("time to live TTL", "docs/embed/ttl.html"),
        ("split brain", "docs/concepts.html"),
        ("disaster recovery", "docs/operate/restore.html"),
        ("distributed lock", "docs/embed/locks.html"),
    ];

    private WebApplication? server;

    private string Address => server!.Urls.Single();

    [OneTimeSetUp]
    public async Task ServeAsync()
    {
        if (!File.Exists(Path.Combine(Site, "index.html")))
        {
            TestRun.Lack("the site is not built (docs/site/build)");
        }

        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder(
            new WebApplicationOptions { WebRootPath = Site }
        );
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Logging.ClearProviders();
        server = builder.Build();
        server.UseStaticFiles();
        await server.StartAsync();
    }

    [OneTimeTearDown]
    public async Task StopAsync()
    {
        if (server is not null)
        {
            await server.DisposeAsync();
        }
    }

    [Test]
    public async Task A_search_for_a_term_of_the_field_finds_its_guide_first()
    {
        await Tab.GotoAsync($"{Address}/index.html");
        List<(string Term, string Page)> found = [];
        foreach ((string term, _) in Searches)
        {
            await Tab.Locator("#search-query").FillAsync(term);
            await Expect(Tab.Locator("#search-results .search-list")).ToContainTextAsync($"\"{term}\"");
            string? first = await Tab.Locator("#search-results .item-title a").First.GetAttributeAsync("href");
            found.Add((term, new Uri(new Uri(Tab.Url), first).AbsolutePath[1..]));
        }

        Assert.That(found, Is.EqualTo(Searches), string.Join('\n', found.Except(Searches)));
    }

    [Test]
    public async Task Each_diagram_is_drawn_and_its_page_fits_a_phone()
    {
        const int width = 375;
        await Tab.SetViewportSizeAsync(width, 700);
        string[] pages =
        [
            .. Directory
                .EnumerateFiles(Path.Combine(Site, "docs"), "*.html", SearchOption.AllDirectories)
                .Where(page => File.ReadAllText(page).Contains("lang-mermaid", StringComparison.Ordinal))
                .Select(page => Path.GetRelativePath(Site, page)),
        ];
        Assert.That(pages, Is.Not.Empty);
        foreach (string page in pages)
        {
            int diagrams = (await File.ReadAllTextAsync(Path.Combine(Site, page))).Split("lang-mermaid").Length - 1;
            await Tab.GotoAsync($"{Address}/{page}");
            ILocator drawn = Tab.Locator("pre.mermaid > svg[aria-roledescription]:not([aria-roledescription=error])");
            await Expect(drawn).ToHaveCountAsync(diagrams);
            int pageWidth = await Tab.EvaluateAsync<int>("document.documentElement.scrollWidth");
            Assert.That(pageWidth, Is.LessThanOrEqualTo(width), page);
        }
    }

    [Test]
    public async Task An_error_code_in_a_guide_leads_to_its_explanation()
    {
        await Tab.GotoAsync($"{Address}/docs/index.html");
        await Link("LOOM1023").ClickAsync();
        await Expect(Tab.Locator("h2#loom1023")).ToBeInViewportAsync();
    }
}
