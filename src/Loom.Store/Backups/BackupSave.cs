using Loom.Raft;
using Loom.Store.Snapshots;

namespace Loom.Store.Backups;

/// <summary>
/// Saves one backup: it writes NAME.part, tests that file, and only then publishes it as NAME. It verifies every result
/// of the storage that can be verified, because after a success retention deletes older backups.
/// </summary>
/// <param name="storage">Where the backup is saved.</param>
/// <param name="name">The final name of the backup.</param>
internal sealed class BackupSave(GuardedStorage storage, string name)
{
    private readonly string part = name + LoomBackupStorage.TemporarySuffix;

    // True once this save may have put a file under the final name, and no earlier file can be there.
    private bool removesNameOnFailure;

    /// <summary>
    /// The keys, of which the newest encrypts the backup. If it is null, the backup is not encrypted.
    /// </summary>
    public LoomBackupKeys? Keys { get; init; }

    /// <summary>Whether a file of that name may be replaced.</summary>
    public bool Overwrite { get; init; }

    /// <summary>
    /// Whether no other process uses this name, so that whatever a failed publish leaves there may be deleted.
    /// </summary>
    public bool IsNameUnique { get; init; }

    /// <summary>The approximate size of the backup, or 0 if that is unknown.</summary>
    public long ExpectedBytes { get; init; }

    /// <summary>The function that writes the content of the backup to the given stream.</summary>
    public required Func<Stream, Task> Fill { get; init; }

    /// <summary>Saves the backup. After a failure or a cancellation, it removes what it has written.</summary>
    public async Task<LoomBackupReport> RunAsync(CancellationToken cancellationToken)
    {
        if (!storage.TryReserve(name))
        {
            throw new IOException($"Another backup is being saved as {storage.PathOf(name)}. Choose another name.");
        }

        try
        {
            await storage.RequireFreeAsync(name, Overwrite, cancellationToken).ConfigureAwait(false);
            return await SaveOrCleanUpAsync(cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            storage.Release(name);
        }
    }

    private async Task<LoomBackupReport> SaveOrCleanUpAsync(CancellationToken cancellationToken)
    {
        try
        {
            string hash = await WriteAsync(cancellationToken).ConfigureAwait(false);
            LoomBackupReport report = await VerifyWrittenAsync(storage.SourceOf(part), Keys, hash, cancellationToken)
                .ConfigureAwait(false);
            await PublishAsync(report, cancellationToken).ConfigureAwait(false);
            return report with { Path = storage.PathOf(name) };
        }
        catch (Exception exception)
        {
            // If a bad file keeps the final name, the part stays too: it may be the only intact copy.
            bool removesName =
                removesNameOnFailure && exception is not LoomException { Code: LoomErrorCode.TargetExists };
            if (!removesName || await storage.TryCleanUpAsync(name).ConfigureAwait(false))
            {
                _ = await storage.TryCleanUpAsync(part).ConfigureAwait(false);
            }

            throw;
        }
    }

    /// <summary>
    /// Writes the temporary file, and returns the hash of the backup, which is the backup's last bytes.
    /// </summary>
    private async Task<string> WriteAsync(CancellationToken cancellationToken)
    {
        byte[] hash = new byte[BackupFormat.DigestBytes];
        async Task FillAsync(Stream upload)
        {
            using EncryptingStream? encrypting = EncryptingStream.Create(upload, Keys);
            using TailRecorder content = new(encrypting ?? upload, hash);
            await Fill(content).ConfigureAwait(false);
            if (encrypting is not null)
            {
                await encrypting.CompleteAsync(cancellationToken).ConfigureAwait(false);
            }
        }

        await storage.WriteAsync(part, ExpectedBytes, FillAsync, cancellationToken).ConfigureAwait(false);
        return Convert.ToHexStringLower(hash);
    }

    private async Task PublishAsync(LoomBackupReport tested, CancellationToken cancellationToken)
    {
        if (storage.IsFolder)
        {
            await storage.PublishAsync(part, name, Overwrite, cancellationToken).ConfigureAwait(false);
            return;
        }

        // The name was free before the upload, which may have taken minutes.
        await storage.RequireFreeAsync(name, Overwrite, cancellationToken).ConfigureAwait(false);
        bool replaces = Overwrite && await storage.ExistsAsync(name, cancellationToken).ConfigureAwait(false);
        removesNameOnFailure = IsNameUnique;
        await storage.PublishAsync(part, name, Overwrite, cancellationToken).ConfigureAwait(false);

        // If this replaces an earlier backup, a faulty storage may still hold that one under the name. So never delete
        // it then.
        removesNameOnFailure = !replaces;
        try
        {
            await RequireSameContentAsync(tested, cancellationToken).ConfigureAwait(false);
            _ = await storage.TryCleanUpAsync(part).ConfigureAwait(false);
            await RequireListedAsync(tested, cancellationToken).ConfigureAwait(false);
        }
        catch (IOException exception) when (replaces)
        {
            throw new IOException(
                $"{storage.PathOf(name)} may have been replaced, and the result is not confirmed. Test it before you rely on it. {exception.Message}",
                exception
            );
        }
    }

    private async Task RequireSameContentAsync(LoomBackupReport tested, CancellationToken cancellationToken)
    {
        string problem = $"The storage has published {name} with other content than was tested. Check the storage.";
        string hash;
        try
        {
            hash = await BackupFile
                .ReadHashAsync(storage.SourceOf(name), Keys, cancellationToken)
                .ConfigureAwait(false);
        }
        catch (RaftException exception)
        {
            throw new IOException(problem, exception);
        }

        if (hash != tested.Hash)
        {
            throw new IOException(problem);
        }
    }

    /// <summary>
    /// Throws unless the storage lists the published backup with the right size. Retention and the check for an earlier
    /// cluster rely on the listing.
    /// </summary>
    private async Task RequireListedAsync(LoomBackupReport tested, CancellationToken cancellationToken)
    {
        List<LoomBackupStorageEntry> entries = await storage.ListAsync(cancellationToken).ConfigureAwait(false);
        if (!entries.Exists(entry => entry.Name == name && entry.SizeBytes == tested.SizeBytes))
        {
            throw new IOException(
                $"The storage has published {name} with {tested.SizeBytes} bytes, but does not list it with that name and size. Check the storage's listing."
            );
        }
    }

    /// <summary>Passes bytes on, and keeps the last ones in <paramref name="tail"/>.</summary>
    private sealed class TailRecorder(Stream target, byte[] tail) : AsyncForwardStream
    {
        public override bool CanWrite => true;

        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
        {
            int count = Math.Min(buffer.Length, tail.Length);
            tail.AsSpan(count).CopyTo(tail);
            buffer.Span[^count..].CopyTo(tail.AsSpan(tail.Length - count));
            return target.WriteAsync(buffer, cancellationToken);
        }
    }

    /// <summary>
    /// Verifies a backup that was just written, and checks by its hash that it is that very backup. A storage that
    /// fails to replace a leftover file would return an intact backup, but an older one.
    /// </summary>
    private static async Task<LoomBackupReport> VerifyWrittenAsync(
        BackupSource part,
        LoomBackupKeys? keys,
        string hash,
        CancellationToken cancellationToken
    )
    {
        InspectedBackup backup = await BackupFile
            .InspectAsync(part, keys, read: null, cancellationToken)
            .ConfigureAwait(false);
        return backup.Report.Hash == hash
            ? backup.Report
            : throw new IOException(
                $"{part.Path} holds another backup than the one that was just written. Check the storage."
            );
    }
}
