using Loom.Client.Protos.Admin;
using Loom.Raft.Options;
using Loom.Raft.Platform;
using Loom.Server.Cli.Client;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Backups;

/// <summary>A stream of the bytes of a member's <c>Upkeep.Backup</c>. The first read starts the call.</summary>
/// <remarks>
/// Before the call, it makes a linearizable read on the same member, so that the backup holds every write that was
/// acknowledged until now. Without a quorum the backup is still taken, with a note, because it may be the only one
/// there will be.
/// </remarks>
internal sealed class SnapshotSource(CommandSession session) : ForwardOnlyStream
{
    /// <summary>
    /// If the stream fails after a pause this long, we blame the backup's target. A member ends a stream that is not
    /// read for its response timeout, which is a minute by default.
    /// </summary>
    private const int LongPauseMilliseconds = 30_000;

    private ResponseStream<BackupChunk>? call;
    private ReadOnlyMemory<byte> blob;
    private long received;
    private long lastRead;
    private long longestPause;

    public override bool CanRead => true;

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (call is null)
        {
            await ReachTheNewestAsync();
            call = await session.Client.StreamAsync(
                (invoker, options) => new Upkeep.UpkeepClient(invoker).Backup(new BackupRequest(), options)
            );
        }

        while (blob.IsEmpty)
        {
            if (await NextAsync(call) is not { } response)
            {
                session.Progress.Show("verifying the backup", null, OptionText.Size(received));
                return 0;
            }

            blob = response.Blob.Memory;
            received += blob.Length;
            double share = received / Math.Max(1.0, received + (double)response.RemainingBytes);
            session.Progress.Show("backup", share, OptionText.Size(received));
        }

        int count = Math.Min(blob.Length, buffer.Length);
        blob[..count].CopyTo(buffer);
        blob = blob[count..];
        return count;
    }

    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            call?.Dispose();
        }

        base.Dispose(disposing);
    }

    private async Task<BackupChunk?> NextAsync(ResponseStream<BackupChunk> stream)
    {
        longestPause = Math.Max(longestPause, received == 0 ? 0 : Environment.TickCount64 - lastRead);
        try
        {
            return await stream.NextAsync();
        }
        catch (CommandException exception) when (longestPause > LongPauseMilliseconds)
        {
            throw CommandException.Failure(
                $"the backup's target took {longestPause / 1000} s for one piece, and the member waits a minute at most. Nothing was saved ({exception.Message.TrimEnd('.')})",
                "save the backup to a local file, and copy that"
            );
        }
        finally
        {
            lastRead = Environment.TickCount64;
        }
    }

    private async Task ReachTheNewestAsync()
    {
        try
        {
            await session.Client.ReadBarrierAsync();
        }
        catch (CommandException exception) when (exception.Code == LoomError.NameOf(LoomErrorCode.NotInitialized))
        {
            // The call for the backup will report this error too.
        }
        catch (CommandException exception) when (exception.ExitCode == ExitCode.NoQuorum)
        {
            session.Note(
                "note: no quorum; the backup holds what this member has applied, and may lack the newest writes"
            );
        }
    }
}
