using Loom.Raft;
using Loom.Store.Audit;
using Loom.Store.Commands;
using Loom.Store.Model;
using Loom.Store.Mvcc;
using Loom.Store.Rules;
using Loom.Store.Snapshots;
using Loom.Store.State;
using Loom.Store.Watch;

namespace Loom.Store.Apply;

/// <summary>
/// The store's side of the port between consensus and meaning: has each batch of entries applied, and then publishes
/// it; takes checkpoints and captures between two batches, and puts an installed state in the place of the present one.
/// </summary>
internal sealed class LoomStateMachine : IReplicatedStateMachine, ILeaseKeys, IDisposable
{
    // Keys that one batch of entries may trim on the way, so that compaction advances under load without a driver of
    // its own.
    private const int TrimPerBatch = 256;

    // The applier takes it per batch, and the driver of compaction per step. Lease reads, checkpoints, captures and the
    // switch to another state take it too. No thread holds it for more than one of these, and none of these takes longer
    // because the state is larger.
    private readonly FairLock writer = new();
    private readonly IRecordDirectory directory;
    private readonly CommandsAhead ahead = new();
    private AppliedState applied;
    private Func<bool>? hasState;
    private volatile StoreHistory history = new();
    private volatile string? historyEndsFor;
    private int installing;
    private int closed;

    /// <summary>
    /// A machine whose records are opened with it: only then the directory is known to be this node's alone.
    /// </summary>
    public LoomStateMachine(KeyIndex index, IRecordDirectory directory, WatchLimits? watchLimits = null)
    {
        this.directory = directory;
        applied = new AppliedState(Empty(index, NoRecords.Instance));
        Trimming = new StateTrimming(writer, Current);
        Watches = new WatchHub(Current, watchLimits ?? new WatchLimits());
    }

    /// <summary>
    /// A machine over a store that starts empty and keeps nothing. <paramref name="newRecords"/>: a store for a state
    /// that is installed.
    /// </summary>
    public LoomStateMachine(KeyIndex index, Func<IRecordStore> openRecords, Func<IRecordStore>? newRecords = null)
        : this(index, new EmptyRecords(openRecords, newRecords ?? openRecords)) { }

    public LoomStateMachine(KeyIndex index, IRecordStore records)
        : this(index, () => records) { }

    /// <summary>
    /// Index, records and what is published of them. A reader takes it once and stays in it: a snapshot may replace it
    /// at any time, and then its records close.
    /// </summary>
    public StateGeneration Current => Volatile.Read(ref applied).Generation;

    /// <summary>
    /// What readers take: <see cref="Current"/>, unless its state is known to be wrong (S5), or it is none yet (S4).
    /// </summary>
    public StateGeneration Serving =>
        Current switch
        {
            { IsCondemned: true } => throw NodeErrors.Condemned(),
            StateGeneration state => IsAwaitedIn(state)
                ? throw Refusals.ToException(LoomErrorCode.NotInitialized)
                : state,
        };

    /// <summary>What readers of keys and leases take: <see cref="Serving"/>, unless an import runs (I1).</summary>
    public StateGeneration ServingKeys => Serving is { Import: null } whole ? whole : throw NodeErrors.Importing();

    /// <summary>
    /// This member has no state yet (S4). What is here only holds the place of a state that is to come, or belongs to
    /// no cluster.
    /// </summary>
    public bool IsAwaited => IsAwaitedIn(Current);

    /// <summary>
    /// Asked until it says yes: whether this member has ever had a state. A member whose cluster has not formed, or
    /// that has not found its cluster again, has an empty state. That one belongs to no cluster (S4).
    /// </summary>
    public Func<bool>? HasState
    {
        set => Volatile.Write(ref hasState, value);
    }

    public KeyIndex Index => Current.Index;

    public IRecordStore Records => Current.Records;

    public RevisionWaiters Waiters { get; } = new();

    /// <summary>It has ended before a reader can see the state of the next one.</summary>
    public StoreHistory History => history;

