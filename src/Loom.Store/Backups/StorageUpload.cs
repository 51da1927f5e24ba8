using System.IO.Pipelines;

namespace Loom.Store.Backups;

/// <summary>
/// The stream into which Loom writes a backup while the storage reads it from the other end of a pipe. The pipe keeps
/// the two apart: the storage never touches the state of the member, and cannot swallow an error of the source. The
/// timeout counts only while Loom waits for the storage.
/// </summary>
internal sealed class StorageUpload(PipeWriter writer, StorageCall call, string name) : AsyncForwardStream
{
    private static readonly PipeOptions Options = new(
        pauseWriterThreshold: 2 * BackupFile.BufferBytes,
        resumeWriterThreshold: BackupFile.BufferBytes,
        minimumSegmentSize: 64 << 10,
        useSynchronizationContext: false
    );

    public override bool CanWrite => true;

    /// <summary>
    /// Uploads what <paramref name="fill"/> writes, and returns when the storage has confirmed the file.
    /// </summary>
    public static async Task RunAsync(
        LoomBackupStorage storage,
        string name,
        long expectedBytes,
        Func<Stream, Task> fill,
        CancellationToken cancellationToken
    )
    {
        cancellationToken.ThrowIfCancellationRequested();
        Pipe pipe = new(Options);
        Content content = new(pipe.Reader.AsStream(leaveOpen: true));
        StorageCall call = new($"write {name}", storage.Timeout, token =>
            storage.WriteAsync(name, content, expectedBytes, token)
        );
        using StorageUpload upload = new(pipe.Writer, call, name);
        try
        {
            // A storage that refuses the file must do so before a member is asked for its state.
            await upload.WaitForStorageAsync(content.FirstRead, cancellationToken).ConfigureAwait(false);
            await fill(upload).ConfigureAwait(false);
            await pipe.Writer.CompleteAsync().ConfigureAwait(false);
            await call.WaitAsync(cancellationToken).ConfigureAwait(false);
        }
        catch
        {
            await pipe.Writer.CompleteAsync(new IOException("The backup was given up.")).ConfigureAwait(false);
            await call.StopAsync().ConfigureAwait(false);
            throw;
        }
    }

    public override async ValueTask WriteAsync(
        ReadOnlyMemory<byte> buffer,
        CancellationToken cancellationToken = default
    )
    {
        cancellationToken.ThrowIfCancellationRequested();
        Task taken = writer.WriteAsync(buffer, CancellationToken.None).AsTask();
        await WaitForStorageAsync(taken, cancellationToken).ConfigureAwait(false);
    }

    private async Task WaitForStorageAsync(Task progress, CancellationToken cancellationToken)
    {
        if (!progress.IsCompleted)
        {
            await call.WaitForAsync(Task.WhenAny(progress, call.Completion), cancellationToken).ConfigureAwait(false);
        }

        if (call.Completion.IsCompleted)
        {
            await call.WaitAsync(cancellationToken).ConfigureAwait(false);
            throw new IOException(
                $"The storage could not write {name}: its WriteAsync returned before it had read the content to its end."
            );
        }
    }

    /// <summary>
    /// The storage's end of the pipe. It allows blocking reads too, because some SDKs know no others.
    /// </summary>
    private sealed class Content(Stream pipe) : AsyncForwardStream
    {
        private readonly TaskCompletionSource firstRead = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task FirstRead => firstRead.Task;

        public override bool CanRead => true;

        public override int Read(byte[] buffer, int offset, int count)
        {
            _ = firstRead.TrySetResult();
            return pipe.Read(buffer, offset, count);
        }

        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            _ = firstRead.TrySetResult();
            return pipe.ReadAsync(buffer, cancellationToken);
        }
    }
}
