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
/// A data directory that is being made of a snapshot, for a member of a new cluster: locked, and unusable until
/// <see cref="Complete"/>. Every member of that cluster is restored from the same snapshot in the same way; then they
/// form it as any other, but their logs begin behind the snapshot's last entry, and a member that was restored from
/// another one, or not at all, is refused by name.
/// Sessions of the old cluster end: what its members still have under way is refused here, never applied a second time.
/// </summary>
internal sealed class RaftRestoration(
    string path,
    DirectoryLock hold,
    MemberIdentity identity,
    RestoredFile restored,
    StatePosition at
) : IDisposable
{
    /// <summary>
    /// Folders that hold no state: of a file system that is mounted here, and of a node that was started here (its events
    /// and the certificates that it has made). A restore neither minds nor removes them.
    /// </summary>
    private static readonly string[] Spared = ["lost+found", "events", "fixtures"];

    private static readonly PosixFileSystem Files = PosixFileSystem.Instance;

    private bool completed;

    /// <summary>Where the state stands, with Raft's section for the new cluster.</summary>
    public StatePosition At { get; } = at;

    /// <summary>Whose state it is.</summary>
    public MemberId Member => identity.Id;

    /// <summary>Whether there is nothing at this place that a restore would have to overwrite.</summary>
    public static bool IsFree(string path) => Occupant(path) is null;

    /// <summary>Whether this place holds only what an unfinished restore has left, or a member that waited for a cluster.</summary>
    public static bool IsUnfinished(string path) => IsUnused(path.TrimEnd('/'), []);

    /// <summary>
    /// Removes what a restore has left in a directory in which no member was ever started: a part of a state, or the
    /// whole state of the backup with this hash. Or the identity of a member that never got into a cluster. Anything else stays.
    /// </summary>
    /// <exception cref="RaftException">CannotOpen: another process holds the directory.</exception>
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

    /// <summary>The members that would form the cluster, with these settings.</summary>
    /// <exception cref="RaftException">CannotOpen: the options contradict themselves.</exception>
    public static Configuration Check(RaftNodeOptions options, IEnumerable<string>? settings = null) =>
        FirstSettings.With(InitialConfiguration.Of(Forming(options)), settings ?? []);

    /// <summary>Makes and locks the directory of <paramref name="options"/>, which must not hold anything.</summary>
    /// <param name="options">Name, directory, token and list of members, as the member will be started with.</param>
    /// <param name="from">The snapshot.</param>
    /// <param name="hash">SHA-256 of all of it, by which it is known.</param>
    /// <param name="variant">What else the restored state depends on.</param>
    /// <param name="settings">The snapshot's settings that the new cluster keeps, as "name=value".</param>
    /// <param name="isCopy">The new cluster does not take the place of the old one (H2).</param>
    /// <exception cref="RaftException">CannotOpen: the options contradict themselves, or the directory is used or
    /// cannot be made.</exception>
    public static RaftRestoration Begin(
        RaftNodeOptions options,
        SnapshotManifest from,
        ReadOnlyMemory<byte> hash,
        long variant,
        IEnumerable<string>? settings = null,
        bool isCopy = false
    )
    {
        RaftNodeOptions copy = Forming(options);
        Configuration list = Check(options, settings);
        string path = copy.DataDirectory.TrimEnd('/');
        RequireEmpty(path);
        StatePosition at = Reset(from, isCopy, out LogStart start);
        DirectoryLock hold = DirectoryLock.Acquire(path);
        try
        {
            RequireEmpty(path);
            MemberId member = InitialConfiguration.IdOf(copy.ClusterToken, copy.Name);
            RestoredFile restored = new(member, RandomId.Next() | 1, hash, variant, start, list);
            restored.Write(Files, path, whole: false);
            MemberIdentity identity = new(
                member,
                restored.Incarnation,
                copy.Name,
                copy.ClusterToken,
                0,
                0,
                restored.Origin
            );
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
    /// The application's state is there, durable: from now on a member may be started from the directory.
    /// </summary>
    /// <exception cref="IOException">It cannot be written.</exception>
    public void Complete()
    {
        identity.Write(Files, path);
        restored.Write(Files, path, whole: true);
        completed = true;
    }

    /// <summary>
    /// Unlocks the directory. Without <see cref="Complete"/> what is in it is removed, as far as that can be done; what
    /// is left is refused at a start.
    /// </summary>
    public void Dispose()
    {
        if (!completed)
        {
            Remove(path);
        }
        hold.Dispose();
    }

    /// <summary>The same place for the new cluster: its cluster time and hash go on, its sessions begin anew.</summary>
    private static StatePosition Reset(SnapshotManifest from, bool isCopy, out LogStart start)
    {
        StatePosition at = from.At;
        (UInt128 applyHash, long clusterTime) = AppliedSection.Decode(
            at.Section.Span,
            new SessionTable(),
            out Lineage old
        );
        Lineage lineage = old.Restored(from.ClusterId, isCopy);
        start = new LogStart(at.Index, at.Term, clusterTime);
        return at with { Section = AppliedSection.Encode(applyHash, clusterTime, new SessionTable(), lineage) };
    }

    /// <summary>
    /// An empty lock is left by a start or a restore that was refused, and the mark under its temporary name by one that
    /// died before it had done anything.
    /// </summary>
    private static IEnumerable<string> Occupants(string directory) =>
        Directory
            .EnumerateFileSystemEntries(directory)
            .Select(entry => Path.GetFileName(entry))
            .Where(name => name is not ("lock" or RestoredFile.FileName + ".tmp") && !Spared.Contains(name));

    private static string? Occupant(string path) =>
        Directory.Exists(path) ? Occupants(path).FirstOrDefault()
        : File.Exists(path) ? "it is a file"
        : null;

    /// <summary>A restored directory forms a cluster with its list, whatever the options say about joining.</summary>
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
                // Its member has waited for a cluster. To the others, its removal is that of an emptied directory (E1).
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
            // What cannot be read is not this restore's to remove.
            return false;
        }
    }

    /// <summary>The mark that the restore did not finish goes last: until then a start is refused.</summary>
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
            Files.FlushDirectory(path);
            Files.Delete($"{path}/{MemberIdentity.FileName}");
            Files.FlushDirectory(path);
            Files.Delete($"{path}/{RestoredFile.FileName}");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Whatever made the restore fail may hold up this, too.
        }
    }
}