    /// <summary>The watches on this member.</summary>
    public WatchHub Watches { get; }

    /// <summary>Frees what compactions made superfluous.</summary>
    public StateTrimming Trimming { get; }

    public long Revision => Current.Revision;

    public TurnQueue Turns { get; } = new();

    /// <summary>The tokens that this member knows.</summary>
    public AuthTokens Tokens { get; } = new();

    /// <summary>Is told what each entry changed, and changes nothing itself. Null: this member keeps no audit feed.</summary>
    public AuditFeed? Audit { get; init; }

    public bool ObservesMembers => Audit is not null;

    /// <summary>The next state that is installed here is of another history (H3).</summary>
    public void EndHistoryAtSwitch(string why) => historyEndsFor = why;

    /// <summary>Returns when the batch that the applier has in hand is published.</summary>
    public void AwaitBatch() => writer.Enter().Dispose();

    /// <summary>
    /// Reads the leases as they are applied and published, under the applier's lock: any thread, and for a time that does
    /// not grow with them. The delegate must not keep the table; what the table gives may be read afterwards.
    /// </summary>
    public T ReadLeases<T>(Func<LeaseTable, long, T> read)
    {
        using (writer.Enter())
        {
            return read(applied.Leases, applied.Revision);
        }
    }

    /// <summary>Reads the times of the revisions under the applier's lock, from any thread. The delegate must not keep the table.</summary>
    public T ReadTimes<T>(Func<RevisionTimes, T> read)
    {
        using (writer.Enter())
        {
            return read(applied.Times);
        }
    }

    /// <inheritdoc cref="ExpiringVersions.RevisionThatDrops"/>
    public long RevisionThatDrops(long bytes, long versions)
    {
        using (writer.Enter())
        {
            return applied.RevisionThatDrops(bytes, versions);
        }
    }

    bool ILeaseKeys.MayUse(long lease, string user, PermissionRanges ranges) =>
        ReadLeases((leases, _) => leases.MayUse(lease, user, ranges));

    bool ILeaseKeys.MayReadKeys(long lease, PermissionRanges ranges) =>
        ReadLeases((leases, _) => leases.MayReadKeys(lease, ranges));

    /// <summary>Sums over the state (S5). The applier's thread, between two batches.</summary>
    public ContentSums Content => applied.Content;

    public StateCheckpoint? Open(StateOrigin origin)
    {
        Audit?.Open(origin.ClusterId);
        StateHeader? kept = null;
        IndexRebuild? rebuilt = null;
        OpenedRecords opened = directory.Open(origin, stored =>
        {
            kept = StateHeader.Decode(stored.State.Span);
            return rebuilt = new IndexRebuild(kept);
        });
        if (opened.State is not { } found)
        {
            Hold(new AppliedState(Empty(Index, opened.Records), isAwaited: origin.LogBase > 0));
            return null;
        }

        Hold(new AppliedState(new(kept!, rebuilt!.Index, opened.Records, rebuilt.Content.Complete(), rebuilt.Leases)));
        Audit?.Jump(found.At.Index, GapReason.NotRecorded);
        return new StateCheckpoint(found.At, opened.PreviousIndex);
    }

    public void ApplyBatch(ReadOnlySpan<CommittedEntry> entries, Span<ApplyResult> results)
    {
        using (writer.Enter())
        {
            for (int from = 0; from < entries.Length; from += CommandsAhead.Count)
            {
                ApplySome(entries.Slice(from, Math.Min(CommandsAhead.Count, entries.Length - from)), results[from..]);
            }

            Audit?.Write();
            Publish();
            Turns.Publish();
            Tokens.Advance(entries[^1].ClusterTime);
            Trimming.Advance();
            Trimming.Step(TrimPerBatch);
        }
    }

