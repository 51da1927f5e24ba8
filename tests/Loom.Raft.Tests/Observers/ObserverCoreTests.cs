using Loom.Raft.Consensus;
using Loom.Raft.Model;
using Loom.Raft.Observers;
using Loom.Raft.Proposals;
using Loom.Raft.Replica;
using Loom.Raft.Sessions;
using Loom.Raft.Snapshots;
using Loom.Raft.Tests.Replica;
using NUnit.Framework;

namespace Loom.Raft.Tests.Observers;

/// <summary>An observer step by step. The test is its source, with a state of its own.</summary>
internal sealed class ObserverCoreTests
{
    private static readonly MemberId First = new(1);
    private static readonly MemberId Second = new(2);

    [Test]
    public void AWriteThatBothSourcesPassOnIsAppliedOnce()
    {
        Pair pair = Pair.WithSession();
        pair.Write(7);
        ProposalItem first = pair.Sent.Single();

        pair.Step(new SourceChanged(MemberId.None), new SourceChanged(Second));
        pair.Step(pair.Commit(term: 1, first, pair.Sent[1]));

        Assert.That(pair.Own.Seen, Is.EqualTo(new long[] { 1, 7 }));
        Assert.That(pair.Completed.Select(one => one.Succeeded), Is.EqualTo(new[] { true }));
    }

    [Test]
    public void AWriteIsSentAgainWhenAnOlderEntryHasTakenItsPlace()
    {
        Pair pair = Pair.WithSession();
        pair.Step(new FeedBatch([], 0, new SourceView(2, First, pair.Index, 0)));
        pair.Write(7);
        ProposalResponse receipt = new(pair.Sent[0].Tag, ProposalRefusal.None, pair.Index + 1, Term: 2);
        pair.Step(new PeerForward(new ForwardReceipts(First, default, [receipt])));

        pair.Step(pair.Commit(term: 1), pair.Commit(term: 3));

        Assert.That(
            pair.Sent.Select(item => item.Body.ToArray()),
            Is.EqualTo(Enumerable.Repeat(pair.Sent[0].Body.ToArray(), 2))
        );
    }

    [Test]
    public void AWriteInsideASnapshotIsSettledByItsSessions()
    {
        Pair pair = Pair.WithSession();
        pair.Write(7);
        _ = pair.Commit(term: 1, pair.Sent[0]);

        pair.Step(pair.Snapshot());

        Assert.That(pair.Own.Seen, Is.EqualTo(new long[] { 1, 7 }));
        Assert.That(pair.Completed.Single().Result.Deduplicated, Is.True);
    }

    [Test]
    public void AReadWaitsUntilItsIndexIsAppliedHere()
    {
        Pair pair = Pair.WithSession();
        pair.Step(new ReadRequested(new ReadRequest(long.MaxValue)));
        FeedBatch committed = pair.Commit(term: 1);

        pair.Step(new ReadIndexReceived(new ReadResponse(pair.Core.Round, pair.Index)));
        Assert.That(pair.Reads, Is.Empty);
        pair.Step(committed);
        Assert.That(pair.Reads.Single().Succeeded, Is.True);
    }

    [Test]
    public void AnObserverWhoseStateDiffersFailsAndAcknowledgesNothing()
    {
        Pair pair = Pair.WithSession();
        pair.Own.WrongFrom = 7;
        pair.Write(7);

        pair.Step(pair.Commit(term: 1, pair.Sent[0]));

        Assert.That(pair.Core.DivergedAt, Is.EqualTo(pair.Index));
        Assert.That(pair.Core.CaptureStatus().Role, Is.EqualTo(ReplicaRole.Failed));
        Assert.That(pair.Completed.Single().Known, Is.EqualTo(WriteOutcome.Unknown));
    }

