using System.Runtime.CompilerServices;
using Loom.Core.Model;
using Loom.Core.Runtime;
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
/// The state machine that Raft drives: it turns committed entries into keys, leases and users, and publishes the result
/// to readers and watches.
/// </summary>
/// <remarks>
/// Raft's applier thread calls <see cref="ApplyBatch"/>, which passes each entry to <see cref="AppliedState"/> and
/// publishes once for the whole batch. So readers never see half a batch. Checkpoints, captures for snapshots, and the
/// switch to a received snapshot all happen between two batches.
/// </remarks>
internal sealed class LoomStateMachine : IReplicatedStateMachine, ILeaseKeys, IDisposable
{
    // The number of keys that each batch trims, so that compaction advances under load without a task of its own.
    private const int TrimPerBatch = 256;

    // A large batch trims more, or writes would add keys faster than trimming frees them (rule S10). Most of the keys
    // that a step looks at have nothing to free yet.
    private const int TrimPerVersion = 8;
    private const int MaxTrimPerBatch = 1 << 18;

    private const string StateReplaced = "the state that it captured was replaced by a newer one";

    // The applier's lock. The applier takes it for each batch, and compaction for each step. Reads of leases,
    // checkpoints, captures and the switch to another state take it too. No thread holds it for more than one of these,
    // and none of them takes longer when the state is larger.
    private readonly FairLock writer = new();
    private readonly IRecordDirectory directory;
    private readonly CommandsAhead ahead = new();
    private AppliedState applied;
    private Func<bool>? hasState;
    private Catalog signalled = Catalog.Empty;
    private volatile string? lockedOut;
    private int installing;
    private int closed;

    /// <summary>
    /// Creates a state machine whose stored records are opened later, by <see cref="Open"/>. Only then is the directory
    /// known to belong to this node alone.
    /// </summary>
    public LoomStateMachine(KeyIndex index, IRecordDirectory directory, WatchLimits? watchLimits = null)
    {
        this.directory = directory;
        applied = new AppliedState(Empty(index, NoRecords.Instance));
        Trimming = new StateTrimming(writer, Current);
        Watches = new WatchHub(Current, watchLimits ?? new WatchLimits());
    }

    /// <summary>
    /// Creates a machine that starts empty and keeps nothing across restarts. <paramref name="newRecords"/> creates the
    /// record store for a snapshot that is installed.
    /// </summary>
    public LoomStateMachine(KeyIndex index, Func<IRecordStore> openRecords, Func<IRecordStore>? newRecords = null)
        : this(index, new EmptyRecords(openRecords, newRecords ?? openRecords)) { }

    public LoomStateMachine(KeyIndex index, IRecordStore records)
        : this(index, () => records) { }

    /// <summary>
    /// The current key index with its records. A reader must take this object once and keep to it, because a snapshot
    /// from another member may replace it at any time. Its records are then closed.
    /// </summary>
    public StateGeneration Current => Volatile.Read(ref applied).Generation;

    /// <summary>
    /// The state for readers. It is <see cref="Current"/>, but throws if that state is known to be wrong (rule S5),
    /// has not arrived yet (rule S4), or belongs to a cluster that was replaced (rule H2).
    /// </summary>
    public StateGeneration Serving =>
        Current switch
        {
            { IsCondemned: true } => throw NodeErrors.Condemned(),
            _ when History.HasEnded => throw History.Refusal(),
            _ when lockedOut is { } reason => throw LockedOut(reason),
            StateGeneration state => IsAwaitedIn(state)
                ? throw Refusals.ToException(LoomErrorCode.NotInitialized)
                : state,
        };

    /// <summary>
    /// The state for readers of keys and leases. It is <see cref="Serving"/>, but also throws while data is being
    /// imported from etcd (rule I1).
    /// </summary>
    public StateGeneration ServingKeys => Serving is { Import: null } whole ? whole : throw NodeErrors.Importing();

