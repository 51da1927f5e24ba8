using System.Globalization;
using Loom.Raft.Model;

namespace Loom.Raft.Topology;

/// <summary>
/// The smallest change after which a planned cluster survives the loss of any one datacenter. It has the fewest new
/// members, and among those the fewest changes of roles.
/// </summary>
/// <remarks>
/// Any one datacenter may be lost if none has more than c voters, and there are at least 2c + 1 voters in all. So each
/// c is tried: a datacenter with more voters makes some of them standbys, and the voters that are then missing are
/// promoted or added.
/// </remarks>
/// <param name="Steps">The instructions for the operator, such as "add one voter in west".</param>
/// <param name="Datacenters">The datacenters after the change.</param>
internal sealed record PlacementFix(IReadOnlyList<string> Steps, IReadOnlyList<PlannedDatacenter> Datacenters)
{
    public static PlacementFix Of(IReadOnlyList<PlannedDatacenter> datacenters) =>
        Enumerable
            .Range(1, Math.Min(datacenters.Max(d => d.Voters), ConfigurationLimits.MaxVoters / 2))
            .Reverse()
            .Select(most => new Attempt(datacenters, most))
            .MinBy(attempt => (attempt.Added, attempt.Changed))!
            .Result();

    private sealed class Attempt
    {
        private readonly IReadOnlyList<PlannedDatacenter> before;
        private readonly List<PlannedDatacenter> after;

        public Attempt(IReadOnlyList<PlannedDatacenter> datacenters, int most)
        {
            before = datacenters;
            after =
            [
                .. datacenters.Select(d =>
                    d.Voters <= most ? d : d with { Voters = most, Standbys = d.Standbys + d.Voters - most }
                ),
            ];
            Changed = datacenters.Sum(d => Math.Max(0, d.Voters - most));
            int lacking = (2 * most) + 1 - after.Sum(d => d.Voters);
            for (int i = 0; i < after.Count; i++)
            {
                int promoted = Math.Clamp(lacking, 0, Math.Min(after[i].Standbys, most - after[i].Voters));
                after[i] = new(after[i].Name, after[i].Voters + promoted, after[i].Standbys - promoted);
                Changed += promoted;
                lacking -= promoted;
            }

            Added = Math.Max(0, lacking);
            for (int i = 0; lacking > 0; i++)
            {
                if (i == after.Count)
                {
                    after.Add(new PlannedDatacenter(NewName(), 0, 0));
                }

                int added = Math.Min(lacking, most - after[i].Voters);
                after[i] = after[i] with { Voters = after[i].Voters + added };
                lacking -= added;
            }
        }

        /// <summary>The number of new members.</summary>
        public int Added { get; }

        /// <summary>The number of existing members that change their role.</summary>
        public int Changed { get; }

        public PlacementFix Result()
        {
            List<string> steps = [];
            foreach (PlannedDatacenter now in after)
            {
                PlannedDatacenter? was = before.FirstOrDefault(d => d.Name == now.Name);
                int voters = now.Voters - (was?.Voters ?? 0);
                int promoted = (was?.Standbys ?? 0) - now.Standbys;
                if (voters < 0)
                {
                    steps.Add(
                        $"make {Count(-voters, "voter")} in {now.Name} {(voters == -1 ? "a standby" : "standbys")}"
                    );
                }

                if (promoted > 0)
                {
                    steps.Add(
                        $"make {Count(promoted, "standby")} in {now.Name} {(promoted == 1 ? "a voter" : "voters")}"
                    );
                }

                if (voters > Math.Max(0, promoted))
                {
                    steps.Add(
                        $"add {Count(voters - Math.Max(0, promoted), "voter")} in {(was is null ? $"a new datacenter, {now.Name}" : now.Name)}"
                    );
                }
            }

            return new PlacementFix(steps, after);
        }

        private string NewName()
        {
            for (int i = 1; ; i++)
            {
                string name = string.Create(CultureInfo.InvariantCulture, $"new{i}");
                if (after.TrueForAll(d => d.Name != name))
                {
                    return name;
                }
            }
        }

        private static string Count(int count, string noun) =>
            $"{PlacementSentence.Word(count)} {noun}{(count == 1 ? "" : "s")}";
    }
}
