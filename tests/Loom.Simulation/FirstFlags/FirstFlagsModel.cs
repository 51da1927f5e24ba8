using Loom.Raft;
using Loom.Raft.Quorums;
using Loom.Raft.Tests.Bootstrap;
using Loom.Raft.Transport;
using Loom.Simulation.Engine;

namespace Loom.Simulation.FirstFlags;

/// <summary>
/// Goal: at most one cluster serves, whatever flags an emptied directory is started with (N6). Method: a cluster forms,
/// grows and moves its votes. Then directories of its first members are emptied and started with their first flags, in
/// some seeds behind a cut that heals later. The product's formation decides everything, at the pace of its transport.
/// The log is not run: a cluster serves while a quorum of its pinned voters runs and is linked.
/// </summary>
internal sealed class FirstFlagsModel
{
    private static readonly ChannelSettings Channels = new();

    private readonly Scheduler scheduler = new();
    private readonly SimRandom random;
    private readonly List<Machine> machines = [];
    private readonly ulong first;
    private readonly int founders;
    private bool isCut;

    private FirstFlagsModel(ulong seed)
    {
        random = new SimRandom(seed).Split("first flags");
        int voters = random.Pick([1, 1, 2, 3]);
        founders = voters + random.Below(2);
        InitialMember[] all =
        [
            .. Enumerable
                .Range(0, founders + random.Below(5))
                .Select(i => new InitialMember(
                    $"m{i}",
                    "dc",
                    i < voters ? MemberRole.Voter : MemberRole.Standby,
                    [$"http://m{i}:1"]
                )),
        ];
        machines.AddRange(
            all.Select(
                (m, i) =>
                    new Machine(
                        new FormingMember(m.Name, random.Next() | 1, i < founders ? all[..founders] : all),
                        m.PeerUrls[0]
                    )
            )
        );
        FormingMember.Meet([.. machines.Take(founders).Select(m => m.Member)]);
        first = machines[0].Member.ClusterId;
        Grow(all[founders..]);
    }

    /// <returns>A second cluster formed behind a cut, and was ended.</returns>
    /// <exception cref="SimulationFailure">A rule is broken.</exception>
    public static bool Run(ulong seed) => new FirstFlagsModel(seed).Run();

    private bool Run()
    {
        bool emptiesAll = random.Chance(0.6);
        foreach (Machine machine in machines)
        {
            if (machines.IndexOf(machine) < founders && random.Chance(emptiesAll && machine.IsFirstVoter ? 1 : 0.3))
            {
                machine.IsUp = false;
                machine.IsEmptied = true;
                scheduler.After(random.Between(0, 300 * Ns.Millisecond), () => StartEmpty(machine));
            }

            scheduler.After(random.Between(0, Channels.ConnectLimit), () => Dial(machine));
        }

        bool wasCut = isCut = random.Chance(0.4);
        long end = 4 * Ns.Second;
        if (isCut)
        {
            scheduler.RunUntil(end);
            isCut = false;
            end += 3 * Channels.ConnectLimit;
        }

        scheduler.RunUntil(end);
        ulong[] formed = [.. machines.Select(m => m.Member.ClusterId).Where(id => id != 0).Distinct()];
        if (!wasCut && formed.Length > 1)
        {
            throw new SimulationFailure(
                "second-cluster",
                "emptied directories formed a cluster beside one that called them"
            );
        }

        if (machines.Where(m => !LeaderOf(m).IsNone).DistinctBy(m => m.Member.ClusterId).Count() > 1)
        {
            throw new SimulationFailure(
                "two-clusters-serve",
                "two clusters serve, although their members hear each other"
            );
        }

        return machines.Exists(m => !m.IsUp);
    }

