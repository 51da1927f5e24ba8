using System.Text.Json;
using Loom.Server.Tests.Hosting;
using Loom.Store;

namespace Loom.Server.Tests.Cli;

/// <summary><c>loom backups</c>, and <c>--backup-key-file</c> of the other commands.</summary>
[TestFixture]
internal sealed class BackupsCommandsTests
{
    private string root = "";

    private string Key => Path.Combine(root, "key");

    private string Backup => Path.Combine(root, "backup");

    [SetUp]
    public void CreateRoot() => root = Directory.CreateTempSubdirectory("loom-backups-").FullName;

    [TearDown]
    public void DeleteRoot() => Directory.Delete(root, recursive: true);

    [Test]
    public async Task A_key_is_made_once_and_rotated_and_never_shown()
    {
        CommandRun made = await CommandRun.OfAsync("backups", "key", Key);
        CommandRun again = await CommandRun.OfAsync("backups", "key", Key);
        CommandRun rotated = await CommandRun.OfAsync("backups", "key", Key, "--rotate");

        IReadOnlyList<string> ids = LoomBackupKeys.Load(Key).Ids;
        Assert.That(made.Output, Is.EqualTo($"file\t{Key}\nkey id\t{ids[0]}\n"));
        Assert.That((again.Code, again.Error[..14]), Is.EqualTo((1, "error LOOM1025")));
        Assert.That(rotated.Output, Is.EqualTo($"file\t{Key}\nkey id\t{ids[1]}\nolder keys\t{ids[0]}\n"));
    }

    [Test]
    public async Task An_encrypted_backup_is_written_listed_verified_and_tested()
    {
        string id = LoomBackupKeys.Create(Key).Ids[0];
        await using TestNode node = await TestNode.StartAsync();
        await node.Store.PutAsync("a"u8.ToArray(), "1"u8.ToArray());

        CommandRun saved = await CommandRun.OfAsync(
            "backup",
            Backup,
            "--backup-key-file",
            Key,
            "--endpoints",
            node.Endpoint
        );

        Assert.That(saved.Output, Does.Contain($"key id\t{id}\n"), saved.Error);
        Assert.That(await CommandRun.OfAsync("verify", Backup, "--backup-key-file", Key), Is.EqualTo(saved));
        Assert.That(
            await CommandRun.OfAsync("backups", "test", root, "--backup-key-file", Key, "-q"),
            Is.EqualTo(saved)
        );
        using JsonDocument list = JsonDocument.Parse(
            (await CommandRun.OfAsync("backups", "list", root, "-o", "json")).Output
        );
        Assert.That(
            list.RootElement.GetProperty("backups")
                .EnumerateArray()
                .Select(file => file.GetProperty("key_id").GetString()),
            Is.EqualTo(new[] { id })
        );

        CommandRun keyless = await CommandRun.OfAsync("restore", Backup, "--data-dir", Path.Combine(root, "data"));
        Assert.That(keyless.Code, Is.EqualTo(1));
        Assert.That(keyless.Error, Does.Contain($"encrypted with the key {id}").And.Contain("--backup-key-file"));
    }

    [Test]
    public async Task The_test_of_a_folder_fails_if_it_is_empty_or_its_newest_backup_is_damaged()
    {
        CommandRun empty = await CommandRun.OfAsync("backups", "test", root);
        Assert.That(
            (empty.Code, empty.Error.Contains("holds no backup", StringComparison.Ordinal)),
            Is.EqualTo((1, true))
        );

        string file = Path.Combine(root, "loom-east-00000000000000c1-20300101T023000Z-r42.backup");
        await File.WriteAllBytesAsync(file, new byte[100]);
        CommandRun list = await CommandRun.OfAsync("backups", "list", root);
        CommandRun test = await CommandRun.OfAsync("backups", "test", root);

        Assert.That(list.Output, Is.EqualTo($"2030-01-01T02:30:00Z\teast\t42\t100\t-\t{file}\n"));
        Assert.That((test.Code, test.Error[..14]), Is.EqualTo((1, "error LOOM1020")));
    }

    [Test]
    public async Task An_empty_name_of_a_key_file_writes_no_backup()
    {
        CommandRun run = await CommandRun.OfAsync("backup", Backup, "--backup-key-file", "");
        Assert.That(run.Error, Does.Contain("--backup-key-file"));
        Assert.That((run.Code, File.Exists(Backup)), Is.EqualTo((2, false)));
    }
}