    /// <summary>
    /// True while this member has no state yet (rule S4). Its empty state is then a placeholder for a snapshot, or
    /// belongs to no cluster.
    /// </summary>
    public bool IsAwaited => IsAwaitedIn(Current);

    /// <summary>
    /// Sets a function that tells whether this member has ever had a state. Reads are refused until it returns true,
    /// and then it is no longer called. That is needed because a member whose cluster has not formed, or that has not
    /// found its cluster again, has an empty state that belongs to no cluster (rule S4).
    /// </summary>
    public Func<bool>? HasState
    {
        set => Volatile.Write(ref hasState, value);
    }

    public KeyIndex Index => Current.Index;

    public IRecordStore Records => Current.Records;

    public RevisionWaiters Waiters { get; } = new();

    /// <summary>Signals that this observer has ended, because a restored cluster has replaced its own.</summary>
    public StoreHistory History { get; init; } = new();

    /// <summary>Wraps the rebuild of <see cref="Open"/>, to report its progress or to cancel it.</summary>
    public Func<IRecordRebuild, IRecordRebuild> FollowLoad { get; set; } = static rebuild => rebuild;

    /// <inheritdoc cref="IReplicatedStateMachine.Stored"/>
    public IStoredState? Stored { get; set; }

    /// <summary>The watches on this member.</summary>
    public WatchHub Watches { get; }

    /// <summary>Frees the versions and records that compactions have dropped.</summary>
    public StateTrimming Trimming { get; }

    public long Revision => Current.Revision;

    /// <summary>How many commands this process has applied. It also grows within a batch, and any thread may read it.</summary>
    public long AppliedCommands
    {
        get => Volatile.Read(ref field);
        private set => Volatile.Write(ref field, value);
    }

    /// <summary>
    /// The index of the last entry that may have changed keys, users or roles. Later entries, such as renewals of leases,
    /// hold nothing that an observer must keep after a restore (rule H3). Any thread may read it.
    /// </summary>
    public long LastWriteIndex
    {
        get => Volatile.Read(ref field);
        private set => Volatile.Write(ref field, value);
    }

    /// <summary>
    /// The revision of the first snapshot that gave this replica its data while it had none, or 0 if there was no
    /// such snapshot. It is set before readers see that data. Any thread may read it.
    /// </summary>
    public long FirstInstalledRevision
    {
        get => Volatile.Read(ref field);
        private set => Volatile.Write(ref field, value);
    }

    /// <summary>The work of the last command, as its meter has counted it. Read it between two batches.</summary>
    public long LastWork => applied.Batch.Meter.Used;

    /// <summary>Is called on the applier's thread after a batch has changed the catalog. It must only signal.</summary>
    public Action? CatalogChanged { get; set; }

    public TurnQueue Turns { get; } = new();

    public LeaseHeartbeats Heartbeats { get; } = new(BootTime.Instance);

    /// <summary>The login tokens that this member knows.</summary>
    public AuthTokens Tokens { get; } = new();

    /// <summary>
    /// The audit feed, which records what each entry has changed, or null if this member keeps none. It never changes
    /// the state.
    /// </summary>
    public AuditFeed? Audit { get; init; }

    /// <summary>Decides how a snapshot gets into memory. Without it, each one is built beside the present state.</summary>
    public ISnapshotRoom? Room { get; set; }

    /// <summary>True from the first chunk of a snapshot until it has replaced the state, or is given up.</summary>
    public bool IsInstalling => Volatile.Read(ref installing) != 0;

    public bool ObservesMembers => Audit is not null;

    /// <summary>
    /// Ends all reads and watches for good, because a restored cluster has replaced that of this observer (rule H2).
    /// </summary>
    public void EndHistory(string why)
    {
        History.End(why);
        Watches.EndAll(History.WatchEnd);
        Waiters.Release(long.MaxValue);
    }

