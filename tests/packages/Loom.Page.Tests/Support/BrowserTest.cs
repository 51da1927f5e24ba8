using System.Collections.Concurrent;
using Deque.AxeCore.Commons;
using Deque.AxeCore.Playwright;
using Loom.TestSupport;
using Microsoft.Playwright;
using NUnit.Framework;
using NUnit.Framework.Interfaces;

namespace Loom.Page.Tests.Support;

/// <summary>A tab of Debian's chromium for each test. A fault of a script, or of the content policy, fails the test.</summary>
[Category(Tier.Slow)]
internal abstract class BrowserTest
{
    // The headless shell is the same engine without the browser's own user interface, which costs CPU for each tab.
    private const string HeadlessShell = "/usr/bin/chromium-headless-shell";

    private static readonly string Chromium = File.Exists(HeadlessShell) ? HeadlessShell : "/usr/bin/chromium";
    private static readonly Lazy<Task<(IPlaywright Driver, IBrowser Browser)>> Shared = new(LaunchAsync);
    private readonly ConcurrentQueue<string> faults = [];
    private IBrowserContext? context;

    protected IPage Tab { get; private set; } = null!;

    protected ILocator View => Tab.Locator("#view");

    public static async Task CloseBrowserAsync()
    {
        if (Shared.IsValueCreated)
        {
            (IPlaywright driver, IBrowser browser) = await Shared.Value;
            await browser.CloseAsync();
            driver.Dispose();
        }
    }

    [SetUp]
    public async Task OpenTabAsync()
    {
        if (!File.Exists(Chromium))
        {
            TestRun.Lack("chromium is not installed");
        }

        faults.Clear();
        Assertions.SetDefaultExpectTimeout((float)Wait.Timeout.TotalMilliseconds);
        context = await (await Shared.Value).Browser.NewContextAsync(
            new()
            {
                ViewportSize = new() { Width = 1280, Height = 900 },
            }
        );
        context.SetDefaultTimeout((float)Wait.Timeout.TotalMilliseconds);
        Tab = await context.NewPageAsync();
        Tab.PageError += (_, error) => faults.Enqueue(error);
        Tab.Console += (_, line) =>
        {
            // The browser also reports each refusal of the member, and each lost connection.
            if (line.Type == "error" && !line.Text.StartsWith("Failed to load resource", StringComparison.Ordinal))
            {
                faults.Enqueue(line.Text);
            }
        };
    }

    [TearDown]
    public async Task CloseTabAsync()
    {
        if (context is null)
        {
            return;
        }

        if (TestContext.CurrentContext.Result.Outcome.Status == TestStatus.Failed)
        {
            await TestContext.Out.WriteLineAsync(await Tab.Locator("body").InnerTextAsync());
        }

        await context.CloseAsync();
        context = null;
        Assert.That(faults, Is.Empty);
    }

    protected static ILocatorAssertions Expect(ILocator locator) => Assertions.Expect(locator);

    protected ILocator Link(string name) => Tab.GetByRole(AriaRole.Link, new() { Name = name, Exact = true });

    protected ILocator Button(string name) => Tab.GetByRole(AriaRole.Button, new() { Name = name, Exact = true });

    protected ILocator Group(string name) => Tab.GetByRole(AriaRole.Group, new() { Name = name, Exact = true });

    /// <summary>The rows of a table that have this text.</summary>
    protected ILocator Rows(string table, string text = "") =>
        Group(table).Locator("tbody tr", new() { HasText = text });

    protected async Task LogInAsync(string user, string password = DashboardCalls.Password)
    {
        await Tab.GetByLabel("User").FillAsync(user);
        await Tab.GetByLabel("Password").FillAsync(password);
        await Button("Log in").ClickAsync();
    }

    /// <summary>The view passes axe, and fits the window.</summary>
    protected async Task CheckAsync()
    {
        AxeResult found = await Tab.RunAxe();
        Assert.That(
            found.Violations.SelectMany(rule => rule.Nodes.Select(node => $"{rule.Id}: {node.Html}")),
            Is.Empty,
            Tab.Url
        );
        Assert.That(
            await Tab.EvaluateAsync<int>("document.documentElement.scrollWidth"),
            Is.LessThanOrEqualTo(Tab.ViewportSize!.Width),
            Tab.Url
        );
    }

    private static async Task<(IPlaywright, IBrowser)> LaunchAsync()
    {
        IPlaywright driver = await Playwright.CreateAsync();

        // Every name under .test leads to this machine, as a name does after DNS rebinding.
        string[] flags = ["--disable-gpu", "--no-proxy-server", "--host-resolver-rules=MAP *.test 127.0.0.1"];
        return (driver, await driver.Chromium.LaunchAsync(new() { ExecutablePath = Chromium, Args = flags }));
    }
}
