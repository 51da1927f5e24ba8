using Google.Protobuf;
using Grpc.Core;

namespace Loom.AspNetCore.Admin;

/// <summary>
/// Streams a member's state as one backup file (docs/contribute/data-files.md), which is made while it is sent.
/// </summary>
/// <remarks>Only the chunk being sent and the next one are in memory, and a slow reader slows only its own call. At most
/// two backups run at a time.</remarks>
internal static class BackupChunks
{
    /// <summary>The size of a chunk. It keeps them few, and each off the large object heap of a .NET client.</summary>
    private const int ChunkBytes = 80 * 1024;

    /// <summary>Sends a backup to the caller.</summary>
    /// <param name="caller">The view of the store with the caller's rights.</param>
    /// <param name="stream">The response of the call.</param>
    /// <param name="messageOf">Makes a message of a chunk and an estimate of the bytes that follow it.</param>
    /// <param name="timeout">How long a chunk may wait for the client to read it.</param>
    /// <param name="token">Is cancelled when the client leaves.</param>
    public static async Task SendAsync<T>(
        ILoomReplica caller,
        IServerStreamWriter<T> stream,
        Func<ByteString, long, T> messageOf,
        TimeSpan timeout,
        CancellationToken token
    )
    {
        await using LoomBackupStream backup = (LoomBackupStream)await caller.Maintenance.OpenBackupAsync(token);
        byte[] chunk = new byte[ChunkBytes];
        byte[] next = new byte[ChunkBytes];
        int length = await backup.ReadAtLeastAsync(chunk, ChunkBytes, throwOnEndOfStream: false, token);
        while (length > 0)
        {
            // Read ahead, because exactly the last message must have 0 remaining bytes. Otherwise a client that goes by
            // that number would end too early, or never.
            int following = await backup.ReadAtLeastAsync(next, ChunkBytes, throwOnEndOfStream: false, token);
            long remaining =
                following == 0 ? 0 : Math.Max(following, backup.EstimatedBytes - backup.Position + following);
            T message = messageOf(UnsafeByteOperations.UnsafeWrap(chunk.AsMemory(0, length)), remaining);
            await WriteAsync(stream, message, timeout, token);

            // The message has been copied into the response, so its buffer is free.
            (chunk, next) = (next, chunk);
            length = following;
        }
    }

    /// <summary>
    /// Sends one message, with a timeout. A client that has stopped reading would count towards the limit of two backups
    /// at a time, and hold old revisions that compaction should free. The timeout resets the stream, so that client
    /// finds its call cancelled.
    /// </summary>
    private static async Task WriteAsync<T>(
        IServerStreamWriter<T> stream,
        T message,
        TimeSpan timeout,
        CancellationToken token
    )
    {
        using CancellationTokenSource late = CancellationTokenSource.CreateLinkedTokenSource(token);
        late.CancelAfter(timeout);
        try
        {
            await stream.WriteAsync(message, late.Token);
        }
        catch (OperationCanceledException) when (!token.IsCancellationRequested)
        {
            throw new RpcException(
                new Status(StatusCode.DeadlineExceeded, $"the snapshot was not read on for {timeout.TotalSeconds} s")
            );
        }
    }
}
