using Loom.Raft.Model;
using Loom.Raft.Proposals;
using Loom.Raft.Replica;
using Loom.Raft.Sessions;
using NUnit.Framework;

namespace Loom.Raft.Tests.Replica;

/// <summary>
/// Apply is a pure function of the entries: the cut into works, local waiters and repeats change no hash.
/// </summary>
public sealed class ApplierTests
{
    private readonly List<Entry> log = [];

    [SetUp]
    public void SetUp() => log.Clear();

    [Test]
    public void Repeats_answer_with_the_first_outcome_also_within_one_work()
    {
        Open();
        Command(session: 1, sequence: 1, 10);
        Command(session: 1, sequence: 2, 20);
        Command(session: 1, sequence: 1, 10);
        Command(session: 1, sequence: 2, 20);
        (Applier applier, TallyMachine machine) = New();
        AppliedBatch batch = applier.ApplyBatch(new ApplyWork(log, [new(1, true), new(2, false), new(3, true)]));

        Assert.That(machine.Seen, Is.EqualTo(new long[] { 10, 20 }));
        Assert.That(
            batch.Local.Select(o => o.Verdict),
            Is.EqualTo(new[] { SessionVerdict.Apply, SessionVerdict.Apply, SessionVerdict.Repeat })
        );
        Assert.That(batch.Local[2].Outcome, Is.EqualTo(batch.Local[0].Outcome));
        Assert.That(batch.Local.Select(o => o.Result), Is.EqualTo(new object?[] { "answer 10", null, null }));
    }

    [Test]
    public void Refused_entries_reach_no_machine_and_say_why()
    {
        Open();
        Command(session: 1, sequence: 5, 10, floor: 5);
        Command(session: 1, sequence: 4, 20, floor: 4);
        Command(session: 9, sequence: 1, 30);
        Command(session: 1, sequence: 5000, 40, floor: 5);
        (Applier applier, TallyMachine machine) = New();
        AppliedBatch batch = applier.ApplyBatch(
            new ApplyWork(log, [new(1, false), new(2, false), new(3, false), new(4, false)])
        );

        Assert.That(machine.Seen, Is.EqualTo(new long[] { 10 }));
        Assert.That(
            batch.Local.Select(o => o.Verdict),
            Is.EqualTo(
                new[]
                {
                    SessionVerdict.Apply,
                    SessionVerdict.StaleSequence,
                    SessionVerdict.SessionExpired,
                    SessionVerdict.BeyondWindow,
                }
            )
        );
    }

    // Goal: a restart at a checkpoint goes on as if there had been none: same hash, and what was applied before is
    // answered, not applied. Method: cut at every entry.
    [Test]
    public void A_state_opened_at_a_checkpoint_goes_on_with_its_hash_its_time_and_its_sessions()
    {
        Open();
        for (int i = 1; i <= 6; i++)
        {
            Command(session: 1, sequence: i, i * 10);
            Command(session: 1, sequence: i, i * 10);
        }

        (Applier whole, TallyMachine seen) = New();
        whole.ApplyBatch(new ApplyWork(log, []));
        for (int cut = 1; cut < log.Count; cut++)
        {
            (Applier first, TallyMachine kept) = New();
            first.ApplyBatch(new ApplyWork(log[..cut], []));
            Assert.That(first.BeginCheckpoint(_ => { }), Is.True);
            kept.FinishCheckpoint();
            TallyMachine machine = new(kept.Disk);
            Applier second = new(machine, new SessionTable());
            OpenedState opened = second.Open(default);
            Assert.That(
                opened,
                Is.EqualTo(new OpenedState(cut, log[cut - 1].Term, log[cut - 1].ClusterTime, first.ApplyHash, cut, 0))
            );
            second.ApplyBatch(new ApplyWork(log[cut..], []));
            Assert.That(
                (second.AppliedIndex, second.ApplyHash),
                Is.EqualTo((whole.AppliedIndex, whole.ApplyHash)),
                $"cut after {cut}"
            );
            Assert.That(machine.Seen, Is.EqualTo(seen.Seen));
        }
    }

    [Test]
    public void The_hash_does_not_depend_on_the_cut_and_differs_at_every_index()
    {
        Open();
        for (int i = 1; i <= 20; i++)
        {
            Command(1, (i / 2) + 1, (i / 2) + 1);
            Add(EntryKind.NoOp, []);
        }

        List<UInt128> whole = Hashes([log.Count]);
        Assert.That(Hashes([1, 2, 3, 5, 8, 13, log.Count]), Is.EqualTo(whole));
        Assert.That(Hashes([.. Enumerable.Repeat(1, log.Count)]), Is.EqualTo(whole));
        Assert.That(whole, Is.Unique);
        Assert.That(whole, Has.Count.EqualTo(log.Count));
    }

    [Test]
    public void A_damaged_body_stops_the_replica()
    {
        Open();
        Command(1, 1, 10);
        byte[] body = log[1].Body.ToArray();
        body[40 - 1] ^= 1;
        log[1] = log[1] with { Body = body };
        (Applier applier, TallyMachine machine) = New();
        RaftException? error = Assert.Throws<RaftException>(() => applier.ApplyBatch(new ApplyWork(log, [])));
        Assert.That(error!.Code, Is.EqualTo(RaftErrorCode.Corruption));
        Assert.That(error.Message, Does.Contain("entry 2"));
        Assert.That(machine.Seen, Is.Empty);
    }

    [Test]
    public void An_entry_of_an_unknown_kind_or_out_of_order_stops_the_replica()
    {
        Add((EntryKind)15, []);
        Assert.Throws<RaftException>(() => New().Applier.ApplyBatch(new ApplyWork(log, [])));
        log[0] = log[0] with { Index = 2, Kind = EntryKind.NoOp };
        Assert.Throws<InvalidOperationException>(() => New().Applier.ApplyBatch(new ApplyWork(log, [])));
    }

    private List<UInt128> Hashes(int[] cuts)
    {
        List<UInt128> hashes = new();
        (Applier applier, _) = New();
        applier.Observer = (_, hash) => hashes.Add(hash);
        int at = 0;
        foreach (int cut in cuts)
        {
            List<Entry> part = log.Skip(at).Take(cut).ToList();
            at += part.Count;
            if (part.Count > 0)
            {
                applier.ApplyBatch(new ApplyWork(part, []));
            }
        }

        return hashes;
    }

    private static (Applier Applier, TallyMachine Machine) New()
    {
        TallyMachine machine = new();
        Applier applier = new(machine, new SessionTable());
        applier.Open(default);
        return (applier, machine);
    }

    private void Open() =>
        Add(EntryKind.OpenSession, Envelope.Encode(EntryKind.OpenSession, new ProposalId(0, 99), 1, new byte[8]));

    private void Command(long session, long sequence, long number, long floor = 1) =>
        Add(
            EntryKind.Command,
            Envelope.Encode(EntryKind.Command, new ProposalId(session, sequence), floor, TallyMachine.Payload(number))
        );

    private void Add(EntryKind kind, byte[] body) => log.Add(new Entry(log.Count + 1, 1, kind, log.Count, body));
}
