namespace Loom.Store.Commands;

/// <summary>
/// One step of an import from etcd (rules I1 to I3). Each step may be retried, because a repeat changes nothing.
/// </summary>
/// <param name="Kind">Which step it is.</param>
/// <param name="Run">A random id that the importing process has drawn. Only the steps of the run that started last are
/// applied.</param>
internal abstract record ImportStep(CommandKind Kind, long Run) : ControlCommand(Kind);

/// <summary>
/// Starts an import, which closes an empty store for clients. It may also take over an unfinished import of the same
/// source.
/// </summary>
/// <param name="Run">The id of the new run.</param>
/// <param name="Source">The id of etcd's cluster, or the start of a file's hash.</param>
internal sealed record ImportBegin(long Run, ulong Source) : ImportStep(CommandKind.ImportBegin, Run);

/// <summary>Adds etcd's records under their original revisions. A revision may continue in the next step.</summary>
/// <param name="Run">The id of the run.</param>
/// <param name="Compacted">The source's compacted revision. Up to there, records may be missing.</param>
/// <param name="Records">The records, in ascending order. If there are none, the store's revision moves on to
/// <paramref name="Compacted"/>.</param>
internal sealed record ImportRecords(long Run, long Compacted, IReadOnlyList<ImportedRecord> Records)
    : ImportStep(CommandKind.ImportRecords, Run);

/// <summary>
/// The step of an import from etcd that grants etcd's leases in this store. Their TTL counts from this step.
/// </summary>
internal sealed record ImportLeases(long Run, IReadOnlyList<ImportedLease> Leases)
    : ImportStep(CommandKind.ImportLeases, Run);

/// <summary>
/// The last step of an import from etcd. It adds etcd's users and roles, and opens the store for clients.
/// </summary>
/// <param name="Run">The id of the run.</param>
/// <param name="Revision">The source's last revision, which must be the store's revision by now.</param>
/// <param name="Users">The users and roles as <c>AuthStateCodec</c> writes them, or empty if the source has
/// none.</param>
internal sealed record ImportFinish(long Run, long Revision, ReadOnlyMemory<byte> Users)
    : ImportStep(CommandKind.ImportFinish, Run);

/// <summary>One version of a key, as etcd stores it. Version 0 is a tombstone.</summary>
internal readonly record struct ImportedRecord(
    long Main,
    int Sub,
    ReadOnlyMemory<byte> Key,
    ReadOnlyMemory<byte> Value = default,
    long Create = 0,
    long Version = 0,
    long Lease = 0
)
{
    /// <summary>The max bytes that a record takes in a payload, besides its key and value.</summary>
    public const int OverheadBytes = 52;

    public bool IsTombstone => Version == 0;
}

internal readonly record struct ImportedLease(long Id, long Seconds);
