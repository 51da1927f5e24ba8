using System.Buffers.Binary;
using System.IO.Hashing;
using System.Runtime.InteropServices;
using Loom.Raft.Model;
using Loom.Raft.Proposals;
using Loom.Raft.Sessions;

namespace Loom.Raft.Replica;

/// <summary>
/// Applies committed entries to the state machine in log order, and skips each write that was applied before.
/// </summary>
/// <remarks>
/// <para>All replicas must reach the same state from the same log, although that log may hold a retried write several
/// times. So the applier takes each entry through the same steps:</para>
/// <list type="number">
/// <item>It verifies the checksum that the proposer has made, so that a damaged write is never applied (rule
/// L10).</item>
/// <item>It asks the <see cref="SessionTable"/> whether the write's id is new. A repeat gets the outcome of the first
/// copy, and the state machine never sees it (rule P1).</item>
/// <item>It gathers the new writes, lets the state machine apply them as one batch, and records their outcomes in the
/// session table.</item>
/// <item>It adds the result to a rolling hash. Replicas compare that hash, and so notice if their states differ (rule
/// S5).</item>
/// </list>
/// <para>Invariants:</para>
/// <list type="bullet">
/// <item>The result depends only on the state and the entries. How the entries are split into batches changes nothing,
/// because each replica splits them differently (rule T4).</item>
/// <item>The session table is saved in each checkpoint and snapshot, at the same index as the state. So a retry is also
/// recognized after a restart, and by a member that started from a snapshot (rule P2).</item>
/// </list>
/// <para>In production the applier has its own thread, and the simulator calls it inline. It gets an
/// <see cref="ApplyWork"/> from the loop and returns an <see cref="AppliedBatch"/>. The loop never touches the state
/// machine or the session table itself.</para>
/// </remarks>
internal sealed class Applier(IReplicatedStateMachine machine, SessionTable sessions)
{
    /// <summary>
    /// The verdict and the outcome of each write of the current batch. An entry without a write also has one item.
    /// </summary>
    private Decided[] decided = new Decided[256];

    /// <summary>
    /// The new writes that wait for the next call of the state machine. The first <see cref="gathered"/> items are in
    /// use.
    /// </summary>
    private CommittedEntry[] batch = new CommittedEntry[256];

    private ApplyResult[] results = new ApplyResult[256];

    /// <summary>
    /// For each write that waits for the next call of the state machine, the position of its verdict and outcome in
    /// <see cref="decided"/>.
    /// </summary>
    private int[] positions = new int[256];

    private readonly List<ReadOnlyMemory<byte>> payloads = [];

    /// <summary>
    /// For each entry of the batch being applied, the position of its first item in the list of verdicts and outcomes
    /// (<see cref="decided"/>), and at the end the number of all items. A shared entry has one item for each write.
    /// </summary>
    private readonly List<int> starts = [];
    private readonly List<StateMark> marks = [];
    private int gathered;
    private HeaviestEntry heaviest;
    private volatile Lineage lineage = Lineage.Empty;
    private StateMark expected;
    private string mismatch = "";

    /// <summary>
    /// The terms and the restores that have produced this state, which identify its history. Any thread may read it,
    /// and it covers an entry before the state machine shows that entry to a reader (rule H1).
    /// </summary>
    public Lineage Lineage => lineage;

    /// <summary>The index of the last applied entry.</summary>
    public long AppliedIndex { get; private set; }

    /// <summary>The term of the last applied entry.</summary>
    public long AppliedTerm { get; private set; }

    /// <summary>The cluster time in the last applied entry, in ns (rule T5).</summary>
    public long ClusterTime { get; private set; }

    /// <summary>
    /// The rolling hash of all that was applied. At the same index, it is equal on all healthy replicas (rule S5).
    /// </summary>
    public UInt128 ApplyHash { get; private set; }

    /// <summary>
    /// The number of entries between two comparisons of the hash with the other members. The hash is reported at each
    /// index that is a multiple of it (rule S5).
    /// </summary>
    public long MarkInterval { get; init; } = 4096;

    /// <summary>
    /// The hash is also reported after the first entry in each period of this much cluster time, in ns, or never if it
    /// is 0. That time is part of an entry, so all members choose the same ones.
    /// </summary>
    public long MarkPeriod { get; init; }

    /// <summary>
    /// A callback that gets the index and the hash of every applied entry, in order, so that a test can compare
    /// replicas. It is null in production.
    /// </summary>
    public Action<long, UInt128>? Observer { get; set; }

