using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Backups;

/// <summary>A storage that an application has written does all that a folder does. These tests use only the public API.</summary>
[Category(Tier.Slow)]
internal sealed class OwnStorageTests : BackupFolderTest
{
    [Test]
    public async Task The_sample_of_the_page_saves_and_restores()
    {
        string emptyDirectory = Path.Combine(Root, "restored");
        await using LoomStore store = await LoomStore.OpenAsync(
            new LoomOptions { DataDirectory = Path.Combine(Root, "data") }
        );
        await store.PutAsync("a", "1");

        // sample: own-storage-use
        MemoryBackupStorage storage = new();
        await using (Stream backup = await store.Maintenance.OpenBackupAsync())
        {
            await LoomBackup.SaveAsync(backup, storage, "monday.backup");
        }

        IReadOnlyList<LoomBackupFile> backups = await LoomBackup.ListAsync(storage);
        LoomOptions member = new() { DataDirectory = emptyDirectory };
        await LoomBackup.RestoreAsync(storage, backups[^1].Name, member);
        await using LoomStore restored = await LoomStore.OpenAsync(member);
        // end

        Assert.That(await restored.GetAsync<string>("a"), Is.EqualTo("1"));
        Assert.That(backups.Single().Path, Is.EqualTo("memory://backups/monday.backup"));
        LoomBackupReport verified = await LoomBackup.VerifyAsync(storage, "monday.backup");
        LoomBackupReport tested = await LoomBackup.TestRestoreAsync(storage, "monday.backup");
        Assert.That(
            (tested.Hash, tested.KeyCount, tested.SizeBytes),
            Is.EqualTo((verified.Hash, 1, backups[0].SizeBytes))
        );
        await Assert.ThrowsAsync<ArgumentException>(() => LoomBackup.VerifyAsync(storage, backups[0].Path));
    }

    /// <summary>The second location is no URL, and must not be taken for a local path.</summary>
    [TestCase("memory://backups?region=north")]
    [TestCase("my backups")]
    public async Task A_member_keeps_its_archive_there_and_is_restored_from_it_at_its_start(string location)
    {
        FaultyStorage storage = new(location);
        LoomOptions options = Options();
        options.BackupDirectory = "";
        options.BackupStorage = storage;
        await using (LoomStore store = await LoomStore.OpenAsync(options))
        {
            await store.PutAsync("a", "1");
            await BackedUpAsync(store);
            await store.PutAsync("a", "2");
            await BackedUpAsync(store);
        }

        options.DataDirectory = Path.Combine(Root, "emptied");
        LoomException? refusal = await Assert.ThrowsAsync<LoomException>(async () =>
            await LoomStore.OpenAsync(options)
        );
        Assert.That(refusal, ErrorCode.Is(LoomErrorCode.CannotOpen).And.Message.Contains($"{location} holds backups"));

        LoomBackupFile newest = (await LoomBackup.ListAsync(storage))[^1];
        Assert.That(newest.EncryptionKeyIds.Single(), Is.EqualTo(Keys.Ids[0]));
        options.RestoreFrom = newest.Path;
        await using LoomStore restored = await LoomStore.OpenAsync(options);
        Assert.That(await restored.GetAsync<string>("a"), Is.EqualTo("2"));
    }

    // sample: own-storage
    public sealed class MemoryBackupStorage() : LoomBackupStorage("memory://backups")
    {
        private readonly ConcurrentDictionary<string, (byte[] Bytes, DateTimeOffset Time)> files = new();

        public override async IAsyncEnumerable<LoomBackupStorageEntry> ListAsync(
            [EnumeratorCancellation] CancellationToken cancellationToken
        )
        {
            foreach ((string name, (byte[] bytes, DateTimeOffset time)) in files)
            {
                yield return new LoomBackupStorageEntry
                {
                    Name = name,
                    SizeBytes = bytes.Length,
                    LastModified = time,
                };
            }
        }

        public override Task<Stream> OpenReadAsync(string name, CancellationToken cancellationToken) =>
            files.TryGetValue(name, out (byte[] Bytes, DateTimeOffset Time) file)
                ? Task.FromResult<Stream>(new MemoryStream(file.Bytes, writable: false))
                : throw new FileNotFoundException($"There is no backup {name}.");

        public override async Task WriteAsync(string name, Stream content, CancellationToken cancellationToken)
        {
            using MemoryStream copy = new();
            await content.CopyToAsync(copy, cancellationToken);
            files[name] = (copy.ToArray(), DateTimeOffset.UtcNow);
        }

        public override Task PublishAsync(
            string temporaryName,
            string name,
            bool overwrite,
            CancellationToken cancellationToken
        )
        {
            if (overwrite)
            {
                files[name] = files[temporaryName];
            }
            else if (!files.TryAdd(name, files[temporaryName]))
            {
                throw new IOException($"The backup {name} exists already.");
            }

            return Task.CompletedTask;
        }

        public override Task DeleteAsync(string name, CancellationToken cancellationToken)
        {
            files.TryRemove(name, out _);
            return Task.CompletedTask;
        }
    }
    // end
}
