using Loom.Store.Commands;
using Loom.Store.Mvcc;
using EtcdKeyValue = Loom.Client.Protos.Etcd.KeyValue;

namespace Loom.Server.Cli.Import;

/// <summary>Converts etcd's key-value pairs into the records of an import.</summary>
internal static class EtcdRecord
{
    /// <summary>
    /// Returns the record for a pair from a snapshot or a watch. For a tombstone, only the key is kept.
    /// </summary>
    public static ImportedRecord Of(RecordKey at, EtcdKeyValue pair, bool isTombstone) =>
        isTombstone
            ? new(at.Main, at.Sub, pair.Key.Memory)
            : new(at.Main, at.Sub, pair.Key.Memory, pair.Value.Memory, pair.CreateRevision, pair.Version, pair.Lease);
}