    /// <summary>
    /// Refuses all reads of an observer that could not log in. Its state does not know that authentication is enabled, so
    /// it would serve any caller (rule N9).
    /// </summary>
    public void LockOut(string reason)
    {
        lockedOut = reason;
        Watches.EndAll(() => LockedOut(reason));
    }

    private static LoomException LockedOut(string reason) => new(LoomErrorCode.MemberFailed, reason);

    /// <summary>Blocks until the applier has published the batch that it is applying, if there is one.</summary>
    public void AwaitBatch() => writer.Enter().Dispose();

    /// <summary>
    /// Calls a function with the table of leases and the revision, under the applier's lock. Any thread may call it.
    /// </summary>
    /// <remarks>
    /// The function must be short, however many leases there are, and must not keep the table. What the table returns
    /// may be read afterwards.
    /// </remarks>
    public T ReadLeases<T>(Func<LeaseTable, long, T> read)
    {
        using (writer.Enter())
        {
            return read(applied.Leases, applied.Revision);
        }
    }

    /// <summary>
    /// Does the same as <see cref="ReadLeases"/> for a caller, to whom a placeholder must not say that a lease is gone.
    /// </summary>
    /// <exception cref="LoomException">NotInitialized: the state is a placeholder (rule S13).</exception>
    public T ServeLeases<T>(Func<LeaseTable, long, T> read)
    {
        using (writer.Enter())
        {
            return Current.IsAwaited
                ? throw Refusals.ToException(LoomErrorCode.NotInitialized)
                : read(applied.Leases, applied.Revision);
        }
    }

    /// <summary>
    /// Calls a function with the dates of the revisions, under the applier's lock. Any thread may call it. The function
    /// must not keep the table.
    /// </summary>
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

    /// <inheritdoc cref="AppliedState.DropHistory"/>
    /// <remarks>Only an observer may call it, because a checkpoint of the result cannot replay the log.</remarks>
    public void DropHistory(long revision)
    {
        using (writer.Enter())
        {
            if (Volatile.Read(ref closed) == 0)
            {
                applied.DropHistory(revision);
                Publish();
            }
        }
    }

    bool ILeaseKeys.MayUse(long lease, string user, PermissionRanges ranges) =>
        ReadLeases((leases, _) => leases.MayUse(lease, user, ranges));

    bool ILeaseKeys.MayReadKeys(long lease, PermissionRanges ranges) =>
        ServeLeases((leases, _) => leases.MayReadKeys(lease, ranges));

    /// <summary>
    /// The hash, count and size of the state's records (rule S5). Read it on the applier's thread, between two batches.
    /// </summary>
    public ContentSums Content => applied.Content;

