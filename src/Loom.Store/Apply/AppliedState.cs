using System.Diagnostics;
using Loom.Raft;
using Loom.Store.Commands;
using Loom.Store.Model;
using Loom.Store.Mvcc;
using Loom.Store.Rules;
using Loom.Store.Snapshots;
using Loom.Store.State;

namespace Loom.Store.Apply;

/// <summary>
/// The replicated state as the entries so far have made it, and the only writer of its key index and records.
/// </summary>
/// <remarks>
/// <para>An entry passes three steps. <see cref="StoreMachine"/> <i>decides</i> what it changes, and stages that in a
/// <see cref="WriteBatch"/>. This class <i>installs</i> the changes in the index and the records. At the end of a batch
/// of entries, <see cref="Publish"/> shows them to readers.</para>
/// <para>Only the applier changes this object, and other threads read it under the applier's lock. A snapshot that
/// replaces the state gets a new object (rule S3).</para>
/// </remarks>
internal sealed class AppliedState
{
    private readonly StagedView staged;
    private readonly StateContent content;
    private readonly BatchHash hash = new();
    private readonly long epoch;
    private byte[] scratch = new byte[4096];
    private long compactRevision;
    private long eraseRevision;
    private long writtenBytes;
    private AlarmTable alarms;
    private PublishedAuth auth;

    /// <summary>Creates the state from a checkpoint, a snapshot, or an empty store.</summary>
    /// <param name="from">A complete state, which this object takes over. It holds just the versions that its last
    /// compaction has left (rule S2).</param>
    /// <param name="isAwaited">True if this is only an empty placeholder until a snapshot arrives (rule S4).</param>
    public AppliedState(InstalledState from, bool isAwaited = false)
    {
        Revision = from.Header.State.Revision;
        compactRevision = from.Header.State.CompactRevision;
        alarms = from.Header.State.Alarms;
        epoch = from.Header.State.Epoch;
        auth = new PublishedAuth(from.Header.State.Auth, Revision);
        content = from.Content;
        Leases = from.Leases;
        eraseRevision = from.Header.State.EraseRevision;
        writtenBytes = from.Header.State.WrittenBytes;
        Times = new RevisionTimes(from.Header.State.Times);
        Times.Compact(compactRevision);
        staged = new StagedView(from.Index, from.Records, Leases) { Import = from.Header.State.Import };
        Generation = new(from.Index, from.Records, from.Header.State, content.Sums)
        {
            IsAwaited = isAwaited,
            LeaseShare = Leases.UsedShare,
            LeaseBytes = Leases.MemoryBytes,
        };
        Generation.PublishHistory(content.History);
        Generation.OldestDate = Times.OldestDate ?? 0;
        if (from.LacksHistory)
        {
            DropHistory(Revision);
            Publish();
        }
    }

    /// <summary>The index and the records, as far as they are published. Any thread may read them.</summary>
    public StateGeneration Generation { get; }

    public long Revision { get; private set; }

    public LeaseTable Leases { get; }

    public RevisionTimes Times { get; }

    /// <summary>The changes of the last entry that was applied.</summary>
    public WriteBatch Batch => staged.Batch;

    /// <summary>The hash, count and size of the state's records, by which a state is verified (rule S5).</summary>
    public ContentSums Content => content.Sums;

    /// <summary>
    /// A copy of all that a checkpoint or snapshot must hold besides the records. Later entries do not change the copy,
    /// so it can be written to disk while they are applied.
    /// </summary>
    public StateHeader Header =>
        new(
            Generation.Index.LiveKeys,
            content.Sums,
            new MachineState(Revision, OldestRevision, alarms, Leases.All(), auth.State, epoch)
            {
                Import = staged.Import,
                Times = Times.ToArray(),
                EraseRevision = eraseRevision,
                Catalog = Generation.Index.Secondary.Installed,
                WrittenBytes = writtenBytes,
            }
        );

    private long OldestRevision => Math.Max(compactRevision, staged.DroppedRevision);

    /// <summary>
    /// Drops the history below a revision on this replica alone (rule S10). To readers that is a compaction. The rules
    /// still see the cluster's compacted revision, so each entry has the same outcome here as on the members.
    /// </summary>
    public void DropHistory(long revision)
    {
        if (revision > OldestRevision && revision <= Revision && staged.Import is null)
        {
            staged.DroppedRevision = revision;
            Compact(revision);
        }
    }

