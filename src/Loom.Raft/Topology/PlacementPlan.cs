using System.Globalization;
using Loom.Raft.Model;
using Loom.Raft.Topology;

namespace Loom.Raft;

/// <summary>What a cluster that is being planned could lose, and what would make it able to lose a datacenter.</summary>
internal sealed class PlacementPlan
{
    private readonly PlacementFix? mend;

    private PlacementPlan(PlacementGoal goal, IReadOnlyList<PlannedDatacenter> datacenters)
    {
        Configuration configuration = ConfigurationOf(goal, datacenters);
        Checks = PlacementCheck.Of(configuration);
        mend = Checks[0].IsYes ? null : PlacementFix.Of(datacenters);
        if (!Checks[1].IsYes && Checks[0].IsYes && datacenters.Any(d => d.Standbys > 0))
        {
            Checks = [.. Checks, AfterRepair(configuration)];
        }
    }

    /// <summary>Most voters that a plan may have, as a cluster may.</summary>
    public static int MaxVoters => ConfigurationLimits.MaxVoters;

    /// <summary>Most members that a plan may have.</summary>
    public static int MaxMembers => 60;

    /// <summary>What may be lost: any one datacenter, and one more member after that.</summary>
    public IReadOnlyList<PlacementCheck> Checks { get; }

    /// <summary>
    /// The smallest change after which any one datacenter may be lost, as steps; empty: it may be lost already.
    /// </summary>
    public IReadOnlyList<string> Steps => mend?.Steps ?? [];

    /// <summary>The cluster after these steps; empty as they are.</summary>
    public IReadOnlyList<PlannedDatacenter> Mended => mend?.Datacenters ?? [];

    /// <param name="goal">What a commit must survive.</param>
    /// <param name="datacenters">At least one, with different names.</param>
    /// <exception cref="ArgumentException">The plan has no voter, or too many members.</exception>
    public static PlacementPlan Of(PlacementGoal goal, IReadOnlyList<PlannedDatacenter> datacenters)
    {
        long voters = datacenters.Sum(d => (long)d.Voters);
        if (voters == 0)
        {
            throw new ArgumentException("A cluster needs a voter.", nameof(datacenters));
        }

        if (voters > MaxVoters || voters + datacenters.Sum(d => (long)d.Standbys) > MaxMembers)
        {
            throw new ArgumentException(
                $"A plan may have {MaxVoters} voters and {MaxMembers} members.",
                nameof(datacenters)
            );
        }

        return new PlacementPlan(goal, datacenters);
    }

    /// <summary>
    /// One more member, once standbys stand in for a lost datacenter (<see cref="Autopilot"/>).
    /// </summary>
    private static PlacementCheck AfterRepair(Configuration configuration)
    {
        const string Question = "And half a minute later, once standbys stand in?";
        foreach (Datacenter lost in Topology.Datacenters.Of(configuration))
        {
            MemberId[] missing = [.. lost.Members.Select(m => m.Id)];
            Configuration repaired = Repaired(configuration, missing);
            PlacementProof proof = PlacementProof.Of(repaired, missing);
            if (proof.AnyMembers < 1)
            {
                return new PlacementCheck(
                    Question,
                    false,
                    CounterExample.Of(repaired, [], new Loss([lost.Name], proof.FatalMembers))
                );
            }
        }

        return new PlacementCheck(Question, true, "");
    }

    private static Configuration Repaired(Configuration configuration, MemberId[] missing)
    {
        while (
            VoteMove.Repair(
                configuration,
                configuration.Members.Where(m => m.Role == MemberRole.Voter && missing.Contains(m.Id)),
                configuration.Members.Where(m => m.Role == MemberRole.Standby && !missing.Contains(m.Id)),
                missing
            )
                is { } move
        )
        {
            configuration = move.Wanted;
        }

        return configuration;
    }

    /// <summary>Members are named by their datacenter: east1, east2 ….</summary>
    internal static Configuration ConfigurationOf(PlacementGoal goal, IReadOnlyList<PlannedDatacenter> datacenters)
    {
        List<Member> members = [];
        foreach (PlannedDatacenter datacenter in datacenters)
        {
            for (int i = 1; i <= datacenter.Voters + datacenter.Standbys; i++)
            {
                members.Add(
                    new Member(
                        new MemberId((ulong)members.Count + 1),
                        0,
                        string.Create(CultureInfo.InvariantCulture, $"{datacenter.Name}{i}"),
                        datacenter.Name,
                        i <= datacenter.Voters ? MemberRole.Voter : MemberRole.Standby,
                        [],
                        []
                    )
                );
            }
        }

        return new Configuration(goal, members, []);
    }
}
