using Loom.Store.Model;

namespace Loom.Store.Backups;

/// <summary>
/// The only way in which Loom calls a <see cref="LoomBackupStorage"/>. Whatever the storage does, each method here ends
/// within the storage's timeout or soon after a cancellation, and reports a failure of the storage as an
/// <see cref="IOException"/> or an <see cref="UnauthorizedAccessException"/> (see <see cref="StorageCall"/>).
/// </summary>
internal sealed class GuardedStorage(LoomBackupStorage storage)
{
    private const int DownloadBufferBytes = 64 << 10;

    public string Location => storage.Location;

    /// <summary>Whether this is Loom's own storage for folders, whose rename is atomic and needs no check.</summary>
    public bool IsFolder => storage is BackupFolder;

    public string PathOf(string name) => storage.PathOf(name);

    public BackupSource SourceOf(string name) => new(this, name);

    /// <summary>Reserves a name for one save in this process, until <see cref="Release"/>.</summary>
    public bool TryReserve(string name) => storage.NamesInUse.TryAdd(name, true);

    public void Release(string name) => storage.NamesInUse.TryRemove(name, out _);

    /// <summary>Lists the files, including those that are no backups. Each name appears once.</summary>
    public Task<List<LoomBackupStorageEntry>> ListAsync(CancellationToken cancellationToken) =>
        CallAsync("list its files", storage.CollectEntriesAsync, cancellationToken);

    public Task<List<string>> ListUnfinishedUploadsAsync(CancellationToken cancellationToken) =>
        CallAsync(
            "list its uploads",
            async token =>
            {
                // A set, so that a listing which repeats one page until the timeout does not fill the memory.
                SortedSet<string> names = new(StringComparer.Ordinal);
                await foreach (string name in storage.ListUnfinishedUploadsAsync(token).ConfigureAwait(false))
                {
                    token.ThrowIfCancellationRequested();
                    names.Add(name);
                }

                return names.ToList();
            },
            cancellationToken
        );

    /// <summary>Returns the length of a file in bytes.</summary>
    /// <exception cref="FileNotFoundException">The file does not exist.</exception>
    public Task<long> GetSizeAsync(string name, CancellationToken cancellationToken) =>
        CallAsync($"look at {name}", token => storage.GetSizeAsync(name, token), cancellationToken);

    public async Task<bool> ExistsAsync(string name, CancellationToken cancellationToken)
    {
        try
        {
            _ = await GetSizeAsync(name, cancellationToken).ConfigureAwait(false);
            return true;
        }
        catch (FileNotFoundException)
        {
            return false;
        }
    }

    /// <summary>Throws if a backup cannot be saved under this name.</summary>
    /// <exception cref="LoomException">TargetExists: the name is taken, and may not be replaced.</exception>
    public async Task RequireFreeAsync(string name, bool overwrite, CancellationToken cancellationToken)
    {
        if (IsFolder)
        {
            await Task.Run(() => BackupFolder.RequireFree(PathOf(name), overwrite), cancellationToken)
                .WaitAsync(cancellationToken)
                .ConfigureAwait(false);
        }
        else if (!overwrite && await ExistsAsync(name, cancellationToken).ConfigureAwait(false))
        {
            throw NodeErrors.TargetExists(PathOf(name));
        }
    }

    public Task<StorageDownload> OpenReadAsync(string name, CancellationToken cancellationToken) =>
        OpenAsync(name, token => storage.OpenReadAsync(name, token), DownloadBufferBytes, cancellationToken);

    /// <summary>Returns the first <paramref name="length"/> bytes of a file, or all of a shorter file.</summary>
    public async Task<ReadOnlyMemory<byte>> ReadHeaderAsync(
        string name,
        int length,
        CancellationToken cancellationToken
    )
    {
        StorageDownload download = await OpenAsync(
                name,
                token => storage.OpenHeaderAsync(name, length, token),
                length,
                cancellationToken
            )
            .ConfigureAwait(false);
        await using (download.ConfigureAwait(false))
        {
            return await download.PeekAsync(cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Stores what <paramref name="fill"/> writes to its stream. An exception of that function is passed on as it is.
    /// </summary>
    public Task WriteAsync(
        string name,
        long expectedBytes,
        Func<Stream, Task> fill,
        CancellationToken cancellationToken
    ) => StorageUpload.RunAsync(storage, name, expectedBytes, fill, cancellationToken);

    /// <summary>
    /// Gives a temporary file its final name. It returns normally if the file was published, even if that happened just
    /// after a cancellation.
    /// </summary>
    public async Task PublishAsync(
        string temporaryName,
        string name,
        bool overwrite,
        CancellationToken cancellationToken
    )
    {
        cancellationToken.ThrowIfCancellationRequested();
        StorageCall call = new($"publish {name}", storage.Timeout, token =>
            storage.PublishAsync(temporaryName, name, overwrite, token)
        );
        try
        {
            await call.WaitAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            await call.StopAsync().ConfigureAwait(false);
            if (!call.Completion.IsCompletedSuccessfully)
            {
                throw;
            }
        }
    }

    /// <inheritdoc cref="LoomBackupStorage.PutAsync"/>
    public Task PutAsync(string name, ReadOnlyMemory<byte> content, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        StorageCall call = new($"write {name}", storage.Timeout, token => storage.PutAsync(name, content, token));
        return call.WaitAsync(cancellationToken);
    }

    public Task DeleteAsync(string name, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        StorageCall call = new($"delete {name}", storage.Timeout, token => storage.DeleteAsync(name, token));
        return call.WaitAsync(cancellationToken);
    }

    /// <summary>Deletes a file that a save has left, even after a cancellation. It never throws, because that would
    /// hide the outcome of the save.</summary>
    /// <returns>Whether the storage has confirmed the deletion.</returns>
    public async Task<bool> TryCleanUpAsync(string name)
    {
        using CancellationTokenSource limit = new(StorageCall.CleanupTimeout);
        Task deletion = DeleteAsync(name, limit.Token);
        await deletion.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return deletion.IsCompletedSuccessfully;
    }

    private async Task<StorageDownload> OpenAsync(
        string name,
        Func<CancellationToken, Task<Stream>> open,
        int bufferBytes,
        CancellationToken cancellationToken
    )
    {
        async Task<Stream> OpenUnlessAbandonedAsync(CancellationToken token)
        {
            Stream stream = await open(token).ConfigureAwait(false)
                ?? throw new IOException($"The storage could not read {name}: it returned null in place of a stream.");
            if (token.IsCancellationRequested)
            {
                await stream.DisposeAsync().ConfigureAwait(false);
            }

            return stream;
        }

        Stream opened = await CallAsync($"read {name}", OpenUnlessAbandonedAsync, cancellationToken)
            .ConfigureAwait(false);
        return new StorageDownload(opened, name, storage.Timeout, bufferBytes);
    }

    private async Task<T> CallAsync<T>(
        string what,
        Func<CancellationToken, Task<T>> function,
        CancellationToken cancellationToken
    )
    {
        cancellationToken.ThrowIfCancellationRequested();
        T result = default!;
        StorageCall call = new(what, storage.Timeout, async token =>
            result = await function(token).ConfigureAwait(false)
        );
        await call.WaitAsync(cancellationToken).ConfigureAwait(false);
        return result;
    }
}

/// <summary>A backup in a storage, which can be read more than once.</summary>
internal sealed record BackupSource(GuardedStorage Storage, string Name)
{
    /// <summary>Whether this stands for the archive in the storage, and not for one file.</summary>
    public bool IsArchive => Name.Length == 0;

    public string Path => IsArchive ? Storage.Location : Storage.PathOf(Name);
}