    [Test]
    public void AnObserverThatHasEndedSendsNoWrite()
    {
        Pair pair = Pair.WithSession();
        pair.Write(7);
        pair.Sent.Clear();

        HostFailed replaced = new(new RaftException(RaftErrorCode.NewHistory, "The cluster was restored."));
        pair.Step(new SourceChanged(MemberId.None), replaced, new SourceChanged(Second));
        pair.Write(8);
        pair.Step(pair.Commit(term: 2));

        using (Assert.EnterMultipleScope())
        {
            Assert.That(pair.Sent, Is.Empty, "although the next cluster may have the session");
            Assert.That(pair.Completed.Select(one => one.Error), Has.All.EqualTo(RaftErrorCode.NewHistory));
            Assert.That(
                pair.Completed.Select(one => one.Known),
                Is.EqualTo([WriteOutcome.Unknown, WriteOutcome.NotApplied])
            );
        }
    }

    private sealed class Pair
    {
        private readonly Applier source = new(new TallyMachine(), new SessionTable());
        private readonly Applier own;

        private Pair() => own = new Applier(Own, new SessionTable());

        public TallyMachine Own { get; } = new();

        public ObserverCore Core { get; } =
            new(
                new()
                {
                    Id = new(9),
                    Incarnation = 3,
                    Seed = 4,
                    ClusterId = 0,
                },
                now: 0
            );

        public List<ProposalItem> Sent { get; } = [];

        public List<ProposalCompletion> Completed { get; } = [];

        public List<ReadCompletion> Reads { get; } = [];

        public long Index => source.AppliedIndex;

        /// <summary>The observer has a state, and has written the number 1.</summary>
        public static Pair WithSession()
        {
            Pair pair = new();
            _ = pair.Commit(term: 1);
            pair.Step(new SourceChanged(First), pair.Snapshot(), pair.Commit(term: 1));
            pair.Write(1);
            pair.Step(pair.Commit(term: 1, pair.Sent[0]));
            pair.Step(pair.Commit(term: 1, pair.Sent[1]));
            pair.Sent.Clear();
            pair.Completed.Clear();
            return pair;
        }

        public void Write(long number) => Step(new ProposalRequested(new(TallyMachine.Payload(number), long.MaxValue)));

        /// <summary>The source applies the writes, or else an empty entry.</summary>
        public FeedBatch Commit(long term, params ProposalItem[] items)
        {
            Entry[] entries =
                items.Length == 0
                    ? [new(Index + 1, term, EntryKind.NoOp, 0, default)]
                    : [.. items.Select((item, i) => new Entry(Index + 1 + i, term, item.Kind, 0, item.Body))];
            UInt128 hash = source.ApplyBatch(new ApplyWork(entries, [])).ApplyHash;
            return new FeedBatch(entries, hash, new SourceView(term, First, Index, 0));
        }

        public SnapshotCollected Snapshot()
        {
            using IStateSnapshot state = source.Capture()!;
            IStateInstallation installation = Own.BeginInstall(state.At, state.Header);
            for (StateChunk? chunk = state.Read(default, 64); chunk is not null; chunk = state.Read(chunk.Cursor, 64))
            {
                installation.Write(chunk);
            }

            installation.Complete();
            ConfigurationAt members = new(0, new Configuration(PlacementGoal.Majority, [], []));
            return new(new SnapshotManifest(1, 5, First, 1, state.At, members, state.Header), installation);
        }

        /// <summary>Goes on until the observer's applier has nothing to do.</summary>
        public void Step(params ReplicaEvent[] events)
        {
            while (events.Length > 0)
            {
                ReplicaEffects effects = Core.Step(1, events);
                Sent.AddRange(effects.Forward.Cast<ForwardProposals>().SelectMany(message => message.Items));
                Completed.AddRange(effects.Proposals);
                Reads.AddRange(effects.Reads);
                events =
                [
                    .. effects.Apply.Select(work => new BatchApplied(own.ApplyBatch(work))),
                    .. effects.Install is { } state ? [own.Switch(state)] : (ReplicaEvent[])[],
                ];
            }
        }
    }
}
