using Loom.Store.Tests.Snapshots;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Backups;

/// <summary>Key files, and encrypted backups through <see cref="LoomBackup"/>.</summary>
internal sealed class EncryptedBackupTests : BackupFolderTest
{
    private string FileName => Path.Combine(Root, "backup");

    [Test]
    public async Task An_encrypted_backup_holds_the_same_archive_and_shows_nothing_of_it()
    {
        byte[] archive = await ArchiveAsync();
        LoomBackupReport plain = await LoomBackup.SaveAsync(new MemoryStream(archive), FileName + ".plain");
        LoomBackupReport saved = await LoomBackup.SaveAsync(
            new MemoryStream(archive),
            FileName,
            new LoomBackupSaveOptions { EncryptionKeys = Keys }
        );

        byte[] bytes = await File.ReadAllBytesAsync(FileName);
        Assert.That((archive.AsSpan().IndexOf(Secret) > 0, bytes.AsSpan().IndexOf(Secret)), Is.EqualTo((true, -1)));
        Assert.That(
            (saved.Hash, saved.SizeBytes, saved.EncryptionKeyId),
            Is.EqualTo((plain.Hash, (long)bytes.Length, Keys.Ids[0]))
        );
        Assert.That((await LoomBackup.TestRestoreAsync(FileName, Keys)).Hash, Is.EqualTo(plain.Hash));
        Assert.That(
            (await LoomBackup.ListAsync(Root)).Select(file => (file.Path, file.EncryptionKeyIds.SingleOrDefault())),
            Is.EquivalentTo(new[] { (FileName, (string?)Keys.Ids[0]), (plain.Path, null) })
        );
    }

    [Test]
    public async Task A_missing_or_wrong_key_is_named_and_is_no_damage()
    {
        await LoomBackup.SaveAsync(
            new MemoryStream(await ArchiveAsync()),
            FileName,
            new LoomBackupSaveOptions { EncryptionKeys = Keys }
        );
        LoomBackupKeys other = LoomBackupKeys.Create(KeyFile + "2");

        Assert.That(
            await RefusalAsync(() => LoomBackup.VerifyAsync(FileName)),
            Does.Contain($"encrypted with the key {Keys.Ids[0]}. Name")
        );
        Assert.That(
            await RefusalAsync(() => LoomBackup.VerifyAsync(FileName, other)),
            Does.Contain($"key {Keys.Ids[0]}, and {KeyFile}2 has only these keys: {other.Ids[0]}.")
        );
    }

    [Test]
    public async Task With_a_key_a_backup_that_is_not_encrypted_is_refused()
    {
        await LoomBackup.SaveAsync(new MemoryStream(await ArchiveAsync()), FileName);

        Assert.That(
            await RefusalAsync(() => LoomBackup.RestoreAsync(FileName, Options())),
            Does.Contain("is not encrypted")
        );
        Assert.That(Directory.Exists(Options().DataDirectory), Is.False);
    }

    [Test]
    public async Task After_a_rotation_the_new_key_encrypts_and_the_old_one_still_decrypts()
    {
        byte[] archive = await ArchiveAsync();
        LoomBackupKeys before = Keys;
        await LoomBackup.SaveAsync(
            new MemoryStream(archive),
            FileName,
            new LoomBackupSaveOptions { EncryptionKeys = before }
        );
        await File.WriteAllTextAsync(
            KeyFile,
            (await File.ReadAllTextAsync(KeyFile)).TrimEnd().ReplaceLineEndings("\r\n")
        );

        LoomBackupKeys after = LoomBackupKeys.Rotate(KeyFile);
        LoomBackupReport newer = await LoomBackup.SaveAsync(
            new MemoryStream(archive),
            FileName + "2",
            new LoomBackupSaveOptions { EncryptionKeys = after }
        );

        Assert.That(after.Ids, Is.EqualTo(new[] { before.Ids[0], newer.EncryptionKeyId }).And.Unique);
        Assert.That((await LoomBackup.VerifyAsync(FileName, after)).EncryptionKeyId, Is.EqualTo(before.Ids[0]));
        Assert.That(
            await RefusalAsync(() => LoomBackup.VerifyAsync(newer.Path, before)),
            Does.Contain("has only these keys")
        );
    }

    [Test]
    public void A_key_file_is_private_and_is_never_replaced()
    {
        string text = File.ReadAllText(KeyFile);
        LoomException refusal = Assert.Throws<LoomException>(() => LoomBackupKeys.Create(KeyFile))!;
        Assert.That((refusal.Code, File.ReadAllText(KeyFile)), Is.EqualTo((LoomErrorCode.TargetExists, text)));
        if (!OperatingSystem.IsWindows())
        {
            Assert.That(File.GetUnixFileMode(KeyFile), Is.EqualTo(UnixFileMode.UserRead | UnixFileMode.UserWrite));
        }
    }

    [Test]
    public void The_id_of_a_key_is_the_documented_one()
    {
        byte[] key = [.. Enumerable.Range(0, 32).Select(i => (byte)i)];
        File.WriteAllText(KeyFile, "LOOM-BACKUP-KEY-1-" + Convert.ToHexString(key));
        Assert.That(Keys.Ids, Is.EqualTo(new[] { "3c997813a3c51e39" }));
    }

    [TestCase("# nothing\n", "holds no key")]
    [TestCase("\nswordfish\n", "in line 2")]
    [TestCase("LOOM-BACKUP-KEY-1-swordfish", "in line 1")]
    public void A_file_that_is_no_key_file_is_refused_and_not_shown(string text, string reason)
    {
        File.WriteAllText(KeyFile, text);
        Assert.That(Refusal(() => LoomBackupKeys.Rotate(KeyFile)), Does.Contain(reason).And.Not.Contain("swordfish"));
        Assert.That(File.ReadAllText(KeyFile), Is.EqualTo(text));
    }

    private static string Refusal(Action act) => MessageOf(Assert.Throws<LoomException>(() => act())!);

    private static async Task<string> RefusalAsync(Func<Task> act) =>
        MessageOf((await Assert.ThrowsAsync<LoomException>(() => act()))!);

    private static string MessageOf(LoomException exception)
    {
        Assert.That(exception.Code, Is.EqualTo(LoomErrorCode.CannotOpen), exception.Message);
        return exception.Message;
    }

    private static async Task<byte[]> ArchiveAsync()
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        LeaseGrant lease = await store.Leases.GrantAsync(TimeSpan.FromHours(1));
        await store.PutAsync("a"u8.ToArray(), Secret, lease.Id);
        await store.PutAsync("b"u8.ToArray(), Secret);
        await store.DeleteAsync(KeyRange.Single("b"u8.ToArray()));
        return await BackupFormatTests.BackupOfAsync(store);
    }
}
