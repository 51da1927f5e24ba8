using System.Buffers.Binary;
using System.IO.Hashing;
using System.Runtime.InteropServices;
using Loom.Raft.Model;
using Loom.Raft.Proposals;
using Loom.Raft.Sessions;

namespace Loom.Raft.Replica;

/// <summary>
/// Applies committed entries in order: verifies each body (L10), lets the sessions decide (P1), hands the rest to the
/// machine, folds the hash (S5).
/// Runs on the applier's thread in production and inline in the simulator; it shares nothing with the loop but the
/// values it takes and gives.
/// A pure function of (state, entries): how the entries are cut into works changes nothing (T4).
/// </summary>
internal sealed class Applier(IReplicatedStateMachine machine, SessionTable sessions)
{
    private Decided[] decided = new Decided[256];
    private CommittedEntry[] batch = new CommittedEntry[256];
    private ApplyResult[] results = new ApplyResult[256];
    private int[] positions = new int[256];
    private readonly List<ReadOnlyMemory<byte>> payloads = [];

    // Where the decisions of each entry begin, and behind the last entry their end. A shared entry has one for each write.
    private readonly List<int> starts = [];
    private readonly List<StateMark> marks = [];
    private int gathered;
    private HeaviestEntry heaviest;
    private volatile Lineage lineage = Lineage.Empty;

    /// <summary>Any thread. It covers an entry before the machine shows that entry to a reader (H1).</summary>
    public Lineage Lineage => lineage;

    /// <summary>Index of the last applied entry.</summary>
    public long AppliedIndex { get; private set; }

    /// <summary>Its term.</summary>
    public long AppliedTerm { get; private set; }

    /// <summary>Its cluster time (T5).</summary>
    public long ClusterTime { get; private set; }

    /// <summary>Rolling hash over everything applied (S5).</summary>
    public UInt128 ApplyHash { get; private set; }

    /// <summary>At every multiple of it the hash is marked, to be compared with the other members' (S5).</summary>
    public long MarkInterval { get; init; } = 4096;

    /// <summary>
    /// Told (index, hash) of every entry, in order: what a checker compares between replicas. Null in production.
    /// </summary>
    public Action<long, UInt128>? Observer { get; set; }

    /// <summary>
    /// Opens the machine at its newest checkpoint, with the sessions that belong to it; call once, before everything
    /// else. The log must go on from there: <see cref="OpenedState.Check"/>.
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
    /// Begins a checkpoint of what is applied now, between two works. False: one is under way.
    /// <paramref name="completed"/> is called once, from any thread, and must only signal.
    /// It cannot be ahead of the log (L9): only what is durable here is ever applied.
    /// </summary>
    public bool BeginCheckpoint(Action<Exception?> completed) => machine.BeginCheckpoint(Position(), completed);

    /// <summary>
    /// Takes the space that applying a work may need (S6). False: there is none; ask again before applying it.
    /// </summary>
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