    /// <summary>
    /// True while the applier replays entries, and has not reached the hash that <see cref="Expect"/> has named. Such a
    /// state may be wrong, so it must not replace a checkpoint or leave this member (rule L13).
    /// </summary>
    public bool IsUnverified => AppliedIndex < expected.Index;

    /// <summary>
    /// Names the hash that an earlier process had at an index. If this applier has another one there,
    /// <see cref="ApplyBatch"/> throws CannotOpen with the message <paramref name="otherwise"/> (rule L13).
    /// </summary>
    public void Expect(StateMark mark, string otherwise)
    {
        expected = mark;
        mismatch = otherwise;
    }

    /// <summary>
    /// Opens the state machine at its newest checkpoint, and restores the sessions of that checkpoint. Call it once,
    /// before all else. Then verify with <see cref="OpenedState.Check"/> that the log continues from there.
    /// </summary>
    public OpenedState Open(StateOrigin origin)
    {
        lineage = Lineage.Empty with { Cluster = origin.ClusterId };
        if (machine.Open(origin) is not { } found)
        {
            return default;
        }

        Restore(found.At, origin.ClusterId);
        return new OpenedState(AppliedIndex, AppliedTerm, ClusterTime, ApplyHash, found.At.Index, found.PreviousIndex);
    }

    /// <summary>
    /// Starts a checkpoint of the current state. Call it between two batches. The checkpoint cannot be ahead of the
    /// log, because only flushed entries are applied (rule L9).
    /// </summary>
    /// <param name="completed">Is called once when the checkpoint is durable or has failed, from any thread. It must
    /// only signal.</param>
    /// <returns>False if another checkpoint is still under way.</returns>
    public bool BeginCheckpoint(Action<Exception?> completed) => machine.BeginCheckpoint(Position(), completed);

    /// <summary>
    /// Reserves the disk space that a batch may need, so that the disk never fills in the middle of an entry (rule S6).
    /// </summary>
    /// <returns>False if the batch cannot be applied yet, for the reason in <paramref name="obstacle"/>. Call it again
    /// before applying the batch.</returns>
    public bool TryReserve(ApplyWork work, out string? obstacle)
    {
        for (int i = 0; i < work.Entries.Count; i++)
        {
            Entry entry = work.Entries[i];
            if (entry.Kind == EntryKind.Command && entry.Body.Length >= Envelope.HeaderBytes)
            {
                foreach (ReadOnlyMemory<byte> write in new EntryParts(entry.Body))
                {
                    payloads.Add(write);
                }
            }
        }

        bool isReserved = machine.TryReserve(CollectionsMarshal.AsSpan(payloads), out obstacle);
        payloads.Clear();
        return isReserved;
    }

    /// <inheritdoc cref="IReplicatedStateMachine.LacksData"/>
    public bool LacksData => machine.LacksData;

    /// <summary>
    /// Returns a snapshot of the current state, or null if nothing was applied yet or the state is not verified yet.
    /// Call it between two batches.
    /// </summary>
    public IStateSnapshot? Capture() => AppliedIndex == 0 || IsUnverified ? null : machine.CaptureSnapshot(Position());

    /// <summary>True if a checkpoint would free disk space.</summary>
    public bool WantsCheckpoint => machine.WantsCheckpoint;

    /// <summary>
    /// The entry of the last batch that caused the most work for the state machine. Its index is 0 if no entry reached
    /// the state machine.
    /// </summary>
    public HeaviestEntry Heaviest => heaviest;

    /// <summary>
    /// The number of entries in the last batch, where a shared entry counts once for each of its writes (rule P7).
    /// </summary>
    public int LastWrites => starts[^1];

    /// <summary>Returns a few words on what a command entry asks for, for a log message.</summary>
    public string Describe(in Entry entry) =>
        Envelope.CountOf(entry.Body.Span) is > 1 and int writes
            ? $"{writes} writes"
            : machine.Describe(Envelope.Payload(entry.Body).Span);

    /// <summary>
    /// Applies the next committed entries, and returns the outcomes of those that this process has proposed. If it
    /// throws, this replica is broken, and the caller must report <see cref="HostFailed"/> (decision 0030).
    /// </summary>
    public AppliedBatch ApplyBatch(ApplyWork work)
    {
        IReadOnlyList<Entry> entries = work.Entries;
        lineage = lineage.After(entries);
        PrepareScratch(entries);
        gathered = 0;
        heaviest = default;
        int local = 0;
        for (int i = 0; i < entries.Count; i++)
        {
            Entry entry = entries[i];
            if (entry.Index != AppliedIndex + 1 + i)
            {
                throw new InvalidOperationException(
                    $"entry {entry.Index} cannot be applied after entry {AppliedIndex + i}"
                );
            }

            while (local < work.Local.Count && work.Local[local].Position < i)
            {
                local++;
            }

            bool wantsResult =
                local < work.Local.Count
                && work.Local[local] is { WantsResult: true } proposal
                && proposal.Position == i;
            Decide(starts[i], entry, wantsResult);
        }

        ApplyGathered();
        for (int i = 0; i < entries.Count; i++)
        {
            AddToHash(entries[i], DecisionsOf(i));
        }

        return Report(work);
    }

