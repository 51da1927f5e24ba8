using Loom.Server.Cli;

namespace Loom.Server.Tests.Configuration;

/// <summary><c>loom serve --check</c> finds what would end a start, and touches nothing.</summary>
[TestFixture]
internal sealed class ServeCheckTests
{
    [TestCase("", 0, "can be used")]
    [TestCase("--listen-client-urls https://127.0.0.1:2379 --auto-tls", 0, "can be used")]
    [TestCase("--data-dri x", 2, "--data-dir")]
    [TestCase("--backup-url s3://b --backup-dir b", 2, "Nothing was opened")]
    [TestCase("--listen-client-urls https://127.0.0.1:2379 --cert-file no.crt --key-file no.key", 2, "no.crt")]
    [TestCase("--initial-cluster-state existing", 2, "is empty")]
    public async Task It_reports_without_a_start(string flags, int code, string words)
    {
        string data = Path.Combine(Path.GetTempPath(), Path.GetRandomFileName());
        using StringWriter output = new();
        int exit = await ServeCommand.RunAsync(
            ["--check", "--data-dir", data, .. flags.Split(' ', StringSplitOptions.RemoveEmptyEntries)],
            new Dictionary<string, string>(),
            output,
            output,
            (_, _, _) => throw new AssertionException("The store was opened."),
            CancellationToken.None
        );
        Assert.That((exit, Directory.Exists(data)), Is.EqualTo((code, false)), output.ToString());
        Assert.That(output.ToString(), Does.Contain(words));
    }
}
