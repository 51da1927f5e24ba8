using System.Globalization;
using Loom.Raft.Model;
using Loom.Raft.Topology;

namespace Loom.Raft;

/// <summary>
/// Evaluates a cluster that is being planned: which failures it would survive, and what would let it survive the loss
/// of a datacenter.
/// </summary>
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

    /// <summary>The maximum number of voters in a plan, which is the same as in a real cluster.</summary>
    public static int MaxVoters => ConfigurationLimits.MaxVoters;

    /// <summary>The maximum number of members in a plan.</summary>
    public static int MaxMembers => 60;

    /// <summary>The answers to whether any one datacenter may be lost, and one more member after that.</summary>
    public IReadOnlyList<PlacementCheck> Checks { get; }

    /// <summary>
    /// The steps of the smallest change after which any one datacenter may be lost. The list is empty if the plan
    /// already allows that.
    /// </summary>
    public IReadOnlyList<string> Steps => mend?.Steps ?? [];

    /// <summary>
    /// The planned datacenters as they would be after the suggested changes (<see cref="Steps"/>), so that any one of
    /// them may be lost. The list is empty if there are no such changes.
    /// </summary>
    public IReadOnlyList<PlannedDatacenter> Mended => mend?.Datacenters ?? [];

    /// <summary>Evaluates a plan.</summary>
    /// <param name="goal">Which voters must have an entry on disk before it is committed.</param>
    /// <param name="datacenters">The planned datacenters. There must be at least one, and their names must
    /// differ.</param>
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
    /// Checks whether one more member may be lost after the <see cref="Autopilot"/> has moved the votes of a lost
    /// datacenter to standbys.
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

    /// <summary>
    /// Returns a configuration for the plan. Its members are named after their datacenter: east1, east2 and so on.
    /// </summary>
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
