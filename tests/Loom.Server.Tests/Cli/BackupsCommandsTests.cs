using System.Text.Json;
using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Cli;

/// <summary><c>loom backup</c>, and <c>--backup-key-file</c> of the other commands.</summary>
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
        CommandRun made = await CommandRun.OfAsync("backup", "key", Key);
        CommandRun again = await CommandRun.OfAsync("backup", "key", Key);
        CommandRun rotated = await CommandRun.OfAsync("backup", "key", Key, "--rotate");

        IReadOnlyList<string> ids = LoomBackupKeys.Load(Key).Ids;
        Assert.That(made.Output, Is.EqualTo($"file\t{Key}\nkey id\t{ids[0]}\n"));
        Assert.That((again.Code, again.Error[..14]), Is.EqualTo((1, "error LOOM1025")));
        Assert.That(rotated.Output, Is.EqualTo($"file\t{Key}\nkey id\t{ids[1]}\nolder keys\t{ids[0]}\n"));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task An_encrypted_backup_is_written_listed_verified_and_tested()
    {
        string id = LoomBackupKeys.Create(Key).Ids[0];
        await using TestNode node = await TestNode.StartAsync();
        await node.Store.PutAsync("a"u8.ToArray(), "1"u8.ToArray());

        CommandRun saved = await CommandRun.OfAsync(
            "backup",
            "save",
            Backup,
            "--backup-key-file",
            Key,
            "--endpoints",
            node.Endpoint
        );

        Assert.That(saved.Output, Does.Contain($"key id\t{id}\n"), saved.Error);
        Assert.That(
            await CommandRun.OfAsync("backup", "test", Backup, "--backup-key-file", Key, "-q"),
            Is.EqualTo(saved)
        );
        using JsonDocument list = JsonDocument.Parse(
            (await CommandRun.OfAsync("backup", "list", root, "-o", "json")).Output
        );
        Assert.That(
            list.RootElement.GetProperty("backups")
                .EnumerateArray()
                .Select(file => file.GetProperty("key_ids").EnumerateArray().Single().GetString()),
            Is.EqualTo(new[] { id })
        );

        CommandRun keyless = await CommandRun.OfAsync(
            "backup",
            "restore",
            Backup,
            "--data-dir",
            Path.Combine(root, "data")
        );
        Assert.That(keyless.Code, Is.EqualTo(1));
        Assert.That(keyless.Error, Does.Contain($"encrypted with the key {id}").And.Contain("--backup-key-file"));
    }

    [Test]
    public async Task The_test_of_a_folder_fails_if_it_is_empty_or_its_newest_backup_is_damaged()
    {
        CommandRun empty = await CommandRun.OfAsync("backup", "test", root);
        Assert.That(
            (empty.Code, empty.Error.Contains("holds no archive", StringComparison.Ordinal)),
            Is.EqualTo((1, true))
        );

        string file = Path.Combine(root, "loom-g0001-c1-000000000007-000000000007-r42-20300101T023000000Z-e0-1.base");
        await File.WriteAllBytesAsync(file, new byte[100]);
        CommandRun list = await CommandRun.OfAsync("backup", "list", root);
        CommandRun test = await CommandRun.OfAsync("backup", "test", root);

        Assert.That(
            list.Output,
            Is.EqualTo($"2030-01-01T02:30:00Z\t2030-01-01T02:30:00Z\tc1\t42\t-\t100\t-\t{root}\n")
        );
        Assert.That((test.Code, test.Error[..14]), Is.EqualTo((1, "error LOOM1020")));
    }

    [Test]
    public async Task No_command_calls_an_empty_backup_good()
    {
        await using TestNode node = await TestNode.StartAsync();
        await node.Store.PutAsync("a", "1");
        await node.Store.DeleteAsync("a");

        CommandRun save = await CommandRun.OfAsync("backup", "save", Backup, "--endpoints", node.Endpoint);
        CommandRun test = await CommandRun.OfAsync("backup", "test", Backup);
        CommandRun restore = await CommandRun.OfAsync("backup", "restore", Backup, "--data-dir", Key, "--dry-run");

        Assert.That((save.Code, test.Code), Is.EqualTo((8, 1)), save.Error + test.Error);
        Assert.That((string[])[save.Error, test.Error, restore.Error], Has.All.Contain("holds no key"));
        Assert.That((await CommandRun.OfAsync("backup", "list", root)).Output, Does.Contain("\tc1\t3\t0\t"));
    }

    [Test]
    public async Task A_restore_is_a_copy_unless_it_names_the_cluster_of_its_backup()
    {
        await using TestNode node = await TestNode.StartAsync();
        await node.Store.PutAsync("a", "1");
        await CommandRun.OfAsync("backup", "save", Backup, "--endpoints", node.Endpoint);
        string[] restore = ["backup", "restore", Backup, "--data-dir", Key, "--dry-run"];

        Assert.That((await CommandRun.OfAsync(restore)).Error, Does.Contain("is a copy").And.Contain("--replaces c1"));
        Assert.That((await CommandRun.OfAsync([.. restore, "--replaces", "c2"])).Code, Is.EqualTo(1));
        Assert.That((await CommandRun.OfAsync([.. restore, "--replaces", "c1"])).Error, Does.Not.Contain("warning"));
    }

    [Test]
    public async Task The_variable_of_the_key_file_encrypts_as_the_option_does()
    {
        string id = LoomBackupKeys.Create(Key).Ids[0];
        await using TestNode node = await TestNode.StartAsync();
        await node.Store.PutAsync("a"u8.ToArray(), "1"u8.ToArray());
        Dictionary<string, string> variables = new()
        {
            ["LOOM_BACKUP_KEY_FILE"] = Key,
            ["LOOM_ENDPOINTS"] = node.Endpoint,
        };

        await CommandRun.OfAsync(variables, "backup", "save", Backup);

        Assert.That((await LoomBackup.ListAsync(root)).Single().EncryptionKeyIds.Single(), Is.EqualTo(id));
        Assert.That((await CommandRun.OfAsync(variables, "backup", "test", Backup)).Code, Is.Zero);
    }

    [TestCase("list")]
    [TestCase("lst")]
    [TestCase("keys")]
    [TestCase("verify")]
    [TestCase("prune")]
    [Category(Tier.Slow)]
    public async Task A_command_is_never_taken_for_the_name_of_a_file(string word)
    {
        await using TestNode node = await TestNode.StartAsync();
        await node.Store.PutAsync("a", "1");
        CommandRun run = await CommandRun.OfAsync("backup", word, "--endpoints", node.Endpoint);
        Assert.That((run.Code, File.Exists(word)), Is.EqualTo((2, false)));
    }

    [TestCase("", "-", Category = Tier.Full)]
    [TestCase("--backup-key-file key", "/dev/stdin", Category = Tier.Slow)]
    public async Task A_backup_goes_through_a_pipe(string key, string input)
    {
        LoomBackupKeys.Create(Key);
        await using TestNode node = await TestNode.StartAsync();
        await node.Store.PutAsync("a"u8.ToArray(), new byte[1 << 20]);
        string loom = string.Join(' ', NodeProgram.Command(NodeProgram.Today, []).Select(word => $"'{word}'"));
        string save = $"{loom} backup save - --endpoints {node.Endpoint} --timeout 60s {key}";

        string output = Interop.Run(
            "bash",
            [
                "-c",
                $"""
                set -e -o pipefail; cd '{root}'; export TMPDIR=$PWD/tmp; mkdir tmp
                {save} | tee copy | {loom} backup restore {input} --data-dir data {key}
                {loom} backup test - {key} <copy
                if {save} | true; then echo a reader that left was not noticed; fi
                """,
            ]
        );

        Assert.That(output, Does.Contain($"backup\t{input}, revision 2").And.Not.Contain("not noticed"));
        Assert.That(
            (await LoomBackup.ListAsync(root)).Single().EncryptionKeyIds.SingleOrDefault(),
            key.Length > 0 ? Is.Not.Null : Is.Null
        );
        Assert.That(Directory.GetFileSystemEntries(Path.Combine(root, "tmp"), "loom-*"), Is.Empty);
    }

    [Test]
    public async Task An_empty_name_of_a_key_file_writes_no_backup()
    {
        CommandRun run = await CommandRun.OfAsync("backup", "save", Backup, "--backup-key-file", "");
        Assert.That(run.Error, Does.Contain("--backup-key-file"));
        Assert.That((run.Code, File.Exists(Backup)), Is.EqualTo((2, false)));
    }
}
