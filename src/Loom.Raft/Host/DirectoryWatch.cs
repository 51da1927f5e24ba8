using Loom.Raft.DataDirectory;
using Loom.Raft.Diagnostics;
using Loom.Raft.Log;
using Loom.Raft.Platform;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Host;

/// <summary>
/// Checks once a second that this member's files still exist (rule L12). A process can write and flush a deleted file
/// without any error. So after a clean-up script has deleted "*.log", the member would acknowledge writes that no
/// restart finds.
/// </summary>
/// <remarks>
/// Deleted segments are replaced by a <see cref="LogRenewal"/>. If the directory has lost its identity or its synced
/// end, it may be unmounted or deleted on purpose, so nothing is written there. The member then acknowledges nothing
/// more, but it keeps running, because its memory and its open files may be the last copy.
/// </remarks>
internal sealed class DirectoryWatch(HostContext context, RunningReplica running)
{
    private const long Interval = 1_000_000_000;

    private static readonly string[] Essential = [MemberIdentity.FileName, $"raft/{SyncedEnd.FileName}"];

    private readonly IFileSystem files = context.Settings.Files;
    private readonly string directory = running.Directory.Path;
    private readonly Signal stopping = new();
    private Task? renewal;

    /// <summary>
    /// Starts the periodic checks that this member's files still exist. They have their own thread, because a call to a
    /// failing disk may hang.
    /// </summary>
    public void Start()
    {
        context.MayCheckpoint = () => MissingEssential() is null;
        context.NewThread("loom files", Run).Start();
    }

    public void Stop() => stopping.Set();

    private void Run()
    {
        while (!stopping.Wait(Interval) && !context.IsStopping)
        {
            try
            {
                CheckEssentialFiles();
                CheckSegments();
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                // The process may have run out of file descriptors. If the disk has failed, the next flush shows it.
            }
        }
    }

    private string? MissingEssential() => Array.Find(Essential, name => !files.FileExists($"{directory}/{name}"));

    private void CheckEssentialFiles()
    {
        string? missing = MissingEssential();
        string? problem = missing is null
            ? null
            : $"The file {directory}/{missing} is gone, so this member acknowledges no more writes. "
                + "It may have the last copy of the data, so do not restart it yet. First run: loom backup save FILE. "
                + "If the other members have a quorum, then start it with an empty directory, and they fill it. "
                + "Otherwise save a backup from each member, and restore the one with the highest revision (docs/operate/restore.md).";
        if (problem is not null && running.Board.LostFiles is null)
        {
            context.Log.LogCritical(RaftEvents.DirectoryLost, "{Problem}", problem);
        }

        running.Board.LostFiles = problem;
        running.Writer.IsHeld = problem is not null;
    }

    private void CheckSegments()
    {
        if (renewal is { IsCompleted: false } || running.Board.LostFiles is not null)
        {
            return;
        }

        // The new segments may have been deleted too, during the renewal.
        if (running.Log.FindMissingSegment(files, $"{directory}/raft") is { } path)
        {
            context.Log.LogError(
                RaftEvents.LogFilesDeleted,
                "Another program has deleted {File}. This member now writes its state anew: do not stop it for a few seconds. Keep clean-up scripts out of the data directory",
                path
            );
            renewal = running.Renewal.RequestAsync();
        }
        else if (renewal is not null)
        {
            renewal = null;
            context.Log.LogInformation(
                RaftEvents.LogFilesRenewed,
                "This member has written its state and its log anew. It no longer needs the files that were deleted"
            );
        }
    }
}