    private void ApplySome(ReadOnlySpan<CommittedEntry> entries, Span<ApplyResult> results)
    {
        Span<Command?> commands = ahead.Decode(entries, Index);
        for (int i = 0; i < entries.Length; i++)
        {
            // Apply refuses a group that is not well formed as it does any other invalid transaction.
            results[i] =
                commands[i] is TransactionCommand { Transaction.IsGroup: true } group
                && TransactionGroup.IsWellFormed(group.Transaction)
                    ? GroupApplication.Run(entries[i], group, applied.Revision, Apply)
                    : Apply(entries[i], commands[i]);
            if (commands[i] is TransactionCommand { Transaction.Turn: { } turn } queued)
            {
                StageTurn(turn, queued.Caller, results[i].Outcome);
            }
        }

        // They hold the memory of their entries.
        commands.Clear();
    }

    private ApplyResult Apply(in CommittedEntry entry, Command? command)
    {
        ApplyResult result = applied.Apply(entry, command);
        Watches.Recent.Stage(applied.Batch.SetsImport ? [] : applied.Batch.Span);
        Audit?.Add(entry, command, applied.Batch);
        foreach (TokenUse use in applied.Batch.Tokens.Each())
        {
            Tokens.Add(use.Digest, use.Token, entry.ClusterTime);
        }

        return result;
    }

    private void StageTurn(TurnRequest turn, Caller? caller, in Outcome outcome)
    {
        AuthState auth = applied.Generation.Auth.State;
        Turns.Stage(turn, outcome is { Code: 0, Branch: 1 }, range => Authorization.MayWrite(caller, auth, range));
    }

    public void ObserveMembers(long index, long clusterTime, Configuration members)
    {
        using (writer.Enter())
        {
            Audit?.Add(index, clusterTime, Revision, AuditChange.Of(members), []);
            Audit?.Write();
        }
    }

    /// <inheritdoc/>
    /// <remarks>
    /// What a delete writes is not known from its payload: it is small, and comes out of what the record store has in
    /// reserve; one that is larger than that waits inside of it.
    /// </remarks>
    public bool TryReserve(ReadOnlySpan<ReadOnlyMemory<byte>> payloads, out string? obstacle)
    {
        long bytes = 0,
            largest = 0;
        foreach (ReadOnlyMemory<byte> payload in payloads)
        {
            long most = RecordSpace.Of(payload.Span);
            bytes += most;
            largest = Math.Max(largest, Math.Min(most, payload.Length + RecordSpace.PerRecord));
        }

        LacksData = false;
        return Records.TryReserve(bytes, largest, out obstacle) && HasDecidingRecords(payloads, out obstacle);
    }

    /// <summary>Where the records are kept.</summary>
    public IRecordDirectory Directory => directory;

    public long FindCheckpoint() => directory.FindCheckpoint();

    public bool LacksData { get; private set; }

    /// <summary>An entry cannot wait in the middle. So the values on which its outcome depends are read before (S9).</summary>
    private bool HasDecidingRecords(ReadOnlySpan<ReadOnlyMemory<byte>> payloads, out string? obstacle)
    {
        obstacle = null;
        try
        {
            foreach (ReadOnlyMemory<byte> payload in payloads)
            {
                DecidingRecords.Read(payload, Current.View);
            }
        }
        catch (LoomException damage) when (damage.Code == LoomErrorCode.Corruption)
        {
            (LacksData, obstacle) = (true, NodeErrors.ApplyNeedsValue);
        }

        return obstacle is null;
    }

    public string Describe(ReadOnlySpan<byte> payload) => CommandWriter.Describe(CommandWriter.KindOf(payload));

    public bool BeginCheckpoint(StatePosition at, Action<Exception?> completed)
    {
        using (writer.Enter())
        {
            StateHeader header = applied.Header;
            Audit?.Reach(at.Index);
            return Records.BeginCheckpoint(Stored, completed);

            // On the thread of the checkpoint, before its file is written: no replay brings these entries again.
            StoredState Stored()
            {
                Audit?.Flush();
                return new StoredState(at, header.Encode());
            }
        }
    }

    public bool WantsCheckpoint => Records.WantsCheckpoint;