        bool there = machine.TryReserve(CollectionsMarshal.AsSpan(payloads), out obstacle);
        payloads.Clear();
        return there;
    }

    /// <inheritdoc cref="IReplicatedStateMachine.LacksData"/>
    public bool LacksData => machine.LacksData;

    /// <summary>The state as it is now, between two works; null: there is none yet.</summary>
    public IStateSnapshot? Capture() => AppliedIndex == 0 ? null : machine.CaptureSnapshot(Position());

    /// <summary>A checkpoint would give space back.</summary>
    public bool WantsCheckpoint => machine.WantsCheckpoint;

    /// <summary>
    /// Of the work that was applied last, the entry that made the machine do the most; index 0: none did anything.
    /// </summary>
    public HeaviestEntry Heaviest => heaviest;

    /// <summary>The entries of the last batch. A shared one counts once for each of its writes (P7).</summary>
    public int LastWrites => starts[^1];

    /// <summary>What an entry asked for, in words.</summary>
    public string Describe(in Entry entry) =>
        Envelope.CountOf(entry.Body.Span) is > 1 and int writes
            ? $"{writes} writes"
            : machine.Describe(Envelope.Payload(entry.Body).Span);

    /// <summary>
    /// Applies one work. After an exception this replica is broken (decision 0030): report <see cref="HostFailed"/>.
    /// </summary>
    public AppliedBatch ApplyBatch(ApplyWork work)
    {
        IReadOnlyList<Entry> entries = work.Entries;
        lineage = lineage.After(entries);
        Reserve(entries);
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

            Decide(
                starts[i],
                entry,
                local < work.Local.Count && work.Local[local] is { WantsResult: true } mine && mine.Position == i
            );
        }

        ApplyGathered();
        for (int i = 0; i < entries.Count; i++)
        {
            Fold(entries[i].Index, DecisionsOf(i));
        }

        return Report(work);
    }

    /// <summary>
    /// Replaces the state by an installed one, between two works, after the log's base record is flushed (S3). Says
    /// where it stands, both checkpoints being the installed one (L9), and what its sessions know of this process's
    /// proposals.
    /// </summary>
    public SnapshotInstalled Switch(InstallWork work)
    {
        Restore(work.Installation.At, work.Manifest.ClusterId);
        machine.Switch(work.Installation);
        Observer?.Invoke(AppliedIndex, ApplyHash);
        return new SnapshotInstalled(
            new OpenedState(AppliedIndex, AppliedTerm, ClusterTime, ApplyHash, AppliedIndex, AppliedIndex),
            SessionResponses.Of(work.Inquiry, sessions)
        );
    }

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
                );
        }

        EnvelopeHeader header = Verified(entry);
        decision.Id = header.Id;
        if (entry.Kind == EntryKind.OpenSession)
        {
            MemberId member = new(BinaryPrimitives.ReadUInt64LittleEndian(Envelope.Payload(entry.Body).Span));
            sessions.Open(
                entry.Index,
                entry.ClusterTime,
                new SessionOwner(member, (ulong)header.Floor, (ulong)header.Id.Sequence)
            );
        }
        else
        {
            DecideWrites(position, entry, header, wantsResult);
        }
    }

    /// <summary>Each write has its own sequence, and so its own place in the session (P7).</summary>
    private void DecideWrites(int position, in Entry entry, EnvelopeHeader header, bool wantsResult)
    {
        int part = Envelope.CountOf(entry.Body.Span) > 1 ? 1 : 0;
        foreach (ReadOnlyMemory<byte> write in new EntryParts(entry.Body))
        {
            decided[position] = new Decided { Id = header.Id };
            if (MustApply(entry, header, ref decided[position]))
            {
                if (part > 0 && write.IsEmpty)
                {
                    // Its caller has withdrawn it.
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
            (position, part) = (position + 1, part + 1);
        }
    }

    private bool MustApply(in Entry entry, in EnvelopeHeader header, ref Decided decision)
    {
        SessionDecision response = sessions.Decide(entry.Index, entry.ClusterTime, header.Id, header.Floor);
        if (response.Verdict == SessionVerdict.Wait)
        {
            // The first application stands earlier in this very batch: its outcome must be there before the repeat can
            // get a result.
            ApplyGathered();
            response = sessions.Decide(entry.Index, entry.ClusterTime, header.Id, header.Floor);
        }

        decision.Outcome = response.Outcome;
        decision.Verdict =
            response.Verdict != SessionVerdict.Wait
                ? response.Verdict
                : throw new InvalidOperationException(
                    $"session of entry {entry.Index} still waits for an outcome that was recorded"
                );
        return decision.Verdict == SessionVerdict.Apply;
    }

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
    /// applyHash(i) = H(applyHash(i-1), index, batch hash, verdict, outcome): defined at every index, also where the
    /// machine saw nothing (S5). A shared entry folds once for each write.
    /// </summary>
    private void Fold(long index, ReadOnlySpan<Decided> decisions)
    {
        foreach (ref readonly Decided decision in decisions)
        {
            ApplyHash = Link(index, decision);
        }

        AppliedIndex = index;
        Observer?.Invoke(index, ApplyHash);
        if (index % MarkInterval == 0)
        {
            marks.Add(new StateMark(index, ApplyHash));
        }
    }

    private UInt128 Link(long index, in Decided decision)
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

    private AppliedBatch Report(ApplyWork work)
    {
        Entry last = work.Entries[^1];
        AppliedTerm = last.Term;
        ClusterTime = last.ClusterTime;
        LocalOutcome[] mine = work.Local.Count == 0 ? [] : new LocalOutcome[work.Local.Count];
        for (int i = 0; i < mine.Length; i++)
        {
            int position = work.Local[i].Position;
            Entry entry = work.Entries[position];
            ReadOnlySpan<Decided> decisions = DecisionsOf(position);
            ref readonly Decided decision = ref decisions[0];
            mine[i] = new LocalOutcome(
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

        // Results and payloads must not live on in the scratch arrays.
        Array.Clear(decided, 0, starts[^1]);
        Array.Clear(batch, 0, starts[^1]);
        Array.Clear(results, 0, starts[^1]);
        StateMark[] passed = [.. marks];
        marks.Clear();
        return new AppliedBatch(last.Index, last.Term, last.ClusterTime, ApplyHash, mine, passed);
    }

    private void Reserve(IReadOnlyList<Entry> entries)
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

/// <summary>An entry by what applying it costs.</summary>
/// <param name="Index">Its index.</param>
/// <param name="Bytes">Length of its payload.</param>
/// <param name="Keys">Keys that were looked at or changed.</param>
internal readonly record struct HeaviestEntry(long Index, int Bytes, long Keys)
{
    // A key costs about as much as some hundred bytes of payload.
    private long Weight => (Keys * 100) + Bytes;

    public static HeaviestEntry Of(in HeaviestEntry x, in HeaviestEntry y) =>
        x.Index == 0 || y.Weight > x.Weight ? y : x;
}