    /// <summary>
    /// Returns a placeholder for this state, without its keys, leases and indexes (rule S13). It keeps the revision, the
    /// alarms and the users, so that the status does not go back, and no caller finds authentication off.
    /// </summary>
    public AppliedState Emptied()
    {
        MachineState rest = Header.State with { Leases = AllLeases.Empty, Catalog = Catalog.Empty };
        InstalledState empty = new(new(0, default, rest), new KeyIndex(), NoRecords.Instance, new(), new());
        return new AppliedState(empty, isAwaited: true);
    }

    /// <inheritdoc cref="ExpiringVersions.RevisionThatDrops"/>
    public long RevisionThatDrops(long bytes, long versions) =>
        Math.Min(Revision, content.RevisionThatDrops(bytes, versions, Generation.Records.RecordOverheadBytes));

    /// <summary>
    /// Starts to count the work of the next command. Call it once for a group, whose transactions share its budget.
    /// </summary>
    public void StartMeters(Command? command)
    {
        // A step of an import names each record that it writes, so its size bounds it.
        long budget = command is null or ImportStep ? WorkBudget.MaxBytes : command.Budget.Bytes;
        staged.Batch.Meter.Start(budget);
        staged.Responses.Meter.Start(ReadsBeforeApply.LimitAtApply(budget));
    }

    /// <summary>
    /// Decides one committed entry and installs its changes. Readers see them after <see cref="Publish"/>.
    /// </summary>
    /// <param name="entry">The committed entry.</param>
    /// <param name="command">The entry's command, or null if its bytes cannot be decoded. Every replica refuses such an
    /// entry alike.</param>
    public ApplyResult Apply(in CommittedEntry entry, Command? command)
    {
        Decision decision = Decide(entry, command);
        hash.Begin();
        if (staged.Batch.Revision > Revision && command!.Date > 0)
        {
            Times.Add(staged.Batch.Revision, command.Date, entry.ClusterTime / 1_000_000);
        }

        Install();
        return new ApplyResult
        {
            Outcome = decision.Outcome,
            Hash = hash.End(staged.Batch, decision.Outcome),
            Result = decision.Result,

            // A command that has used up its budget keeps no changes, so its work is given as the keys of a walk.
            Keys =
                decision.Outcome.Code == (int)LoomErrorCode.RequestTooExpensive
                    ? staged.Batch.Meter.Budget / WorkMeter.VisitBytes
                    : staged.KeysSeen + staged.Batch.Changes.Count,
        };
    }

    /// <summary>
    /// Makes all installed changes visible to readers. The index is published before the revision, so a reader that
    /// sees revision R finds all of R, and nothing above it (rule R3).
    /// </summary>
    public void Publish()
    {
        Debug.Assert(compactRevision <= Revision, "compacted ≤ current (L9)");

        // An import is announced before its changes are published, and its end only after them. So readers never see a
        // part of an import (rule I1).
        Generation.Import = staged.Import ?? Generation.Import;
        Generation.Index.Publish();
        Generation.Publish(Revision, alarms, auth, content.Sums, Leases);
        Generation.PublishHistory(content.History);
        Generation.OldestDate = Times.OldestDate ?? 0;
        Generation.ClusterCompactRevision = compactRevision;
        if (OldestRevision != Generation.CompactRevision)
        {
            Generation.PublishCompaction(OldestRevision);
        }

        Generation.WrittenBytes = writtenBytes;
        Generation.EraseRevision = eraseRevision;
        Generation.Import = staged.Import;
    }

    private Decision Decide(in CommittedEntry entry, Command? command)
    {
        Begin(entry);
        staged.Date = command?.Date ?? 0;
        if (command is null)
        {
            return Decision.Refuse(LoomErrorCode.InvalidRequest, Revision);
        }

        staged.Level = command.Level;
        staged.User = command.Caller?.User ?? "";
        WorkMeter meter = staged.Batch.Meter;
        long usedBefore = meter.Used;
        LoomException noResponse;
        try
        {
            return StoreMachine.Decide(command, staged, entry.WantsResult);
        }
        catch (LoomException damage) when (damage.Code == LoomErrorCode.Corruption && entry.WantsResult)
        {
            noResponse = NodeErrors.ResponseDamaged(damage);
        }
        catch (OutcomeUnknownException dropped) when (dropped.Code == LoomErrorCode.Compacted)
        {
            noResponse = dropped;
        }
        catch (WorkExceededException)
        {
            noResponse = NodeErrors.ResponseTooExpensive();
        }

        // Decide again without a response, as the other replicas do. If the outcome needs a damaged record too, this
        // throws again and the member stops.
        Begin(entry);
        meter.Start(meter.Budget, usedBefore);
        return StoreMachine.Decide(command, staged, wantsResult: false) with { Result = noResponse };
    }

