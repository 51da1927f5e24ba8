using Loom.Raft;
using Loom.Raft.Bootstrap;
using Loom.Raft.Consensus;
using Loom.Raft.DataDirectory;
using Loom.Raft.Log;
using Loom.Raft.Model;
using Loom.Raft.Platform;
using Loom.Raft.Transport;
using Loom.Simulation.Engine;
using Microsoft.Extensions.Logging.Abstractions;

namespace Loom.Simulation.Cluster;

/// <summary>
/// How a process meets the others where members move and change their version: the product's own
/// <see cref="ClusterFormation"/> says whom it dials where, who may come in, and what the leader writes down.
/// </summary>
internal sealed class Greeting
{
    private readonly SimMember member;
    private readonly MemberProcess process;
    private readonly SimCluster cluster;
    private readonly ClusterFormation formation;
    private readonly Setup setup;
    private ConfigurationAt told;
    private bool toldCommitted;
    private long improvedVersion = -1;

    public Greeting(SimMember member, MemberProcess process, RecoveredLog recovered)
    {
        this.member = member;
        this.process = process;
        cluster = member.Cluster;
        setup = member.Setup;
        Member entry = SimCluster.EntryOf(member);
        formation = new ClusterFormation(
            new MemberIdentity(
                member.Id,
                member.DataIncarnation,
                entry.Name,
                "simulation",
                SimCluster.ClusterId,
                InitialConfiguration.ListHash(cluster.Initial)
            ),
            (ulong)member.Life,
            recovered.Configurations[0].Configuration,
            new LocalMemberState(entry, entry.ClientUrls)
            {
                Listed =
                [
                    .. cluster.Members.Select(m => new InitialMember(
                        m.Place.Name,
                        SimCluster.DatacenterOf(m.Place),
                        m.Place.Role,
                        [m.Setup.Says]
                    )),
                ],
                Configurations = recovered.Configurations,
                Commit = recovered.CommitHint,
                Starts = member.StartCount,
                LastIndex = recovered.Log.LastIndex,
                Memory = member.Memory,
            },
            peer => cluster.AreConnected(member.Number, cluster.NumberOf(peer)),
            new Signal(),
            NullLogger.Instance
        );
    }

    /// <summary>Dials a member where it should be, and then where else it may be.</summary>
    public bool Dial(SimMember other) =>
        formation.Targets.FirstOrDefault(target => target.Id == other.Id) is { } target
        && (Dial(target.Id, target.Urls) || Dial(target.Id, target.Elsewhere));

    /// <summary>After every step, as Host/MembershipTasks does it.</summary>
    public void Tell()
    {
        RaftCore core = process.Core;
        ConfigurationAt newest = core.Configurations[^1];
        bool committed = newest.Index <= core.Commit;
        if (newest != told || committed != toldCommitted)
        {
            if (core.Role == RaftRole.Leader && newest.Configuration.FeatureLevel > told.Configuration?.FeatureLevel)
            {
                LevelRises();
            }

            (told, toldCommitted, improvedVersion) = (newest, committed, -1);
            if (newest.Configuration.FeatureLevel > setup.Speaks.Newest)
            {
                throw new SimulationFailure(
                    "newer-than-member",
                    $"n{member.Number} speaks {setup.Speaks}, and gets a configuration of version {newest.Configuration.FeatureLevel} (0030)"
                );
            }

            foreach (MemberId unfit in formation.Adopt(core.Configurations, core.Commit))
            {
                cluster.ResetConnection(member.Number, cluster.NumberOf(unfit));
            }
        }

        formation.Report(core.NoQuorum(process.Clock.Now) ? MemberId.None : core.Leader, process.Log.LastIndex);
        if (formation.Accusation is { } what)
        {
            throw new SimulationFailure(
                "false-accusation",
                $"n{member.Number} has forgotten nothing, and is told: {what}"
            );
        }
    }

    /// <summary>The newest level that a member speaks, as far as this one knows.</summary>
    public int LevelOf(MemberId id) => id == member.Id ? setup.Speaks.Newest : formation.LevelOf(id);

    /// <summary>What the leader writes down of what it has heard, or null.</summary>
    public Configuration? Improved()
    {
        Configuration current = process.Core.Configuration;
        long version = formation.Version;
        if (version == improvedVersion)
        {
            return null;
        }

        Configuration? better = formation.Improved();
        improvedVersion = better is null ? version : improvedVersion;
        foreach (Member moved in better?.Members ?? [])
        {
            // No member tells a leader that its own address is wrong, so what it wrote of itself may be.
            SimMember machine = cluster.Members[cluster.NumberOf(moved.Id)];
            if (
                machine != member
                && !moved.PeerUrls.SequenceEqual(current.Find(moved.Id)!.PeerUrls)
                && !moved.PeerUrls.All(machine.HasListenedAt)
            )
            {
                throw new SimulationFailure(
                    "address-unproven",
                    $"n{member.Number} writes down that n{machine.Number} is at {moved.PeerUrls[0]}, where it never was (0028)"
                );
            }
        }

        return better;
    }

    private void LevelRises()
    {
        if (cluster.Members.Any(m => m is { IsUp: true, Setup.IsOld: true }))
        {
            throw new SimulationFailure(
                "level-before-all-follow",
                $"n{member.Number} raises the feature level while a member of an older version runs (0030)"
            );
        }

        cluster.Moves.LevelRises();
    }

    private bool Dial(MemberId id, IReadOnlyList<string> urls)
    {
        SimMember? there = cluster.Members.FirstOrDefault(m =>
            m != member && m.IsUp && urls.Contains(m.Setup.ListensAt)
        );
        if (there is null || !cluster.AreLinked(member, there))
        {
            return false;
        }

        PeerHello hello = formation.Hello(id, ChannelKind.Control) with { Speaks = setup.Speaks };
        HelloResponse response = there.Process.Greeting!.Validate(hello) with { DialledAt = urls };
        HelloVerdict verdict = formation.OnResponse(id, response).Verdict;
        cluster.Trace.Add(member.Number, "greets n{0}: verdict {1}", there.Number, (int)verdict);
        return verdict == HelloVerdict.Accepted;
    }

    private HelloResponse Validate(PeerHello hello)
    {
        HelloResponse response = formation.Validate(hello, out _);
        return response with { Self = response.Self with { Speaks = setup.Speaks } };
    }
}
