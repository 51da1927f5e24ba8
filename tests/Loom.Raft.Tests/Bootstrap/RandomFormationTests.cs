using Loom.Raft.Transport;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Raft.Tests.Bootstrap;

/// <summary>
/// Goal: no order of events forms two clusters of one list (E1, N5). Method: three to five voters and up to two
/// standbys exchange hellos that are lost, doubled, and delivered long after they were said, to later processes too;
/// processes end between "on disk" and "said"; in half of the runs one voter's disk is emptied at any time. Then all
/// links heal.
/// </summary>
public sealed class RandomFormationTests
{
    private static int formedEarly,
        formedLate,
        never;

    [Test]
    [Category(Tier.Slow)]
    public void Whatever_happens_one_configuration_forms_and_without_a_lost_disk_everybody_joins_it()
    {
        (formedEarly, formedLate, never) = (0, 0, 0);
        int seeds = TestRun.IsThorough ? 1200 : 400;
        for (int seed = 0; seed < seeds; seed++)
        {
            new Run(seed).Go();
        }
        Assert.That(
            new[] { formedEarly, formedLate, never },
            Is.All.GreaterThan(20),
            "all three ends of a run with an emptied disk were met"
        );
    }

    [Test]
    [Category(Tier.Full)]
    public void No_order_of_hellos_lets_emptied_voters_form_beside_a_standby_that_they_have_heard()
    {
        int runs = Enumerable.Range(0, 200).Count(seed => new Run(seed).EmptyAllVoters());
        Assert.That(runs, Is.GreaterThan(100), "too few runs had a standby");
    }

    private sealed class Run
    {
        private readonly int seed;
        private readonly Random random;
        private readonly FormingMember[] members;
        private readonly int voters;
        private readonly List<(FormingMember To, PeerHello? Hello, FormingMember From, HelloResponse? Answer)> wire =
        [];
        private readonly SortedSet<ulong> formed = [];
        private FormingMember? emptied;
        private bool formedBefore;

        public Run(int seed)
        {
            this.seed = seed;
            random = new Random(seed);
            voters = random.Next(3, 6);
            InitialMember[] list =
            [
                .. Enumerable
                    .Range(0, voters + random.Next(3))
                    .Select(i => new InitialMember(
                        $"m{i}",
                        "dc",
                        i < voters ? MemberRole.Voter : MemberRole.Standby,
                        [$"http://m{i}:1"]
                    )),
            ];
            members = [.. list.Select(m => new FormingMember(m.Name, (ulong)random.NextInt64(1, long.MaxValue), list))];
        }

        public void Go()
        {
            int steps = random.Next(20, 400),
                emptyAt = seed % 2 == 0 ? -1 : random.Next(steps);
            // A few members are slow to write, so that hellos of all stages are about.
            int timeout = random.Next(1, 12);
            for (int step = 0; step < steps; step++)
            {
                if (step == emptyAt)
                {
                    Empty();
                }
                else
                {
                    Step(timeout);
                }
                Check();
            }
            wire.Clear();
            Heal();
            Validate();
        }

        /// <summary>Hellos from before the cluster had formed are still on the wire. False: there is no standby.</summary>
        public bool EmptyAllVoters()
        {
            if (members.Length == voters)
            {
                return false;
            }
            for (int step = 0; step < 100; step++)
            {
                Step(1);
            }
            Heal();
            foreach (FormingMember voter in members.Take(voters))
            {
                voter.Listens = true;
                voter.Empty((ulong)random.NextInt64(1, long.MaxValue));
            }
            for (int step = 0; step < 300; step++)
            {
                Step(4);
                if (random.Next(4) == 0)
                {
                    // A listening lasts until the standby has had the time to call (N6).
                    FormingMember voter = members[random.Next(voters)];
                    _ = members[^1].Dial(voter);
                    voter.Formation.EndListening();
                }
                Check();
            }
            Heal();
            return true;
        }

