namespace Loom.Store.Commands;

/// <summary>
/// One step of an import from etcd (I1 to I3). Each step may be repeated: the second one changes nothing.
/// </summary>
/// <param name="Kind">Which step it is.</param>
/// <param name="Run">Drawn by the importing process. Only the steps of the run that began last are applied.</param>
internal abstract record ImportStep(CommandKind Kind, long Run) : ControlCommand(Kind);

/// <summary>Closes an empty store for clients, or takes an import of the same source over.</summary>
/// <param name="Run">The new run.</param>
/// <param name="Source">The id of etcd's cluster, or the start of a file's hash.</param>
internal sealed record ImportBegin(long Run, ulong Source) : ImportStep(CommandKind.ImportBegin, Run);

/// <summary>Adds etcd's records under their own revisions. A revision may go on in the next step.</summary>
/// <param name="Run">The run.</param>
/// <param name="Compacted">The source's compacted revision. Up to there, records may be missing.</param>
/// <param name="Records">They ascend. With none, the store moves on to <paramref name="Compacted"/>.</param>
internal sealed record ImportRecords(long Run, long Compacted, IReadOnlyList<ImportedRecord> Records)
    : ImportStep(CommandKind.ImportRecords, Run);

/// <summary>Gives leases their time to live, from now on.</summary>
internal sealed record ImportLeases(long Run, IReadOnlyList<ImportedLease> Leases)
    : ImportStep(CommandKind.ImportLeases, Run);

/// <summary>Adds the source's users and roles, and opens the store for clients.</summary>
/// <param name="Run">The run.</param>
/// <param name="Revision">The source's last revision. The store must stand there.</param>
/// <param name="Users">As <c>AuthStateCodec</c> writes them. Empty: the source has none.</param>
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
    /// <summary>The most that a record takes in a payload, beside its key and value.</summary>
    public const int OverheadBytes = 52;

    public bool IsTombstone => Version == 0;
}

internal readonly record struct ImportedLease(long Id, long Seconds);
