namespace Loom.Raft.Topology;

/// <summary>
/// Says in one sentence for the operator which failures a configuration survives. If the members name no datacenters,
/// the sentence speaks of members, because that is how people think of such a cluster.
/// </summary>
internal static class PlacementSentence
{
    private static readonly string[] Words =
    [
        "no",
        "one",
        "two",
        "three",
        "four",
        "five",
        "six",
        "seven",
        "eight",
        "nine",
        "ten",
    ];

    /// <summary>
    /// Returns a sentence that says which failures a configuration survives if all its members are up, such as "You can
    /// lose any one datacenter."
    /// </summary>
    public static string Of(Configuration configuration)
    {
        PlacementProof proof = PlacementProof.Of(configuration);
        int members = proof.AnyMembers;
        int datacenters = proof.AnyDatacenters;
        int further = proof.FurtherMembers;
        bool byMember =
            configuration.Members.Select(m => m.Datacenter).Distinct(StringComparer.Ordinal).Count()
            == configuration.Members.Count;
        if (members <= 0)
        {
            return $"No failure can be survived: {Reason(configuration, proof.FatalMembers)}.";
        }

        if (byMember)
        {
            // A member that names no datacenter counts as alone in a datacenter of its own name.
            bool namesNone = configuration.Members.All(m => m.Datacenter == m.Name);
            return $"You can lose any {Count(members, namesNone ? "member" : "datacenter")}.";
        }

        if (datacenters == 0)
        {
            return $"You can lose any {Count(members, "member")}, but not datacenter {proof.FatalDatacenters[0]}.";
        }

        string lose = $"You can lose any {Count(datacenters, "datacenter")}";
        if (further > 0)
        {
            return $"{lose} plus {Word(further)} more {(further == 1 ? "node" : "nodes")}.";
        }

        return members > 1 ? $"{lose}, or any {Count(members, "member")}." : $"{lose}.";
    }

    private static string Reason(Configuration configuration, IReadOnlyList<MemberId> fatalMembers)
    {
        int voters = configuration.Voters.Count();
        if (voters == 0)
        {
            return "the cluster has no voter";
        }

        if (fatalMembers.Count == 0)
        {
            // Writes fail although nothing is lost. Only the goal of two datacenters can cause that.
            return "commits need two datacenters, and all voters stand in one";
        }

        string name = configuration.Find(fatalMembers[0])?.Name ?? fatalMembers[0].ToString();
        return voters == 1 ? $"{name} is the only voter" : $"without {name} nothing can be committed";
    }

    private static string Count(int count, string noun) => $"{Word(count)} {noun}{(count == 1 ? "" : "s")}";

    public static string Word(int count) =>
        count < Words.Length ? Words[count] : count.ToString(System.Globalization.CultureInfo.InvariantCulture);
}
