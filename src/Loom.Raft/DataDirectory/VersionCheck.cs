using Loom.Raft.Log;
using Loom.Raft.Model;
using Loom.Raft.Platform;
using Loom.Raft.Proposals;
using Loom.Raft.Replica;
using Loom.Raft.Sessions;

namespace Loom.Raft.DataDirectory;

/// <summary>
/// Checks that this build can use the state in a data directory, and gets the same state from its log as the build that
/// wrote it. It changes no file (rule L13).
/// </summary>
/// <remarks>
/// It looks only for the work of another version. It ignores damage, because the start that follows can repair that.
/// </remarks>
/// <param name="files">The file system.</param>
/// <param name="path">The data directory, which the caller has locked.</param>
/// <param name="whose">The member that owns the directory. Its cluster id is 0 if it has no log yet.</param>
/// <param name="stored">The files of the state machine.</param>
/// <param name="trial">Says when to replay the log.</param>
internal sealed class VersionCheck(
    IFileSystem files,
    string path,
    LogIdentity whose,
    IStoredState stored,
    TrialReplay trial
)
{
    private string LogPath => $"{path}/raft";

    /// <exception cref="RaftException">CannotOpen: this build must not use the directory.</exception>
    public void Run()
    {
        try
        {
            long checkpoint = NewestCheckpoint();
            if (whose.ClusterId != 0)
            {
                CheckLog(checkpoint);
            }
        }
        catch (Exception e) when (IsLeftToStart(e))
        {
            // A start can repair what it reads, needs less memory, and verifies its own replay.
        }
    }

    /// <summary>Returns whether an error shows damage or a lack of resources, and says nothing about versions.</summary>
    private bool IsLeftToStart(Exception error) =>
        error
            is IOException
                or UnauthorizedAccessException
                or RaftException { Code: not RaftErrorCode.CannotOpen, OtherVersion: null }
        || (trial != TrialReplay.Always && error.GetBaseException() is OutOfMemoryException);

    private long NewestCheckpoint()
    {
        IReadOnlyList<StatePosition> checkpoints = stored.ReadCheckpoints();
        foreach (StatePosition at in checkpoints)
        {
            _ = AppliedSection.Decode(at.Section.Span, new SessionTable(), out _);
        }

        return checkpoints.Select(at => at.Index).DefaultIfEmpty().Max();
    }

    private void CheckLog(long checkpoint)
    {
        AppliedMark? found = AppliedMark.Read(files, LogPath, whose.ClusterId);
        if (found is { } mark && mark.Index > checkpoint && NeedsTrial(mark))
        {
            TryReplay(mark);
        }
        else if (found is null && !files.FileExists($"{path}/{VersionFile.FileName}"))
        {
            RequireReleased(checkpoint);
        }
    }

    private bool NeedsTrial(AppliedMark mark) =>
        trial == TrialReplay.Always || (trial == TrialReplay.OfOtherBuild && mark.BuildId != stored.BuildId);

    /// <summary>Replays the log in memory. That is needed only after a crash: an orderly stop leaves nothing to replay.</summary>
    private void TryReplay(AppliedMark mark)
    {
        using StoredLog log = StoredLog.Open(files, LogPath, whose);
        StreamState state = log.State;
        if (!mark.IsIn(state.BaseIndex, state.LastIndex, state.Terms.TermAt))
        {
            return;
        }

        IReplicatedStateMachine machine = stored.CreateTrial();
        try
        {
            Applier applier = new(machine, new SessionTable());
            OpenedState opened = applier.Open(
                new StateOrigin(whose.ClusterId, whose.MemberId, state.BaseIndex, state.LastIndex)
            );
            if (opened.Index >= state.BaseIndex)
            {
                mark.Demand(applier, path);
                _ = applier.TryApplyTo(log, mark.Index, CancellationToken.None);
            }
        }
        catch (Exception e)
            when (e is not (RaftException or OperationCanceledException or OutOfMemoryException) && !IsLeftToStart(e))
        {
            throw new OtherVersion($"This version cannot replay its log: {e.Message.TrimEnd('.')}").ToError();
        }
        finally
        {
            machine.Close();
        }
    }

    /// <summary>
    /// Checks a log that records no hash. Loom 0.9 writes such logs, and the golden logs prove that this build replays
    /// them alike. But so did the builds before 0.9, and only their commands can give them away.
    /// </summary>
    private void RequireReleased(long checkpoint)
    {
        using StoredLog log = StoredLog.Open(files, LogPath, whose);
        for (long after = Math.Max(checkpoint, log.State.BaseIndex); after < log.State.LastIndex; )
        {
            foreach (Entry entry in log.Read(after + 1, log.State.LastIndex, StoredReplay.BatchBytes))
            {
                if (HasForeignCommand(entry))
                {
                    throw new OtherVersion(
                        $"Entry {entry.Index} of its log has a command that is older than the first release",
                        IsOlder: true
                    ).ToError();
                }

                after = entry.Index;
            }
        }
    }

    private bool HasForeignCommand(in Entry entry)
    {
        if (entry.Kind != EntryKind.Command || !Envelope.Verify(entry.Kind, entry.Body.Span, out _))
        {
            return false;
        }

        foreach (ReadOnlyMemory<byte> payload in new EntryParts(entry.Body))
        {
            if (stored.IsForeign(payload))
            {
                return true;
            }
        }

        return false;
    }
}