    public IStateSnapshot CaptureSnapshot(StatePosition at)
    {
        using (writer.Enter())
        {
            StateSnapshot snapshot = new(at, Current, applied.Header, Trimming.GoOnWithout);
            Trimming.WaitFor(snapshot);
            return snapshot;
        }
    }

    public IStateInstallation BeginInstall(StatePosition at, ReadOnlyMemory<byte> header)
    {
        StateHeader described = StateHeader.Decode(header.Span);
        if (Interlocked.Exchange(ref installing, 1) != 0)
        {
            throw new InvalidOperationException("a state is being installed already");
        }

        try
        {
            return new StateInstallation(at, described, directory.BeginInstall(), () =>
                Volatile.Write(ref installing, 0)
            )
            {
                Replaced = directory.ReadGivenUp() ?? Records,
            };
        }
        catch
        {
            Volatile.Write(ref installing, 0);
            throw;
        }
    }

    public void Switch(IStateInstallation installation)
    {
        StateInstallation collected = (StateInstallation)installation;
        StateGeneration old = Current;
        InstalledState next = collected.Take();
        using (writer.Enter())
        {
            Trimming.EndCaptures("the state that it captured was replaced by a newer one");
            if (historyEndsFor is { } why)
            {
                EnterNextHistory(new AppliedState(next), why);
            }
            else
            {
                Hold(new AppliedState(next));
            }

            Audit?.Jump(installation.At.Index, GapReason.Snapshot);
        }

        Current.InstalledCompactRevision = next.Header.State.CompactRevision;

        // A reader that is still in the old state finds it closed, and reads again in the new one.
        old.Records.Dispose();
        collected.DeleteReplaced();
    }

    public void Condemn()
    {
        Current.Condemn();
        Watches.Condemn();
        directory.Condemn();
    }

    /// <summary>
    /// The only place where the records in force are closed: its caller knows that the applier has ended. A node whose
    /// applier hangs never calls it. Then the records stay in use until the process ends.
    /// </summary>
    public void Close()
    {
        if (Interlocked.Exchange(ref closed, 1) == 0)
        {
            Waiters.Close();
            Watches.Close();
            Trimming.EndCaptures("this member closes");
            bool isClosed = Records.Close();
            Audit?.Files.Dispose();
            if (!isClosed)
            {
                throw new IOException(
                    "a thread of the record store hangs in the disk and may still write in its directory"
                );
            }
        }
    }

    /// <summary>For who drives a machine without a node.</summary>
    public void Dispose() => Close();

    private void EnterNextHistory(AppliedState next, string why)
    {
        StoreHistory old = history;
        old.End(why);
        Tokens.Clear();
        Watches.EndAll(() => old.WatchEnd(next.Generation.CompactRevision));
        Hold(next);

        // A watch that began between the two steps may have a revision of the old state.
        Watches.EndAll(() => old.WatchEnd(next.Generation.CompactRevision));
        Waiters.Release(long.MaxValue);
        (history, historyEndsFor) = (new StoreHistory(old.Number + 1), null);
    }

    private void Hold(AppliedState next)
    {
        Volatile.Write(ref applied, next);
        Trimming.Replace(Current);
        Waiters.Release(Revision);
        Watches.Replace(Current);
    }

    private void Publish()
    {
        long compacted = Current.CompactRevision;
        applied.Publish();
        if (Current.CompactRevision != compacted)
        {
            Trimming.Begin(Current.CompactRevision);
        }

        Waiters.Release(Revision);
        Watches.Publish(Revision);
    }

    private static InstalledState Empty(KeyIndex index, IRecordStore records) =>
        new(new StateHeader(0, default, MachineState.Initial), index, records, new StateContent(), new LeaseTable());

    private bool IsAwaitedIn(StateGeneration state)
    {
        if (state.IsAwaited || Volatile.Read(ref hasState) is not { } has)
        {
            return state.IsAwaited;
        }

        if (!has())
        {
            return true;
        }

        Volatile.Write(ref hasState, null);
        return false;
    }
}
