using Loom.Raft;
using Loom.Store.Apply;
using Loom.Store.Mvcc;
using Loom.Store.Snapshots;
using Loom.Testing.Storage;

namespace Loom.Store.Tests.Snapshots;

/// <summary>A backup's state in a machine in memory, to be asked.</summary>
internal static class RestoredState
{
    /// <summary>etcd's hash of the history at a revision.</summary>
    public static async Task<uint> HashOfAsync(string path, long revision)
    {
        using LoomStateMachine machine = await OpenAsync(path);
        return HistoryHash.Compute(machine.Index, machine.Records, revision, machine.Current.CompactRevision, default);
    }

    public static async Task<LoomStateMachine> OpenAsync(string path)
    {
        await using FileStream file = File.OpenRead(path);
        using BackupReader reader = await BackupReader.OpenAsync(file, CancellationToken.None);
        LoomStateMachine machine = new(new KeyIndex(), () => new MemoryRecordStore());
        machine.Open(default);
        using IStateInstallation installation = machine.BeginInstall(reader.Description.At, reader.Description.Header);
        while (await reader.NextAsync() is { } chunk)
        {
            installation.Write(chunk);
        }

        installation.Complete();
        machine.Switch(installation);
        return machine;
    }
}
