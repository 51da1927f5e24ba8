using Loom.Core.Diagnostics;
using Microsoft.Extensions.Logging;

namespace Loom.Store.Storage;

/// <summary>
/// Rewrites record files and checkpoints that another program has deleted (rule L12). A deleted file keeps its content
/// while this process has it open. So without this check the member would continue without an error, and only its next
/// start would find the loss.
/// </summary>
/// <param name="device">Owns the record files, and the only thread that writes to them.</param>
/// <param name="target">Knows whether the file of the newest checkpoint still exists.</param>
/// <param name="log">Gets an error for each deleted record file.</param>
/// <param name="wantCheckpoint">Asks for a new checkpoint.</param>
internal sealed class RecordFileCheck(RecordDevice device, CheckpointTarget target, ILogger? log, Action wantCheckpoint)
{
    private const long IntervalMilliseconds = 900;

    private long dueAt;

    /// <summary>
    /// Queues a check for record files and checkpoints that another program has deleted, and returns at once. The check
    /// runs on the writer's thread. It does nothing while a check runs, or if one has just run.
    /// </summary>
    public void Begin()
    {
        if (Environment.TickCount64 < Volatile.Read(ref dueAt))
        {
            return;
        }

        Volatile.Write(ref dueAt, long.MaxValue);
        try
        {
            device.Post(Check);
        }
        catch (ObjectDisposedException)
        {
            // The store closes.
        }
    }

    private void Check()
    {
        try
        {
            device.Files.RestoreDeleted(Report);
            if (target.LacksNewest)
            {
                wantCheckpoint();
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The disk may be full, or the directory gone. The next check tries again, and the next checkpoint fails.
        }

        Volatile.Write(ref dueAt, Environment.TickCount64 + IntervalMilliseconds);
    }

    private void Report(string path) =>
        log?.LogError(
            StoreEvents.RecordFileDeleted,
            "Another program has deleted {File}. This member still had it open, and has written it again. Keep clean-up scripts out of the data directory",
            path
        );
}
