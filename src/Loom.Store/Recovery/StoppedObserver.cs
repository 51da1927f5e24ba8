using Loom.Platform;
using Loom.Raft;
using Loom.Raft.Model;
using Loom.Raft.Platform;
using Loom.Raft.Snapshots;
using Loom.Store.Apply;
using Loom.Store.Model;
using Loom.Store.Mvcc;
using Loom.Store.Storage;

namespace Loom.Administration;

/// <summary>Makes a backup of the folder that a stopped observer has left (rule H3). It only reads that folder.</summary>
internal static class StoppedObserver
{
    /// <summary>Opens the newest state in an observer's folder, and passes its backup to a function.</summary>
    /// <exception cref="LoomException">CannotOpen: the folder is in use, or has no state of an observer.</exception>
    public static async Task<T> ReadAsync<T>(string folder, Func<Stream, Task<T>> use)
    {
        try
        {
            using DirectoryLock held = DirectoryLock.AcquireExisting(folder) ?? throw NoState(folder);
            bool isOfMember = Directory.Exists(Path.Combine(folder, "raft"));
            CheckpointFile newest = (isOfMember ? null : ObserverDirectory.CheckpointOf(folder))
                ?? throw NoState(folder);
            StoredRecordDirectory records = new(Path.Combine(folder, "records"), []);
            using LoomStateMachine machine = new(new KeyIndex(), records);
            StateCheckpoint opened = machine.Open(new StateOrigin(newest.ClusterId, newest.Member, 0, long.MaxValue))
                ?? throw NoState(folder);
            LoomBackupStream backup = new(
                Capture(machine, opened.At, newest, ReadConfiguration(folder, newest.Member))
            );
            await using (backup.ConfigureAwait(false))
            {
                return await use(backup).ConfigureAwait(false);
            }
        }
        catch (RaftException exception)
        {
            throw NodeErrors.Translate(exception, isWrite: false, CancellationToken.None);
        }
    }

    private static RaftSnapshot Capture(
        LoomStateMachine machine,
        StatePosition at,
        CheckpointFile file,
        Configuration configuration
    )
    {
        IStateSnapshot state = machine.CaptureSnapshot(at);
        SnapshotManifest manifest = new(
            RandomId.Next() | 1,
            file.ClusterId,
            file.Member,
            at.Term,
            at,
            new ConfigurationAt(at.Index, configuration),
            state.Header
        );
        return new RaftSnapshot(SnapshotManifestCodec.Encode(manifest), state);
    }

    /// <summary>
    /// Reads the cluster's configuration. If the observer was killed before it had saved one, it invents one, because a
    /// restore takes only the settings from it.
    /// </summary>
    private static Configuration ReadConfiguration(string folder, MemberId self)
    {
        string path = Path.Combine(folder, ObserverDirectory.ConfigurationFile);
        try
        {
            return ConfigurationCodec.Decode(File.ReadAllBytes(path));
        }
        catch (Exception exception) when (exception is FileNotFoundException or InvalidDataException)
        {
            Member observer = new(self, 0, "observer", "observer", MemberRole.Voter, [], []);
            return new Configuration(PlacementGoal.Majority, [observer], []) { FeatureLevel = FeatureLevel.Newest };
        }
    }

    private static LoomException NoState(string folder) =>
        new(
            LoomErrorCode.CannotOpen,
            $"{folder} has no intact data of an observer. Nothing was saved. Name a folder loom-observer-… in the observer's data directory, which is by default the system's temporary directory."
        );
}
