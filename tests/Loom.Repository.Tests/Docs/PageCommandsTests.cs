using Loom.TestSupport;

namespace Loom.Repository.Tests.Docs;

/// <summary>
/// The commands of README.md and docs work as they are written. Each page has its own network and folders, so the
/// pages run side by side.
/// </summary>
[Parallelizable(ParallelScope.All)]
[Category(Tier.Slow)]
internal sealed class PageCommandsTests
{
    private static IEnumerable<TestCaseData> Pages() =>
        from page in DocPage.All()
        where page.Blocks.Any(block => block.IsForRunner)
        let test = new TestCaseData(page.File)
        select page.Setup == PageRun.SetupWithS3 ? test.SetCategory(Tier.Full) : test;

    [SetUp]
    public void RequirePrograms()
    {
        Interop.Require("etcd");
        Interop.Require("etcdctl");
        Interop.Require("curl", "curl");
        Interop.Require("jq", "jq");
    }

    [TestCaseSource(nameof(Pages))]
    public async Task The_commands_work_as_written(string file)
    {
        if (await PageRun.FaultOfAsync(DocPage.Read(file)) is { } fault)
        {
            Assert.Fail(fault);
        }
    }

    [TestCase("```sh\nfalse\ntrue\n```", "exit code 1 of: false")]
    [TestCase("```sh\nfalse | cat\n```", "false | cat")]
    [TestCase("```sh\nexit 0\n```", "exit 0")]
    [TestCase("<!-- exit: 3 -->\n```sh\ntrue\n```", "the exit code is 0")]
    [TestCase("<!-- exit: 3 -->\n```sh\nfalse\nexit 3\n```", "the exit code is 1")]
    [TestCase("<!-- output: it's -->\n```sh\necho its\n```", "did not print: it's")]
    [TestCase("<!-- output: below -->\n```sh\necho a; echo b\n```\n\n```text\na\n```", "> b")]
    [TestCase("<!-- after: says b echo a -->\n```sh\ntrue\n```", "expected 'b'")]
    [TestCase("<!-- background -->\n<!-- after: eventually test -s $_block.code -->\n```sh\nfalse\n```", "false")]
    public async Task A_page_that_is_wrong_fails(string text, string reason) =>
        Assert.That(
            await PageRun.FaultOfAsync(new DocPage("wrong.md", $"<!-- setup: none -->\n{text}\n")),
            Does.Match(@"^wrong\.md:\d+: this block failed").And.Contain(reason)
        );
}