    private void Begin(in CommittedEntry entry)
    {
        staged.Begin(Revision, compactRevision, alarms, auth.State, entry.ClusterTime, entry.Term, entry.Index);
        staged.StateBytes = writtenBytes;
    }

    private void Install()
    {
        WriteBatch batch = staged.Batch;
        foreach (ref readonly Change change in batch.Span)
        {
            bool hadLease = Install(change);
            if (batch.SetsImport)
            {
                Leases.WriteImported(change.Key, change.Lease);
            }
            else if (hadLease || change.Lease != 0)
            {
                Leases.Write(change.Key, change.Lease);
            }
        }

        foreach (ref readonly LeaseChange change in batch.Leases)
        {
            if (change.Ends)
            {
                Leases.End(change.Lease.Id);
            }
            else
            {
                Leases.Set(change.Lease);
            }
        }

        Revision = batch.Revision;
        Install(batch.Indexes);
        if (batch.CompactTo is { } revision)
        {
            compactRevision = revision;
            Compact(OldestRevision);
        }

        if (batch.Erases)
        {
            eraseRevision = Math.Max(0, compactRevision);
        }

        if (batch.Alarms is { } changedAlarms)
        {
            alarms = changedAlarms;
        }

        if (batch.SetsImport)
        {
            staged.Import = batch.Import;
        }

        if (batch.Auth is { } changed)
        {
            auth = new PublishedAuth(changed, Revision);
        }
    }

    private void Compact(long revision)
    {
        content.Compact(revision);
        Generation.Index.OldTails.Compact(revision);
        Times.Compact(revision);
    }

    private void Install(IndexChanges changes)
    {
        // An entry that moves from a fill key to its record ends and begins again, in this order.
        foreach (EntryChange entry in changes.Ended)
        {
            entry.Index.Entries!.End(entry.Value.Span, entry.Id.Span, Revision);
        }

        foreach (EntryChange entry in changes.Added)
        {
            entry.Index.Entries!.Add(entry.Value.Span, entry.Id.Span, Revision);
            writtenBytes += entry.Bytes;
        }

        if (changes.Catalog is { } catalog)
        {
            writtenBytes += Math.Max(0, catalog.Bytes - Generation.Index.Secondary.Installed.Bytes);
            Generation.Index.Secondary.Install(catalog, changes.Dropped);
        }
    }

    /// <summary>
    /// Appends the record of a change and adds it to the index. Returns whether the key's previous version had a lease.
    /// </summary>
    private bool Install(in Change change)
    {
        int size = RecordCodec.Size(change);
        if (size > scratch.Length)
        {
            scratch = new byte[Math.Max(size, scratch.Length * 2)];
        }

        Span<byte> record = scratch.AsSpan(0, size);
        RecordCodec.Write(change, record);
        Generation.Records.Append(change.At, record);
        RecordMark mark = RecordMark.Of(change.At, record);
        hash.Add(mark);
        writtenBytes += WorkBudget.StateBytes(1, mark.Bytes);
        return Install(change, mark);
    }

    private bool Install(in Change change, in RecordMark mark)
    {
        KeyIndex keys = Generation.Index;
        bool replaces = keys.TryGetNewest(change.Key.Span, out KeyHead old);
        content.Add(change.At, change.IsTombstone, mark, replaces ? old : null);
        if (change.IsTombstone && staged.Batch.SetsImport)
        {
            keys.AddTombstone(change.Key.Span, change.At, mark);
        }
        else if (change.IsTombstone)
        {
            keys.Delete(change.Key.Span, change.At, mark);
        }
        else
        {
            keys.Put(change.Key.Span, change.At, change.Create, change.Version, mark);
        }

        keys.SetTail(change.Key.Span, change.Tail);
        return replaces && old.Mark.HasLease;
    }
}
