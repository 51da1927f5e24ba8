using Loom.Raft.Log;
using Loom.Raft.Model;
using Loom.Raft.Platform;

namespace Loom.Raft.DataDirectory;

/// <summary>
/// Verifies all of Raft's files in a data directory as a start would, but changes nothing. It continues after a fault,
/// so that the report lists the other faults too.
/// </summary>
internal sealed class DirectoryInspector(IFileSystem files, string path)
{
    private readonly List<RaftException> errors = [];
    private RaftDirectoryReport report = new();

    private string LogPath => $"{path}/raft";

    /// <summary>Returns whether the directory holds an identity, a proposal, a record of a restore, or a log.</summary>
    public static bool IsDataDirectory(IFileSystem files, string path) =>
        files.FileExists($"{path}/{MemberIdentity.FileName}")
        || files.FileExists($"{path}/{ProposalFile.FileName}")
        || files.FileExists($"{path}/{RestoredFile.FileName}")
        || files.ListFiles($"{path}/raft").Count > 0;

    /// <summary>Inspects the directory, and returns its contents and its faults.</summary>
    /// <param name="files">The file system.</param>
    /// <param name="path">The data directory.</param>
    /// <param name="stored">The files of the state machine, if they are to be checked for their version too.</param>
    /// <param name="trial">Says when to replay the log on those files.</param>
    /// <exception cref="RaftException">CannotOpen: another version wrote the directory, and this one cannot use
    /// it.</exception>
    public static RaftDirectoryReport Run(
        IFileSystem files,
        string path,
        IStoredState? stored = null,
        TrialReplay trial = TrialReplay.Never
    )
    {
        DirectoryInspector inspector = new(files, path);
        try
        {
            inspector.Run();
            if (stored is not null)
            {
                inspector.CheckVersion(stored, trial);
            }
        }
        catch (RaftException e) when (e.OtherVersion is { } other)
        {
            // The other files of such a directory would be misread, or reported as damaged.
            throw VersionFile.Refusal(files, path, other);
        }

        return inspector.report with
        {
            Faults = inspector.errors,
        };
    }

    private void Run()
    {
        MemberIdentity? identity = null;
        Guard(() => identity = ReadIdentity());
        Guard(() => ForgottenMark.RequireNone(files, path));
        if (identity is { IsFormed: false })
        {
            // The identity is not formed, so a log here is one whose creation was interrupted. The next start removes
            // it.
            Guard(() => ReadProposal(identity));
            Guard(() => ReadRestored(identity));
            return;
        }
        Guard(() => ReadLog(identity));
        if (identity is null)
        {
            return;
        }
        PeerMemory peers = new();
        Guard(() => peers = ReadPeers());
        Guard(() => ReadStarts(identity, peers));
    }

    private void CheckVersion(IStoredState stored, TrialReplay trial)
    {
        try
        {
            new VersionCheck(files, path, new LogIdentity(report.ClusterId, report.MemberId), stored, trial).Run();
        }
        catch (RaftException e) when (e.OtherVersion is null)
        {
            report = report with { Refusal = e.Message };
        }
    }

    private void ReadStarts(MemberIdentity identity, PeerMemory peers)
    {
        (StartCount count, ulong process) = StartCounter.Read(files, path, identity);
        RaftStart last = new()
        {
            Member = identity.Id,
            Incarnation = identity.Incarnation,
            Number = (long)count.Starts,
            Process = process,
        };
        report = report with
        {
            Starts = new RaftStartsReport
            {
                Last = last,
                Earlier = count.Earlier,
                Met = [.. peers.Met],
            },
        };
    }

    /// <summary>
    /// Reads what the member remembers of its peers. Damage to that file is reported but is not a fault, because a
    /// start works without it and only detects fewer old copies.
    /// </summary>
    private PeerMemory ReadPeers()
    {
        PeerMemory peers = PeerMemory.Read(files, path, out string? trouble);
        if (trouble is not null)
        {
            report = report with { Dispensable = [trouble] };
        }
        return peers;
    }

    private void ReadRestored(MemberIdentity identity)
    {
        if (RestoredFile.Require(files, path, identity) is { } restored)
        {
            report = report with
            {
                RestoredFrom = Convert.ToHexStringLower(restored.Hash.Span),
                RestoredIndex = restored.Start.Index,
            };
        }
    }

    private MemberIdentity ReadIdentity()
    {
        MemberIdentity identity = MemberIdentity.Read(files, path) ?? throw MemberIdentity.Missing(path);
        report = report with
        {
            Name = identity.Name,
            Token = identity.Token,
            MemberId = identity.Id,
            ClusterId = identity.ClusterId,
        };
        return identity;
    }

    private void ReadProposal(MemberIdentity identity)
    {
        if (ProposalFile.Read(files, path, identity) is { } proposal)
        {
            report = report with { Proposed = [.. proposal.Members.Select(m => m.Name)] };
        }
    }

    /// <summary>
    /// Reads the log. If the identity is lost, the log of any member is accepted, so that the report can at least say
    /// what is left.
    /// </summary>
    private void ReadLog(MemberIdentity? identity)
    {
        LogIdentity? whose = identity is null ? null : new LogIdentity(identity.ClusterId, identity.Id);
        try
        {
            using StoredLog log = StoredLog.Open(files, LogPath, whose);
            report = report with { Log = Describe(log) };
        }
        catch (Exception e) when (e is CorruptionException or UnreadableException)
        {
            using DamagedLog? log = DamagedLog.Examine(files, LogPath, whose);
            if (log is not { Configurations.Count: > 0 })
            {
                throw;
            }

            CorruptionException damage = e as CorruptionException ?? LogDamage.Of((UnreadableException)e);
            report = report with
            {
                Log = Describe(log) with
                {
                    Damage = $"{damage.File} is damaged at offset {damage.Offset}.",
                    DamagedIndex = log.Missing.FirstOrDefault(),
                },
            };
        }
    }

    private RaftLogReport Describe(IStoredLog log)
    {
        long[] segments = SegmentHeader.SequencesIn(files, LogPath);
        return new RaftLogReport
        {
            Segments = segments.Length,
            Bytes = segments.Sum(LengthOf),
            BaseIndex = log.State.BaseIndex,
            LastIndex = log.State.LastIndex,
            Term = log.State.HardState.Term,
            CommitHint = Math.Min(log.State.CommitHint, log.State.LastIndex),
            Configuration = log.Configurations[^1].Configuration,
            TermAt = log.State.Terms.TermAt,
        };
    }

    private long LengthOf(long segment)
    {
        using IFile file = files.Open(SegmentHeader.PathOf(LogPath, segment), create: false);
        return file.Length;
    }

    private void Guard(Action read)
    {
        try
        {
            read();
        }
        catch (RaftException e) when (e.OtherVersion is null)
        {
            errors.Add(e);
        }
        catch (Exception e) when (e is IOException or InvalidDataException)
        {
            errors.Add(RaftException.Corruption($"{path} cannot be read: {e.Message}", e));
        }
    }
}
