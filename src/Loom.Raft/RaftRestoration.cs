using Loom.Platform;
using Loom.Raft.Bootstrap;
using Loom.Raft.DataDirectory;
using Loom.Raft.Log;
using Loom.Raft.Model;
using Loom.Raft.Platform;
using Loom.Raft.Replica;
using Loom.Raft.Sessions;
using Loom.Raft.Snapshots;

namespace Loom.Raft;

/// <summary>
/// Creates a data directory from a snapshot, for a member of a new cluster. The directory is locked, and cannot be used
/// until <see cref="Complete"/>.
/// </summary>
/// <remarks>
/// <para>All members of the new cluster are restored from the same snapshot in the same way. They then form a cluster
/// as usual, but their logs start after the snapshot's last entry. A member that was restored from another snapshot, or
/// not at all, is refused with an error that names it.</para>
/// <para>The sessions of the old cluster end. So a write that its members still retry is refused here, and never
/// applied a second time.</para>
/// </remarks>
internal sealed class RaftRestoration(
    string path,
    DirectoryLock hold,
    MemberIdentity identity,
    RestoredFile restored,
    StatePosition at
) : IDisposable
{
    /// <summary>
    /// The folders that hold no state, which a restore ignores and keeps. They belong to a file system that is mounted
    /// here, or hold the events and generated certificates of a node that was started here.
    /// </summary>
    private static readonly string[] Spared = ["lost+found", "events", "fixtures"];

    private static readonly PosixFileSystem Files = PosixFileSystem.Instance;

    private bool completed;

    /// <summary>
    /// The position of the restored state, with Raft's own section already reset for the new cluster.
    /// </summary>
    public StatePosition At { get; } = at;

    /// <summary>The id of the member that owns the directory.</summary>
    public MemberId Member => identity.Id;

    /// <summary>Returns the history to which a snapshot belongs.</summary>
    public static Lineage LineageOf(SnapshotManifest snapshot)
    {
        _ = AppliedSection.Decode(snapshot.At.Section.Span, new SessionTable(), out Lineage lineage);
        return lineage with { Cluster = snapshot.ClusterId };
    }

    /// <summary>Returns whether the path holds nothing that a restore would have to overwrite.</summary>
    public static bool IsFree(string path) => Occupant(path) is null;

    /// <summary>
    /// Returns whether the path holds only the remains of an unfinished restore, or of a member that was waiting for a
    /// cluster.
    /// </summary>
    public static bool IsUnfinished(string path) => IsUnused(path.TrimEnd('/'), []);

    /// <summary>
    /// Clears a directory that no member of a cluster has ever used, and leaves any other alone. It removes an
    /// unfinished restore, a finished restore of the backup with this hash, or the identity of a member that never got
    /// into a cluster.
    /// </summary>
    /// <exception cref="RaftException">CannotOpen: another process has locked the directory.</exception>
    public static void RemoveUnused(string path, ReadOnlySpan<byte> hash)
    {
        string directory = path.TrimEnd('/');
        if (!IsUnused(directory, hash))
        {
            return;
        }

        using DirectoryLock hold = DirectoryLock.Acquire(directory);
        if (IsUnused(directory, hash))
        {
            Remove(directory);
        }
    }

    /// <summary>
    /// Validates the options, and returns the configuration with which the cluster would form, including these
    /// settings.
    /// </summary>
    /// <exception cref="RaftException">CannotOpen: the options contradict each other.</exception>
    public static Configuration Check(RaftNodeOptions options, IEnumerable<string>? settings = null) =>
        FirstSettings.With(InitialConfiguration.Of(Forming(options)), settings ?? []);

    /// <summary>
    /// Starts a restore from a snapshot: it creates and locks the data directory that the options name. That directory
    /// must be empty or missing.
    /// </summary>
    /// <param name="options">The name, directory, token and list of members with which the member will be
    /// started.</param>
    /// <param name="from">The manifest of the snapshot.</param>
    /// <param name="hash">The SHA-256 hash of the whole snapshot, which identifies it.</param>
    /// <param name="variant">A number for anything else that the restored state depends on.</param>
    /// <param name="settings">The snapshot's settings that the new cluster keeps, as "name=value".</param>
    /// <param name="isCopy">True if the new cluster is a copy, and does not replace the old one (rule H2).</param>
    /// <param name="replaced">The cluster that is replaced, as its archive shows it. That may be a successor of the
    /// snapshot's cluster. It is null if no archive is known.</param>
    /// <exception cref="RaftException">CannotOpen: the options contradict each other, or the directory is in use or
    /// cannot be created.</exception>
    public static RaftRestoration Begin(
        RaftNodeOptions options,
        SnapshotManifest from,
        ReadOnlyMemory<byte> hash,
        long variant,
        IEnumerable<string>? settings = null,
        bool isCopy = false,
        Lineage? replaced = null
    )
    {
        RaftNodeOptions copy = Forming(options);
        Configuration list = Check(options, settings);
        string path = copy.DataDirectory.TrimEnd('/');
        RequireEmpty(path);
        StatePosition at = Reset(from, isCopy, replaced, out LogStart start);
        DirectoryLock hold = DirectoryLock.Acquire(path);
        try
        {
            RequireEmpty(path);
            MemberId member = InitialConfiguration.IdOf(copy.ClusterToken, copy.Name);
            RestoredFile restored = new(member, RandomId.Next() | 1, hash, variant, start, list)
            {
                Kind = isCopy ? KindOfCopy(from, copy.ClusterToken) : RestoreKind.NoCopy,
            };
            restored.Write(Files, path, whole: false);
            MemberIdentity identity = new(
                member,
                restored.Incarnation,
                copy.Name,
                copy.ClusterToken,
                0,
                0,
                restored.Origin
            )
            {
                Level = list.FeatureLevel,
            };
            return new RaftRestoration(path, hold, identity, restored, at);
        }
        catch (IOException e)
        {
            hold.Dispose();
            throw RaftException.CannotOpen($"The data directory {path} cannot be made: {e.Message}.", e);
        }
        catch
        {
            hold.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Marks the restore as finished, so that a member may start from the directory. Call it once the application's
    /// state is durable.
    /// </summary>
    /// <exception cref="IOException">The files cannot be written.</exception>
    public void Complete()
    {
        VersionFile.Write(Files, path);
        identity.Write(Files, path);
        restored.Write(Files, path, whole: true);
        completed = true;
    }

    /// <summary>
    /// Unlocks the directory. Unless <see cref="Complete"/> was called, it first removes the contents as far as it can.
    /// A start refuses whatever is left.
    /// </summary>
    public void Dispose()
    {
        if (!completed)
        {
            Remove(path);
        }
        hold.Dispose();
    }

    /// <summary>
    /// Returns the log position with which a cluster starts when it is restored from this snapshot. The cluster time
    /// and the state's rolling hash continue, and the sessions start empty.
    /// </summary>
    private static StatePosition Reset(SnapshotManifest from, bool isCopy, Lineage? replaced, out LogStart start)
    {
        StatePosition at = from.At;
        (UInt128 applyHash, long clusterTime) = AppliedSection.Decode(
            at.Section.Span,
            new SessionTable(),
            out Lineage old
        );
        Lineage lineage = old.Restored(from.ClusterId, isCopy);
        if (replaced is not null)
        {
            lineage = lineage with { Earlier = replaced.Restored(replaced.Cluster, isCopy: false).Earlier };
        }

        start = new LogStart(at.Index, at.Term, clusterTime);
        return at with { Section = AppliedSection.Encode(applyHash, clusterTime, new SessionTable(), lineage) };
    }

    /// <summary>
    /// Returns whether a copy with this token could be mistaken for its original. The tokens of clusters that the
    /// original has replaced count too, because its observers may still have them.
    /// </summary>
    private static RestoreKind KindOfCopy(SnapshotManifest from, string token)
    {
        Lineage original = LineageOf(from);
        ulong hash = InitialConfiguration.TokenHash(token);
        return original.TokenProof == LeaderNote.ProofOf(hash) || original.HadToken(hash)
            ? RestoreKind.CopyWithSameToken
            : RestoreKind.Copy;
    }

    /// <summary>
    /// Returns the names that make a directory count as used. It ignores the lock file, which a refused start or
    /// restore leaves, and the temporary file of a restore that died before it had done anything.
    /// </summary>
    private static IEnumerable<string> Occupants(string directory) =>
        Directory
            .EnumerateFileSystemEntries(directory)
            .Select(entry => Path.GetFileName(entry))
            .Where(name =>
                name is not ("lock" or VersionFile.FileName or RestoredFile.FileName + ".tmp") && !Spared.Contains(name)
            );

    private static string? Occupant(string path) =>
        Directory.Exists(path) ? Occupants(path).FirstOrDefault()
        : File.Exists(path) ? "it is a file"
        : null;

    /// <summary>
    /// Returns a copy of the options with JoinOnly off, because a restored directory always forms a cluster with its
    /// list.
    /// </summary>
    private static RaftNodeOptions Forming(RaftNodeOptions options)
    {
        RaftNodeOptions copy = RaftNodeOptionsCheck.CopyAndValidate(options);
        copy.JoinOnly = false;
        return copy;
    }

    private static void RequireEmpty(string path)
    {
        if (Occupant(path) is { } found)
        {
            throw RaftException.CannotOpen(
                $"The directory {path} is not empty ({found}). Restore into a new one, or move away what is there."
            );
        }
    }

    private static bool IsUnused(string path, ReadOnlySpan<byte> hash)
    {
        PosixFileSystem files = PosixFileSystem.ReadOnly;
        try
        {
            if (Directory.Exists(path) && MemberIdentity.Read(files, path) is { IsFormed: false, Origin: 0 })
            {
                // The member was only waiting for a cluster. To the others, this removal looks like an emptied
                // directory (rule E1).
                return Occupants(path).All(name => name is MemberIdentity.FileName or ProposalFile.FileName);
            }

            return Directory.Exists(path)
                && MemberIdentity.Read(files, path) is null or { IsFormed: false }
                && !files.FileExists($"{path}/{ProposalFile.FileName}")
                && files.ListFiles($"{path}/raft").Count == 0
                && RestoredFile.Read(files, path, out bool isWhole) is { } restored
                && (!isWhole || restored.Hash.Span.SequenceEqual(hash));
        }
        catch (RaftException)
        {
            // A directory that cannot be read must not be removed.
            return false;
        }
    }

    /// <summary>
    /// Removes the contents of the directory. The record of the restore goes last, so that a start is refused until all
    /// else is gone.
    /// </summary>
    private static void Remove(string path)
    {
        try
        {
            foreach (
                string directory in Directory
                    .EnumerateDirectories(path)
                    .Where(d => !Spared.Contains(Path.GetFileName(d)))
            )
            {
                Directory.Delete(directory, recursive: true);
            }
            Files.Delete($"{path}/{ProposalFile.FileName}");
            Files.Delete($"{path}/{VersionFile.FileName}");
            Files.FlushDirectory(path);
            Files.Delete($"{path}/{MemberIdentity.FileName}");
            Files.FlushDirectory(path);
            Files.Delete($"{path}/{RestoredFile.FileName}");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Whatever made the restore fail may prevent the clean-up too.
        }
    }
}
