using Loom.Store.Model;
using Loom.Store.Mvcc;

namespace Loom.Store.State;

/// <summary>
/// A key index and the records that belong to it, with the revision and the other values that are published for
/// readers.
/// </summary>
/// <remarks>
/// An installed snapshot replaces the generation as a whole (rule S3). A reader takes one generation and keeps to it,
/// so it never looks up a key of one state in the records of another.
/// </remarks>
internal sealed class StateGeneration(KeyIndex index, IRecordStore records, MachineState state, ContentSums content)
{
    private long publishedRevision = state.Revision;
    private long publishedCompact = state.CompactRevision;
    private AlarmTable publishedAlarms = state.Alarms;
    private PublishedAuth publishedAuth = new(state.Auth, state.Revision);
    private int publishedLeases = state.Leases.Count;
    private long publishedLeaseBytes;
    private long publishedLeaseExpiry = state.Leases.NextExpiry;
    private long publishedLeaseDeadline = state.Leases.NextDeadline;
    private long recordsHeld = content.Records;
    private long bytesHeld = content.Bytes;
    private long historyVersions;
    private long historyBytes;
    private volatile bool condemned;

    public KeyIndex Index => index;

    public IRecordStore Records => records;

    public long Revision => Volatile.Read(ref publishedRevision);

    /// <summary>The revision below which this replica has no history.</summary>
    public long CompactRevision => Volatile.Read(ref publishedCompact);