    /// <summary>Adds these members, and gives votes at random. The first voters keep theirs, or lose them.</summary>
    private void Grow(InitialMember[] added)
    {
        Configuration now = machines[0].Member.Formed!;
        Member[] places =
        [
            .. added.Select(m => new Member(
                new MemberId(random.Next() | 1),
                0,
                m.Name,
                "dc",
                MemberRole.Standby,
                m.PeerUrls,
                []
            )),
        ];
        now = now with { Members = [.. now.Members.Concat(places).OrderBy(m => m.Id)] };
        foreach (Machine machine in machines.Take(founders))
        {
            machine.Member.Adopt(1, now);
            machine.Member.Formation.Report(machines[0].Member.Id, 1);
        }

        foreach (Machine machine in machines.Skip(founders))
        {
            machines.Take(founders).ToList().ForEach(founder => machine.Member.Dial(founder.Member));
            machine.Member.Join();
        }

        Machine keeps = random.Pick(machines);
        now = now with
        {
            Members =
            [
                .. machines
                    .Select(m =>
                        now.Find(m.Member.Id)! with
                        {
                            Incarnation = m.Member.Incarnation,
                            Role = m == keeps || random.Chance(0.7) ? MemberRole.Voter : MemberRole.Standby,
                        }
                    )
                    .OrderBy(m => m.Id),
            ],
        };
        machines.ForEach(machine => machine.Member.Adopt(2, now));
    }

    private void StartEmpty(Machine machine)
    {
        machine.Member.Listens = true;
        machine.Member.Empty(random.Next() | 1);
        machine.IsUp = true;
        scheduler.After(Channels.CallLimit, () =>
        {
            machine.Member.Formation.EndListening();
            Act(machine);
        });
        Call(machine);
    }

    /// <summary>An attempt that meets no port may take as long as a connection may.</summary>
    private void Dial(Machine machine)
    {
        Call(machine);
        scheduler.After(random.Between(Channels.BackOffMost / 2, Channels.ConnectLimit), () => Dial(machine));
    }

    private void Call(Machine from)
    {
        foreach (PeerTarget target in from.Member.Formation.Targets)
        {
            if (machines.Find(m => target.Urls.Contains(m.Url)) is not { } to || !AreLinked(from, to))
            {
                continue;
            }

            from.Member.Formation.Report(LeaderOf(from), 2);
            to.Member.Formation.Report(LeaderOf(to), 2);
            HelloResponse response = to.Member.Formation.Validate(
                from.Member.Formation.Hello(target.Id, ChannelKind.Control),
                out _
            );
            _ = from.Member.Formation.OnResponse(target.Id, response with { DialledAt = target.Urls });
            Act(to);
            Act(from);
        }
    }

    /// <summary>What the host does with the decisions of its formation.</summary>
    private void Act(Machine machine)
    {
        FormingMember member = machine.Member;
        if (member.Formation.SecondCluster is { } proof)
        {
            machine.IsUp = member.ClusterId != first ? false : throw new SimulationFailure("first-cluster-ends", proof);
        }
        else if (member.Formation.Joining is not null)
        {
            member.Join();
        }
        else if (member.Write())
        {
            member.Say();
            scheduler.After(Ns.Millisecond, () => Call(machine));
            Act(machine);
        }
    }

    private bool AreLinked(Machine one, Machine other) =>
        one.IsUp && other.IsUp && !(isCut && one.IsEmptied != other.IsEmptied);

    /// <summary>A voter of the quorum that this machine has a link with; none: its cluster does not serve there.</summary>
    private MemberId LeaderOf(Machine machine)
    {
        if (machine.Member.Configurations is not [.., { Configuration: var now }] || !IsPinned(machine, now))
        {
            return MemberId.None;
        }

        CommitQuorum quorum = new(now);
        long[] responses = new long[quorum.Count];
        MemberId leader = MemberId.None;
        foreach (Machine other in machines.Where(m => m.Member.ClusterId == machine.Member.ClusterId))
        {
            if (
                AreLinked(machine, other)
                && IsPinned(other, now)
                && now.Find(other.Member.Id)!.Role == MemberRole.Voter
            )
            {
                responses[quorum.PositionOf(other.Member.Id)] = 1;
                leader = other.Member.Id;
            }
        }

        return quorum.Reached(responses) >= 1 ? leader : MemberId.None;
    }

    private static bool IsPinned(Machine machine, Configuration now) =>
        now.Find(machine.Member.Id)?.Incarnation == machine.Member.Incarnation;

    private sealed class Machine(FormingMember member, string url)
    {
        public FormingMember Member => member;

        public string Url => url;

        public bool IsUp { get; set; } = true;

        public bool IsEmptied { get; set; }

        public bool IsFirstVoter => Member.Formed!.Find(Member.Id)?.Role == MemberRole.Voter;
    }
}
