using Loom.S3;
using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Configuration;

/// <summary>Which URLs of S3 are taken, and that a refused one is never shown.</summary>
[Category(Tier.Slow)]
internal sealed class BackupUrlTests
{
    [TestCase("s3://b", "s3://b/")]
    [TestCase("s3://b/", "s3://b/")]
    [TestCase("s3://b/a/c", "s3://b/a/c/")]
    [TestCase("s3://b/.a/?region=auto&timeout=5m", "s3://b/.a/?region=auto&timeout=5m")]
    [TestCase("s3://b?endpoint=http://h:1&path-style=false", "s3://b/?endpoint=http://h:1&path-style=false")]
    public void A_prefix_ends_with_a_slash(string url, string location) =>
        Assert.That(new LoomS3Storage(url).Location, Is.EqualTo(location));

    [TestCase("s3://id:SECRET@b/p")]
    [TestCase("s3://id:SEC/SECRET@b/p")]
    [TestCase("s3://b/p?secret-key=SECRET")]
    [TestCase("s3://b/p?endpoint=https://id:SECRET@h")]
    [TestCase("s3://b/p?endpoint=https://id:SECRET%40h")]
    [TestCase("s3://b/p?endpoint=https://h?key=SECRET")]
    [TestCase("s3://b/p?timeout=0s")]
    [TestCase("s3://b/../p")]
    [TestCase("s3://b//p")]
    [TestCase("s3://")]
    public async Task A_wrong_URL_is_refused_and_not_shown(string url)
    {
        string[][] commands =
        [
            ["serve", "--backup-schedule", "1h", "--backup-url", url],
            ["serve", "--backup-schedule", "1h", "--backup-dir", url],
            ["backup", "list", url],
            ["backup", "test", url],
            ["backup", "save", url],
            ["restore", url],
            ["verify", url],
        ];
        foreach (string[] command in commands)
        {
            CommandRun run = await CommandRun.OfAsync(command);
            Assert.That(run.Code, Is.EqualTo(2), run.Error);
            Assert.That(run.Error, Does.Contain("URL").Or.Contain("--backup-url"));
            Assert.That(run.Output + run.Error, Does.Not.Contain("SECRET"));
        }
    }

    [Test]
    public async Task A_member_takes_a_folder_or_a_URL_and_not_both()
    {
        CommandRun run = await CommandRun.OfAsync(
            "serve",
            "--backup-schedule=1h",
            "--backup-url=s3://b",
            "--backup-dir=b"
        );
        Assert.That(run.Error, Does.Contain("are both set"));
    }
}