    /// <summary>The revision of the cluster's last compaction. An observer may have dropped more (rule S10).</summary>
    public long ClusterCompactRevision
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    } = state.CompactRevision;

    /// <summary>The date back to which the history reaches, in milliseconds since 1970, or 0 if it has no date.</summary>
    public long OldestDate
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>
    /// The number that grows each time the data is restored into a new cluster. It never changes for this object.
    /// </summary>
    public long Epoch { get; } = state.Epoch;

    /// <summary>The alarms that are active.</summary>
    public AlarmTable Alarms => Volatile.Read(ref publishedAlarms);

    /// <summary>How many leases there are.</summary>
    public int Leases => Volatile.Read(ref publishedLeases);

    /// <inheritdoc cref="LeaseTable.MemoryBytes"/>
    public long LeaseBytes
    {
        get => Volatile.Read(ref publishedLeaseBytes);
        init => publishedLeaseBytes = value;
    }

    /// <inheritdoc cref="LeaseTable.UsedShare"/>
    public double LeaseShare
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>The cluster time at which the next lease is due, or long.MaxValue if there is none.</summary>
    public long NextLeaseExpiry => Volatile.Read(ref publishedLeaseExpiry);

    /// <inheritdoc cref="LeaseTable.NextDeadline"/>
    public long NextLeaseDeadline => Volatile.Read(ref publishedLeaseDeadline);

    /// <summary>The users and roles, with the revision since which they have been in force.</summary>
    public PublishedAuth Auth => Volatile.Read(ref publishedAuth);

    /// <summary>A view of the newest published revision.</summary>
    /// <remarks>
    /// The revision and the compacted revision are two reads, and a compaction that is published between them may lie
    /// above the revision. Such a view would refuse a read of the newest revision, and its reader would take a trimmed
    /// result for complete. So both are read again. A revision is published before its compaction, so the next try sees
    /// it.
    /// </remarks>
    public ReadView View
    {
        get
        {
            while (true)
            {
                long seen = Revision;
                long compacted = CompactRevision;
                if (compacted <= seen)
                {
                    return new ReadView(index, records, seen, compacted);
                }
            }
        }
    }

    /// <summary>
    /// The sizes for the status. The bytes in use count only what the state holds, however much of the rest has been
    /// reclaimed so far.
    /// </summary>
    public StoreSizes Sizes => new(records.SizeBytes, InUseBytes);

    /// <summary>The size of the data that counts against the quota: the records, and the catalog.</summary>
    public long InUseBytes => Volatile.Read(ref bytesHeld) + (Versions * records.RecordOverheadBytes) + Catalog.Bytes;

    /// <summary>The indexes and the shapes of maps.</summary>
    public Catalog Catalog => index.Secondary.Published;

    /// <summary>
    /// The number of records that compaction has not dropped: the newest version of each key, older ones, and
    /// tombstones.
    /// </summary>
    public long Versions => Volatile.Read(ref recordsHeld);

    /// <summary>The size of all versions, as <see cref="WorkBudget.StateBytes"/> counts it.</summary>
    public long StateBytes => WorkBudget.StateBytes(Versions, Volatile.Read(ref bytesHeld));

    /// <inheritdoc cref="MachineState.WrittenBytes"/>
    public long WrittenBytes
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    } = state.WrittenBytes;

    /// <summary>How many of the <see cref="Versions"/> are history.</summary>
    public long HistoryVersions => Volatile.Read(ref historyVersions);

    /// <summary>How many of the bytes in use are history.</summary>
    public long HistoryBytes => Volatile.Read(ref historyBytes);

    /// <summary>The running import, or null. No key is served during an import (rule I1).</summary>
    public ImportState? Import
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    } = state.Import;

    /// <inheritdoc cref="MachineState.EraseRevision"/>
    public long EraseRevision
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    } = state.EraseRevision;

    /// <summary>
    /// If this state came as a snapshot since the process started, the revision at which that snapshot was compacted.
    /// Otherwise it is 0. A snapshot has no compacted record, so the record files of this state have never held one.
    /// </summary>
    public long InstalledCompactRevision { get; set; }

    /// <summary>
    /// True if this state is known to be wrong. It is then neither read nor sent to other members (rule S5).
    /// </summary>
    public bool IsCondemned => condemned;

    /// <summary>
    /// True if this state is only an empty placeholder until a snapshot has arrived (rule S4) and is loaded (rule S13).
    /// The log starts after that snapshot, so nothing is ever applied to this state.
    /// </summary>
    public bool IsAwaited { get; init; }

    /// <summary>
    /// Marks this replica's state as wrong, so that it is neither read nor sent to other members. Any thread may call
    /// it.
    /// </summary>
    public void Condemn() => condemned = true;

    /// <summary>
    /// Publishes the count and size of what a compaction at the newest revision would drop. Only the writer calls it.
    /// </summary>
    public void PublishHistory(in ContentSums history)
    {
        Volatile.Write(ref historyVersions, history.Records);
        Volatile.Write(ref historyBytes, history.Bytes + (history.Records * records.RecordOverheadBytes));
    }

    /// <summary>
    /// Publishes a revision, with the values that belong to it. The writer calls it after it has published the index.
    /// </summary>
    public void Publish(long revision, AlarmTable alarms, PublishedAuth auth, in ContentSums sums, LeaseTable leases)
    {
        // Users and roles come before the revision. Readers take no lock, and one that sees a write made after a
        // permission was revoked must not still find that permission.
        Volatile.Write(ref publishedAuth, auth);
        Volatile.Write(ref publishedRevision, revision);
        Volatile.Write(ref publishedAlarms, alarms);
        Volatile.Write(ref recordsHeld, sums.Records);
        Volatile.Write(ref bytesHeld, sums.Bytes);
        Volatile.Write(ref publishedLeases, leases.Count);
        Volatile.Write(ref publishedLeaseBytes, leases.MemoryBytes);
        LeaseShare = leases.UsedShare;
        Volatile.Write(ref publishedLeaseExpiry, leases.NextExpiry);
        Volatile.Write(ref publishedLeaseDeadline, leases.NextDeadline);
    }

    /// <summary>
    /// Publishes a compacted revision. The writer calls it after <see cref="Publish"/> and before it trims the first
    /// key, because a reader checks this value afterwards to learn whether it may have missed something.
    /// </summary>
    public void PublishCompaction(long to) => Volatile.Write(ref publishedCompact, to);
}

/// <summary>The users and roles, as readers see them.</summary>
/// <param name="State">The users and roles.</param>
/// <param name="Since">The store's revision at which they came into force. They must not authorize a read of an older
/// state, in which that read may not have been permitted.</param>
internal sealed record PublishedAuth(AuthState State, long Since);

/// <summary>The bytes of all stored records, and of those that are still needed.</summary>
internal readonly record struct StoreSizes(long TotalBytes, long InUseBytes);
