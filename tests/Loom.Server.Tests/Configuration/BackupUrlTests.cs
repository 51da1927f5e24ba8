using Loom.Core.Options;
using Loom.S3;
using Loom.Server.Configuration;
using Loom.Store.Backups;
using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Configuration;

/// <summary>Which URLs of S3 are taken, and that a refused one is never shown.</summary>
[Category(Tier.Slow)]
internal sealed class BackupUrlTests
{
    [TestCase("s3://b", "s3://b/")]
    [TestCase("s3://b/", "s3://b/")]
    [TestCase("s3://b?timeout=0.5s500ms", "s3://b/?timeout=0.5s500ms")]
    [TestCase("s3://b/a/c", "s3://b/a/c/")]
    [TestCase("s3://b/.a/?region=auto&timeout=5m", "s3://b/.a/?region=auto&timeout=5m")]
    [TestCase("s3://b?endpoint=http://h:1&path-style=false", "s3://b/?endpoint=http://h:1&path-style=false")]
    public void A_prefix_ends_with_a_slash(string url, string location) =>
        Assert.That(new LoomS3Storage(url).Location, Is.EqualTo(location));

    [TestCase("s3://id:hunter2@b/p")]
    [TestCase("s3://id:SEC/hunter2@b/p")]
    [TestCase("s3://b/p?secret-key=hunter2")]
    [TestCase("s3://b/p?endpoint=https://id:hunter2@h")]
    [TestCase("s3://b/p?endpoint=https://id:hunter2%40h")]
    [TestCase("s3://b/p?endpoint=https://h?key=hunter2")]
    [TestCase("s3://b/p?timeout=0s")]
    [TestCase("s3://b/p?timeout=999ms")]
    [TestCase("s3://b/p?timeout=30")]
    [TestCase("s3://b/p?timeout=25d")]
    [TestCase("s3://b/../p")]
    [TestCase("s3://b//p")]
    [TestCase("s3://")]
    public async Task A_wrong_URL_is_refused_and_not_shown(string url)
    {
        foreach (string flag in (string[])["--backup-url", "--backup-dir"])
        {
            ConfigurationException refusal = Assert.Throws<ConfigurationException>(() => Read(flag, url))!;
            Assert.That(refusal.Message + refusal.Fix, Does.Contain(flag).And.Not.Contain("hunter2"));
        }

        string[][] commands =
        [
            ["backup", "list", url],
            ["backup", "test", url],
            ["backup", "save", url],
            ["backup", "restore", url],
        ];
        foreach (string[] command in commands)
        {
            CommandRun run = await CommandRun.OfAsync(command);
            Assert.That(run.Code, Is.EqualTo(2), run.Error);
            Assert.That(run.Error, Does.Contain("URL").Or.Contain("--backup-url"));
            Assert.That(run.Output + run.Error, Does.Not.Contain("hunter2"));
        }
    }

    [Test]
    public void A_member_takes_a_folder_or_a_URL_and_not_both() =>
        Assert.That(
            BackupSettings.Errors(Read("--backup-url=s3://b", "--backup-dir=b").Store),
            Has.One.Contains("are both set")
        );

    private static ServeSettings Read(params string[] flags) => ServeSettings.From(SettingSourcesTests.Read(flags));
}