    /// <summary>
    /// Replaces the state and the sessions with those of a snapshot. Call it between two batches, after the log has
    /// flushed its record of that snapshot (rule S3).
    /// </summary>
    /// <returns>The position of the new state, which also counts as both checkpoints (rule L9), and what its sessions
    /// know about this process's proposals.</returns>
    public SnapshotInstalled Switch(InstallWork work)
    {
        Install(work.Installation, work.Manifest.ClusterId);
        Observer?.Invoke(AppliedIndex, ApplyHash);
        return new SnapshotInstalled(
            new OpenedState(AppliedIndex, AppliedTerm, ClusterTime, ApplyHash, AppliedIndex, AppliedIndex),
            SessionResponses.Of(work.Inquiry, sessions)
        );
    }

    /// <summary>Replaces the state and the sessions with those of a complete snapshot of this cluster.</summary>
    public void Install(IStateInstallation installation, ulong cluster)
    {
        Restore(installation.At, cluster);
        machine.Switch(installation);
    }

    /// <summary>
    /// Returns the index and term of the state, with the sessions, the hash and the time that must be saved beside it.
    /// </summary>
    private StatePosition Position()
    {
        long index = AppliedIndex;
        return new StatePosition(index, AppliedTerm, AppliedSection.Encode(ApplyHash, ClusterTime, sessions, lineage));
    }

    private void Restore(in StatePosition at, ulong cluster)
    {
        (ApplyHash, ClusterTime) = AppliedSection.Decode(at.Section.Span, sessions, out Lineage kept);
        lineage = kept with { Cluster = cluster, Index = at.Index };
        AppliedIndex = at.Index;
        AppliedTerm = at.Term;
    }

    /// <summary>
    /// Applies one committed entry as far as that is possible without the state machine's results: it opens a session,
    /// or queues the entry's new writes for the state machine. The entry's verdicts and outcomes in
    /// <see cref="decided"/> start at <paramref name="position"/>.
    /// </summary>
    private void Decide(int position, in Entry entry, bool wantsResult)
    {
        sessions.Advance(entry.ClusterTime);
        ref Decided decision = ref decided[position];
        decision = new Decided { Verdict = SessionVerdict.Apply };
        switch (entry.Kind)
        {
            case EntryKind.Configuration when machine.ObservesMembers:
                ApplyGathered();
                machine.ObserveMembers(entry.Index, entry.ClusterTime, ConfigurationCodec.Decode(entry.Body.Span));
                return;
            case EntryKind.NoOp or EntryKind.Configuration:
                return;
            case EntryKind.OpenSession or EntryKind.Command:
                break;
            default:
                throw new RaftException(
                    RaftErrorCode.Failed,
                    $"entry {entry.Index} is of kind {(byte)entry.Kind}, which this version does not know: it was written by a newer one"
                )
                {
                    OtherVersion = new($"Entry {entry.Index} of the log is of a kind that this version does not know"),
                };
        }

        EnvelopeHeader header = Verified(entry);
        decision.Id = header.Id;
        if (entry.Kind == EntryKind.OpenSession)
        {
            MemberId member = new(BinaryPrimitives.ReadUInt64LittleEndian(Envelope.Payload(entry.Body).Span));
            sessions.Open(
                entry.Index,
                entry.ClusterTime,
                new SessionOwner(member, (ulong)header.Floor, (ulong)header.Id.Sequence),
                ClientProposal.AccountOf(Envelope.Payload(entry.Body).Span)
            );
        }
        else
        {
            DecideWrites(position, entry, header, wantsResult);
        }
    }