    public StateCheckpoint? Open(StateOrigin origin)
    {
        Audit?.Open(origin.ClusterId);
        StateHeader? kept = null;
        IndexRebuild? rebuilt = null;
        OpenedRecords opened = directory.Open(origin, stored =>
        {
            kept = StateHeader.Decode(stored.State.Span);
            rebuilt = new IndexRebuild(kept);
            return FollowLoad(rebuilt);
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
            long versionsBefore = Current.Versions;
            for (int from = 0; from < entries.Length; from += CommandsAhead.Count)
            {
                ApplySome(entries.Slice(from, Math.Min(CommandsAhead.Count, entries.Length - from)), results[from..]);
            }

            Audit?.Write();
            Publish();
            Turns.Publish(entries[^1].ClusterTime);
            Tokens.Advance(entries[^1].ClusterTime);
            Trimming.Advance();
            long added = Current.Versions - versionsBefore;
            Trimming.Step((int)Math.Clamp(TrimPerVersion * added, TrimPerBatch, MaxTrimPerBatch));
        }
    }

    private void ApplySome(ReadOnlySpan<CommittedEntry> entries, Span<ApplyResult> results)
    {
        Span<Command?> commands = ahead.Decode(entries, Index);
        for (int i = 0; i < entries.Length; i++)
        {
            AppliedCommands++;
            applied.StartMeters(commands[i]);

            // A malformed group takes the ordinary path, where it is refused like any other invalid transaction.
            results[i] =
                commands[i] is TransactionCommand { Transaction.IsGroup: true } group
                && TransactionGroup.IsWellFormed(group.Transaction)
                    ? GroupApplication.Run(entries[i], group, applied.Revision, Apply)
                    : Apply(entries[i], commands[i]);
            if (
                commands[i] is TransactionCommand { Transaction.Turn: { } turn } queued
                && results[i].Outcome is { Code: 0, Branch: 1 }
            )
            {
                StageTurn(turn, queued.Caller, entries[i].ClusterTime);
            }
        }

        // The commands refer to the memory of their entries, and would keep it alive.
        commands.Clear();
    }

    private ApplyResult Apply(in CommittedEntry entry, Command? command)
    {
        long revisionBefore = applied.Revision;
        ApplyResult result = applied.Apply(entry, command);
        if (applied.Revision != revisionBefore || command is AuthCommand)
        {
            LastWriteIndex = entry.Index;
        }

        Watches.Recent.Stage(applied.Batch.SetsImport ? [] : applied.Batch.Span);
        Audit?.Add(entry, command, applied.Batch);
        if (!applied.Batch.Leases.IsEmpty)
        {
            Heartbeats.Note(command as LeaseRenewCommand, applied.Batch.Leases, entry.Index, entry.Term);
        }

        foreach (TokenUse use in applied.Batch.Tokens.Each())
        {
            Tokens.Add(use.Digest, use.Token, entry.ClusterTime);
        }

        return result;
    }

    private void StageTurn(TurnRequest turn, Caller? caller, long clusterTime)
    {
        AuthState auth = applied.Generation.Auth.State;
        Turns.Stage(turn, clusterTime, range => Authorization.MayWrite(caller, auth, range));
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
    /// The payload of a delete does not show how many tombstones it writes. They are usually few, and come out of the
    /// record store's reserve. A delete that needs more waits inside the record store.
    /// </remarks>
    public bool TryReserve(ReadOnlySpan<ReadOnlyMemory<byte>> payloads, out string? obstacle)
    {
        long bytes = 0;
        long largest = 0;
        foreach (ReadOnlyMemory<byte> payload in payloads)
        {
            long maxBytes = RecordSpace.Of(payload.Span);
            bytes += maxBytes;
            largest = Math.Max(largest, Math.Min(maxBytes, payload.Length + RecordSpace.PerRecord));
        }

        LacksData = false;
        return Records.TryReserve(bytes, largest, out obstacle) && HasDecidingRecords(payloads, out obstacle);
    }

    /// <summary>The directory that keeps the records across restarts.</summary>
    public IRecordDirectory Directory => directory;

    public long FindCheckpoint() => directory.FindCheckpoint();

    public bool LacksData { get; private set; }

    /// <summary>
    /// Reads the stored values on which the outcomes of these entries depend, and returns false if one is damaged. This
    /// is done in advance because an entry cannot pause in the middle to wait for a repair (rule S9).
    /// </summary>
    private bool HasDecidingRecords(ReadOnlySpan<ReadOnlyMemory<byte>> payloads, out string? obstacle)
    {
        obstacle = null;
        try
        {
            foreach (ReadOnlyMemory<byte> payload in payloads)
            {
                ReadsBeforeApply.Verify(payload, Current.View);
            }
        }
        catch (LoomException damage) when (damage.Code == LoomErrorCode.Corruption)
        {
            LacksData = true;
            obstacle = NodeErrors.ApplyNeedsValue;
        }

        return obstacle is null;
    }

    public string Describe(ReadOnlySpan<byte> payload) => CommandTable.Describe(CommandWriter.KindOf(payload));

    public bool BeginCheckpoint(StatePosition at, Action<Exception?> completed)
    {
        using (writer.Enter())
        {
            StateHeader header = applied.Header;
            Audit?.Reach(at.Index);
            return Records.BeginCheckpoint(ToStore, completed);

            // This runs on the checkpoint's thread, before its file is written. The audit feed must be flushed first,
            // because no replay will bring these entries again.
            StoredState ToStore()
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

    public IStateInstallation BeginInstall(StatePosition at, ReadOnlyMemory<byte> header) =>
        BeginInstall(at, header, memory: default);

    public IStateInstallation BeginInstall(StatePosition at, ReadOnlyMemory<byte> header, LoadMemory memory)
    {
        StateHeader described = StateHeader.Decode(header.Span);
        if (Interlocked.Exchange(ref installing, 1) != 0)
        {
            throw new InvalidOperationException("a state is being installed already");
        }

        try
        {
            InstallPlan plan = Room?.Plan(described, memory, Current) ?? default;
            IRecordInstallation records = plan.LoadsAlone ? directory.BeginInstallOnDisk() : directory.BeginInstall();
            return new StateInstallation(at, described, records, plan, () => Volatile.Write(ref installing, 0))
            {
                Replaced = directory.ReadGivenUp() ?? Records,
                RanOutOfMemory = () => Room?.NoteOutOfMemory(),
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
        collected.Adopt();
        if (collected.Plan.LoadsAlone)
        {
            Unload();
            Room!.Reclaim(collected.Plan);
        }

        StateGeneration old = Current;
        InstalledState next = collected.Take();
        using (writer.Enter())
        {
            Trimming.EndCaptures(StateReplaced);
            // Only the first one counts. A watch that is read late must not skip the changes up to a later snapshot.
            if (IsAwaited && FirstInstalledRevision == 0)
            {
                FirstInstalledRevision = next.Header.State.Revision;
            }

            Hold(new AppliedState(next));
            LastWriteIndex = installation.At.Index;
            Audit?.Jump(installation.At.Index, GapReason.Snapshot);
        }

        Current.InstalledCompactRevision = next.Header.State.CompactRevision;

        // A reader that is still in the old state finds it closed, and retries in the new one.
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
    /// Closes the records. Only this method closes the current ones, because its caller knows that the applier has
    /// ended. A node whose applier hangs never calls it, and the records then stay open until the process ends.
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

    /// <summary>Closes the state machine's records, for code that uses the state machine without a Raft node.</summary>
    public void Dispose() => Close();

    /// <summary>
    /// Lets go of the present state, and puts a placeholder in its place that refuses reads (rule S13). The state that
    /// replaces it must be durable and adopted, so nothing depends on the memory of this one.
    /// </summary>
    /// <remarks>It is not inlined, because a variable in the caller's frame would keep the old state alive.</remarks>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private void Unload()
    {
        StateGeneration old = Current;
        using (writer.Enter())
        {
            Trimming.EndCaptures(StateReplaced);
            Hold(applied.Emptied());

            // The builds of indexes remember the last catalog, and with it the entries of all indexes.
            CatalogChanged?.Invoke();
        }

        old.Records.Dispose();
    }

    /// <summary>
    /// Makes <paramref name="next"/> the current state, and tells the background compaction, the readers that wait for
    /// a revision, and the watches.
    /// </summary>
    private void Hold(AppliedState next)
    {
        Volatile.Write(ref applied, next);
        signalled = Catalog.Empty;
        Turns.Clear();
        Heartbeats.Clear();
        Trimming.Replace(Current);
        Waiters.Release(Revision);
        Watches.Replace(Current);
    }

    private void Publish()
    {
        long compacted = Current.CompactRevision;
        applied.Publish();
        if (Index.Secondary.Published != signalled)
        {
            signalled = Index.Secondary.Published;
            CatalogChanged?.Invoke();
        }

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
