using Loom.Store.Commands;
using Loom.Store.Mvcc;
using EtcdKeyValue = Loom.Client.Protos.Etcd.KeyValue;

namespace Loom.Server.Cli.Import;

internal static class EtcdRecord
{
    /// <summary>A pair of a snapshot or of a watch. Of a tombstone only the key counts.</summary>
    public static ImportedRecord Of(RecordKey at, EtcdKeyValue pair, bool isTombstone) =>
        isTombstone
            ? new(at.Main, at.Sub, pair.Key.Memory)
            : new(at.Main, at.Sub, pair.Key.Memory, pair.Value.Memory, pair.CreateRevision, pair.Version, pair.Lease);
}