    /// <summary>
    /// Gathers those writes of a command entry that were not applied before. Each write of a shared entry has its own
    /// sequence, and so gets its own verdict (rule P7).
    /// </summary>
    private void DecideWrites(int position, in Entry entry, EnvelopeHeader header, bool wantsResult)
    {
        // The writes of a shared entry are numbered from 1. A write that has its entry to itself has the number 0.
        int part = Envelope.CountOf(entry.Body.Span) > 1 ? 1 : 0;
        foreach (ReadOnlyMemory<byte> write in new EntryParts(entry.Body))
        {
            decided[position] = new Decided { Id = header.Id };
            if (MustApply(entry, header, ref decided[position]))
            {
                if (part > 0 && write.IsEmpty)
                {
                    // The caller has withdrawn this write. It uses up its sequence, and changes nothing.
                    sessions.Record(header.Id, default);
                }
                else
                {
                    positions[gathered] = position;
                    batch[gathered++] = new(entry.Index, entry.Term, entry.ClusterTime, entry.Kind, write, wantsResult)
                    {
                        Part = part,
                    };
                }
            }

            header = header with { Id = header.Id with { Sequence = header.Id.Sequence + 1 } };
            position++;
            part++;
        }
    }

    /// <summary>
    /// Asks the session table whether one write was applied before, stores the verdict in <paramref name="decision"/>,
    /// and returns whether the write is new.
    /// </summary>
    private bool MustApply(in Entry entry, in EnvelopeHeader header, ref Decided decision)
    {
        SessionDecision response = sessions.Decide(entry.Index, entry.ClusterTime, header.Id, header.Floor);
        if (response.Verdict == SessionVerdict.Wait)
        {
            // The first copy of this write is in the same batch. Apply it now, because the repeat needs its outcome.
            ApplyGathered();
            response = sessions.Decide(entry.Index, entry.ClusterTime, header.Id, header.Floor);
        }

        if (response.Verdict == SessionVerdict.Wait)
        {
            throw new InvalidOperationException(
                $"session of entry {entry.Index} still waits for an outcome that was recorded"
            );
        }

        decision.Outcome = response.Outcome;
        decision.Verdict = response.Verdict;
        return decision.Verdict == SessionVerdict.Apply;
    }

    /// <summary>
    /// Verifies the checksum of a proposed entry, and returns its header with the write's id. Throws if the entry is
    /// damaged.
    /// </summary>
    private static EnvelopeHeader Verified(in Entry entry)
    {
        if (!Envelope.Verify(entry.Kind, entry.Body.Span, out string problem))
        {
            throw RaftException.Corruption(
                $"entry {entry.Index} of term {entry.Term} is damaged ({problem}): this replica cannot apply it; move its data directory away and let it rejoin as a new member"
            );
        }

        return Envelope.ReadHeader(entry.Body.Span);
    }

    /// <summary>
    /// Lets the state machine apply the new writes that were queued since its last call, and records their outcomes in
    /// the session table.
    /// </summary>
    private void ApplyGathered()
    {
        if (gathered == 0)
        {
            return;
        }

        Span<CommittedEntry> entries = batch.AsSpan(0, gathered);
        Span<ApplyResult> responses = results.AsSpan(0, gathered);
        responses.Clear();
        machine.ApplyBatch(entries, responses);
        for (int i = 0; i < gathered; i++)
        {
            ref Decided decision = ref decided[positions[i]];
            decision.Outcome = responses[i].Outcome;
            decision.Hash = responses[i].Hash;
            decision.Result = responses[i].Result;
            heaviest = HeaviestEntry.Of(
                heaviest,
                new HeaviestEntry(entries[i].Index, entries[i].Payload.Length, responses[i].Keys)
            );
            if (entries[i].Kind == EntryKind.Command)
            {
                sessions.Record(decision.Id, decision.Outcome);
            }
        }

        gathered = 0;
    }

    /// <summary>
    /// Adds an entry to the rolling hash, and makes it the last applied one. The hash covers every index, also that of
    /// an entry which the state machine never saw (rule S5). A shared entry is added once for each write.
    /// </summary>
    private void AddToHash(in Entry entry, ReadOnlySpan<Decided> decisions)
    {
        long index = entry.Index;
        foreach (ref readonly Decided decision in decisions)
        {
            ApplyHash = NextHash(index, decision);
        }

        if (index == expected.Index && ApplyHash != expected.Hash)
        {
            throw RaftException.CannotOpen(mismatch);
        }

        AppliedIndex = index;
        Observer?.Invoke(index, ApplyHash);
        bool beginsPeriod = MarkPeriod > 0 && entry.ClusterTime / MarkPeriod != ClusterTime / MarkPeriod;
        ClusterTime = entry.ClusterTime;
        if (beginsPeriod || index % MarkInterval == 0)
        {
            marks.Add(new StateMark(index, ApplyHash));
        }
    }

