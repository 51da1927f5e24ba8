using System.Diagnostics;
using Loom.Raft;
using Loom.Store.Commands;
using Loom.Store.Mvcc;
using Loom.Store.Rules;
using Loom.Store.Snapshots;
using Loom.Store.State;

namespace Loom.Store.Apply;

/// <summary>
/// One state, as the entries so far have made it: decides one entry after the other, and installs what it changes.
/// Readers see that after <see cref="Publish"/>. A state that is installed in its place is another object (S3).
/// The only writer of index and records. The applier's; others read it under the applier's lock.
/// </summary>
internal sealed class AppliedState
{
    private readonly StagedView staged;
    private readonly StateContent content;
    private readonly BatchHash hash = new();
    private readonly long epoch;
    private byte[] scratch = new byte[4096];
    private long compactRevision;
    private long eraseRevision;
    private AlarmTable alarms;
    private PublishedAuth auth;

    /// <param name="from">A whole state, given over. It is as S2 says.</param>
    /// <param name="isAwaited">It only holds the place of one (S4).</param>
    public AppliedState(InstalledState from, bool isAwaited = false)
    {
        (Revision, compactRevision, alarms, _, AuthState users, epoch) = from.Header.State;
        auth = new PublishedAuth(users, Revision);
        content = from.Content;
        Leases = from.Leases;
        eraseRevision = from.Header.State.EraseRevision;
        Times = new RevisionTimes(from.Header.State.Times);
        Times.Compact(compactRevision);
        staged = new StagedView(from.Index, from.Records, Leases) { Import = from.Header.State.Import };
        Generation = new(from.Index, from.Records, from.Header.State, content.Sums)
        {
            IsAwaited = isAwaited,
            LeaseShare = Leases.UsedShare,
        };
        Generation.PublishHistory(content.History);
    }

    /// <summary>Index and records, and what is published of them. Any thread.</summary>
    public StateGeneration Generation { get; }

    public long Revision { get; private set; }

    public LeaseTable Leases { get; }

    public RevisionTimes Times { get; }

    /// <summary>What the last entry changed.</summary>
    public WriteBatch Batch => staged.Batch;

    /// <summary>Sums over the state (S5).</summary>
    public ContentSums Content => content.Sums;

    /// <summary>
    /// What a checkpoint or snapshot must hold beside the records. Later entries do not change it, so it can be written
    /// down while they are applied.
    /// </summary>
    public StateHeader Header =>
        new(
            Generation.Index.LiveKeys,
            content.Sums,
            new MachineState(Revision, compactRevision, alarms, Leases.All(), auth.State, epoch)
            {
                Import = staged.Import,
                Times = Times.ToArray(),
                EraseRevision = eraseRevision,
            }
        );

    /// <inheritdoc cref="ExpiringVersions.RevisionThatDrops"/>
    public long RevisionThatDrops(long bytes, long versions) =>
        Math.Min(Revision, content.RevisionThatDrops(bytes, versions, Generation.Records.RecordOverheadBytes));

    /// <param name="entry">What is applied.</param>
    /// <param name="command">Its command. Null: its bytes are none, and every replica refuses them alike.</param>
    public ApplyResult Apply(in CommittedEntry entry, Command? command)
    {
        Decision decision = Decide(entry, command);
        hash.Begin();
        if (staged.Batch.Revision > Revision && command!.Date > 0)
        {
            Times.Add(staged.Batch.Revision, command.Date);
        }

        Install();
        return new ApplyResult
        {
            Outcome = decision.Outcome,
            Hash = hash.End(staged.Batch, decision.Outcome),
            Result = decision.Result,
            Keys = staged.KeysSeen + staged.Batch.Changes.Count,
        };
    }

    /// <summary>
    /// Shows readers what was installed. The index first, then the revision: a reader that sees revision R therefore
    /// finds all of R and nothing above it (R3).
    /// </summary>
    public void Publish()
    {
        Debug.Assert(compactRevision <= Revision, "compacted ≤ current (L9)");

        // Readers are refused before they can see a part of an import, and until they can see all of it (I1).
        Generation.Import = staged.Import ?? Generation.Import;
        Generation.Index.Publish();
        Generation.Publish(Revision, alarms, auth, content.Sums, Leases);
        Generation.PublishHistory(content.History);
        if (compactRevision != Generation.CompactRevision)
        {
            Generation.PublishCompaction(compactRevision);
        }

        Generation.EraseRevision = eraseRevision;
        Generation.Import = staged.Import;
    }

    private Decision Decide(in CommittedEntry entry, Command? command)
    {
        Begin(entry);
        if (command is null)
        {
            return Decision.Refuse(LoomErrorCode.InvalidRequest, Revision);
        }

        try
        {
            return StoreMachine.Decide(command, staged, entry.WantsResult);
        }
        catch (LoomException damage) when (damage.Code == LoomErrorCode.Corruption && entry.WantsResult)
        {
            // Perhaps only the response needs the damaged record. If the outcome needs it too, this member stops.
            Begin(entry);
            return StoreMachine.Decide(command, staged, wantsResult: false) with { Result = damage };
        }
    }

    private void Begin(in CommittedEntry entry) =>
        staged.Begin(Revision, compactRevision, alarms, auth.State, entry.ClusterTime, entry.Term, entry.Index);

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
        if (batch.CompactTo is { } revision)
        {
            compactRevision = revision;
            content.Compact(revision);
            Times.Compact(revision);
        }

        eraseRevision = batch.Erases ? Math.Max(0, compactRevision) : eraseRevision;
        alarms = batch.Alarms ?? alarms;
        staged.Import = batch.SetsImport ? batch.Import : staged.Import;
        if (batch.Auth is { } changed)
        {
            auth = new PublishedAuth(changed, Revision);
        }
    }

    /// <summary>Returns whether the version before had a lease.</summary>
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
        return Install(change, mark);
    }

    private bool Install(in Change change, in RecordMark mark)
    {
        KeyIndex keys = Generation.Index;
        staged.Indexes.NoteChange(change.Key.Span);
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

        return replaces && old.Mark.HasLease;
    }
}
