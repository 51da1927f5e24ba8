using System.Runtime.CompilerServices;

namespace Loom.Store.Backups;

/// <summary>One backup in a <see cref="ScratchFile"/>. It can be read any number of times, until it is disposed of.</summary>
internal sealed class ScratchBackup(string location, string directory) : LoomBackupStorage(location), IDisposable
{
    /// <summary>The name of the one backup.</summary>
    public const string Name = "scratch";

    private readonly FileStream file = ScratchFile.Create(directory);

    /// <summary>The stream into which the backup is written, before it is read.</summary>
    public Stream Content => file;

    public override Task<long> GetSizeAsync(string name, CancellationToken cancellationToken) =>
        Task.FromResult(file.Length);

    public override async Task<Stream> OpenReadAsync(string name, CancellationToken cancellationToken)
    {
        await file.FlushAsync(cancellationToken).ConfigureAwait(false);
        return new Reader(file);
    }

    public override async IAsyncEnumerable<LoomBackupStorageEntry> ListAsync(
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        yield break;
    }

    public override Task WriteAsync(string name, Stream content, CancellationToken cancellationToken) =>
        content.CopyToAsync(file, cancellationToken);

    public override Task PublishAsync(
        string temporaryName,
        string name,
        bool overwrite,
        CancellationToken cancellationToken
    ) => throw new NotSupportedException();

    public override Task DeleteAsync(string name, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public void Dispose() => file.Dispose();

    internal override string PathOf(string name) => Location;

    private sealed class Reader(FileStream file) : AsyncForwardStream
    {
        private long offset;

        public override bool CanRead => true;

        public override async ValueTask<int> ReadAsync(
            Memory<byte> buffer,
            CancellationToken cancellationToken = default
        )
        {
            int count = await RandomAccess
                .ReadAsync(file.SafeFileHandle, buffer, offset, cancellationToken)
                .ConfigureAwait(false);
            offset += count;
            return count;
        }
    }
}