    /// <summary>
    /// Returns the rolling hash of all applied entries after one more write. It is the hash of the previous one, the
    /// index, the write's changes, its outcome and its verdict.
    /// </summary>
    private UInt128 NextHash(long index, in Decided decision)
    {
        Span<byte> bytes = stackalloc byte[72];
        bytes.Clear();
        BinaryPrimitives.WriteUInt128LittleEndian(bytes, ApplyHash);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[16..], index);
        BinaryPrimitives.WriteUInt128LittleEndian(bytes[24..], decision.Hash);
        BinaryPrimitives.WriteInt32LittleEndian(bytes[40..], decision.Outcome.Code);
        BinaryPrimitives.WriteInt32LittleEndian(bytes[44..], decision.Outcome.Branch);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[48..], decision.Outcome.Revision);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[56..], decision.Outcome.Extra);
        bytes[64] = (byte)decision.Verdict;
        return XxHash128.HashToUInt128(bytes);
    }

    private ReadOnlySpan<Decided> DecisionsOf(int entry) => decided.AsSpan(starts[entry]..starts[entry + 1]);

    private static PartOutcome[] PartsOf(ReadOnlySpan<Decided> decisions)
    {
        PartOutcome[] parts = new PartOutcome[decisions.Length];
        for (int i = 0; i < parts.Length; i++)
        {
            parts[i] = new(decisions[i].Outcome, decisions[i].Result);
        }

        return parts;
    }

    /// <summary>
    /// Builds the result of an applied batch of entries for the loop, with the outcomes of this process's own
    /// proposals, and clears the scratch arrays.
    /// </summary>
    private AppliedBatch Report(ApplyWork work)
    {
        Entry last = work.Entries[^1];
        AppliedTerm = last.Term;
        LocalOutcome[] outcomes = work.Local.Count == 0 ? [] : new LocalOutcome[work.Local.Count];
        for (int i = 0; i < outcomes.Length; i++)
        {
            int position = work.Local[i].Position;
            Entry entry = work.Entries[position];
            ReadOnlySpan<Decided> decisions = DecisionsOf(position);
            ref readonly Decided decision = ref decisions[0];
            outcomes[i] = new LocalOutcome(
                entry.Index,
                entry.Term,
                entry.Kind,
                decision.Id,
                decision.Verdict,
                decision.Outcome,
                decision.Result
            )
            {
                Parts = decisions.Length > 1 ? PartsOf(decisions) : null,
            };
        }

        // Otherwise the scratch arrays would keep results and payloads from the garbage collector.
        Array.Clear(decided, 0, starts[^1]);
        Array.Clear(batch, 0, starts[^1]);
        Array.Clear(results, 0, starts[^1]);
        StateMark[] passed = [.. marks];
        marks.Clear();
        return new AppliedBatch(last.Index, last.Term, last.ClusterTime, ApplyHash, outcomes, passed);
    }

    /// <summary>
    /// Prepares the reused arrays for a batch of entries: it grows them to fit, and works out where each entry's
    /// verdicts and outcomes start in <see cref="decided"/>.
    /// </summary>
    private void PrepareScratch(IReadOnlyList<Entry> entries)
    {
        int count = 0;
        starts.Clear();
        for (int i = 0; i < entries.Count; i++)
        {
            starts.Add(count);
            count += entries[i] is { Kind: EntryKind.Command, Body: { Length: >= Envelope.HeaderBytes } body }
                ? Envelope.CountOf(body.Span)
                : 1;
        }

        starts.Add(count);
        if (count > decided.Length)
        {
            int size = Math.Max(count, decided.Length * 2);
            decided = new Decided[size];
            batch = new CommittedEntry[size];
            results = new ApplyResult[size];
            positions = new int[size];
        }
    }

    private struct Decided
    {
        public ProposalId Id;
        public SessionVerdict Verdict;
        public Outcome Outcome;
        public UInt128 Hash;
        public object? Result;
    }
}

/// <summary>An entry with the figures that show how costly it was to apply.</summary>
/// <param name="Index">The index of the entry.</param>
/// <param name="Bytes">The length of its payload.</param>
/// <param name="Keys">The number of keys that it looked at or changed.</param>
internal readonly record struct HeaviestEntry(long Index, int Bytes, long Keys)
{
    // A key costs about as much as some hundred bytes of payload.
    private long Weight => (Keys * 100) + Bytes;

    /// <summary>
    /// Returns the costlier of two entries. If <paramref name="x"/> has index 0, it stands for no entry.
    /// </summary>
    public static HeaviestEntry Of(in HeaviestEntry x, in HeaviestEntry y) =>
        x.Index == 0 || y.Weight > x.Weight ? y : x;
}
