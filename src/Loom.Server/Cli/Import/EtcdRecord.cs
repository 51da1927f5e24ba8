using Loom.Store.Commands;
using Loom.Store.Mvcc;
using EtcdKeyValue = Loom.Etcd.Protos.KeyValue;

namespace Loom.Server.Cli.Import;

/// <summary>Converts etcd's key-value pairs into the records of an import.</summary>
internal static class EtcdRecord
{
    /// <summary>
    /// Converts a key-value pair from a snapshot or a watch of etcd into the form in which it is copied to Loom, at the
    /// revision and sub-revision <paramref name="at"/>. For a tombstone (a delete), only the key is kept.
    /// </summary>
    public static ImportedRecord Of(RecordKey at, EtcdKeyValue pair, bool isTombstone) =>
        isTombstone
            ? new(at.Main, at.Sub, pair.Key.Memory)
            : new(at.Main, at.Sub, pair.Key.Memory, pair.Value.Memory, pair.CreateRevision, pair.Version, pair.Lease);
}