        private void Step(int timeout)
        {
            FormingMember one = Any(),
                two = Any();
            switch (random.Next(14 + timeout))
            {
                case 0 or 1:
                    // The process ends, perhaps between the disk and the word.
                    if (random.Next(2) == 0)
                    {
                        _ = one.Write();
                    }
                    one.Boot();
                    break;
                case < 4:
                    if (one.Write())
                    {
                        one.Say();
                    }
                    break;
                case < 8 when one != two:
                    wire.Add((two, one.Formation.Hello(two.Id, ChannelKind.Control), one, null));
                    break;
                default:
                    if (wire.Count > 0)
                    {
                        Deliver();
                    }
                    break;
            }
        }

        private void Deliver()
        {
            int at = random.Next(3) == 0 ? random.Next(wire.Count) : wire.Count - 1;
            (FormingMember to, PeerHello? hello, FormingMember from, HelloResponse? response) = wire[at];
            if (random.Next(4) != 0)
            {
                wire.RemoveAt(at);
            }
            if (random.Next(8) == 0)
            {
                return;
            }
            if (hello is not null)
            {
                wire.Add((from, null, to, to.Formation.Validate(hello, out _)));
            }
            else
            {
                Note(to, to.Formation.OnResponse(from.Id, response!));
            }
        }

        private void Note(FormingMember at, HelloResponse outcome)
        {
            if (outcome.Verdict != HelloVerdict.Accepted || at.Formed is null)
            {
                return;
            }
            Member peer = at.Formed.Find(outcome.Self.From)!;
            Assert.That(
                peer.Role == MemberRole.Standby || peer.Incarnation == outcome.Self.Incarnation,
                $"seed {seed}: {at.Name} let an emptied directory in"
            );
        }

        private void Empty()
        {
            emptied = members[random.Next(voters)];
            formedBefore = members.Any(m => m.Formed is not null);
            emptied.Empty((ulong)random.NextInt64(1, long.MaxValue));
        }

        private void Check()
        {
            foreach (FormingMember member in members.Where(m => m.Formed is not null))
            {
                // What a disk that was emptied had formed counts too: it may have served.
                formed.Add(member.ClusterId);
                Member self = member.Formed!.Find(member.Id)!;
                Assert.That(
                    self.Role == MemberRole.Standby || self.Incarnation == member.Incarnation,
                    $"seed {seed}: {member.Name} formed without being pinned"
                );
            }
            Assert.That(formed, Has.Count.LessThan(2), $"seed {seed}: two clusters");
        }

        private void Heal()
        {
            for (int round = 0; round < 12; round++)
            {
                foreach (FormingMember one in members)
                {
                    foreach (FormingMember two in members.Where(m => m != one))
                    {
                        Note(one, one.Dial(two));
                    }
                    one.Settle();
                    Check();
                }
            }
        }

        private void Validate()
        {
            FormingMember[] out_ = [.. members.Where(m => m.Formed is null)];
            if (emptied is null)
            {
                Assert.That(
                    out_,
                    Is.Empty,
                    $"seed {seed}: nothing was lost, and {string.Join(", ", out_.Select(m => $"{m.Name}: {m.Formation.Problem}"))}"
                );
                return;
            }
            if (formed.Count > 0 && members.Any(m => m.Formed is not null))
            {
                Assert.That(out_.All(m => m == emptied), $"seed {seed}: who kept its disk is in");
                Assert.That(
                    out_.All(m => m.Formation.Problem!.Contains("emptied or replaced", StringComparison.Ordinal)),
                    $"seed {seed}"
                );
                _ = formedBefore ? formedEarly++ : formedLate++;
                return;
            }
            never++;
            FormingMember[] mute =
            [
                .. members
                    .Take(voters)
                    .Where(m =>
                        !m.Formation.Problem!.Contains(
                            "emptied or replaced before the cluster had formed",
                            StringComparison.Ordinal
                        )
                    ),
            ];
            Assert.That(mute, Is.Empty, $"seed {seed}: every voter tells the remedy");
        }

        private FormingMember Any() => members[random.Next(members.Length)];
    }
}
