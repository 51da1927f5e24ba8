namespace Loom.Raft.Topology;

/// <summary>Explains to an operator why the cluster could not write after a certain loss.</summary>
internal static class CounterExample
{
    /// <summary>
    /// Returns a text such as "without datacenter east and member west1, 2 of 5 voters are left, and a write needs 3".
    /// </summary>
    /// <param name="configuration">The configuration that suffers the loss.</param>
    /// <param name="missing">The members that are already unavailable.</param>
    /// <param name="loss">What is lost in addition. It must be enough to stop all writes.</param>
    public static string Of(Configuration configuration, IReadOnlyCollection<MemberId> missing, Loss loss)
    {
        string[] lost =
        [
            .. loss.Datacenters.Select(d => $"datacenter {d}"),
            .. loss.Members.Select(m => $"member {NameOf(m)}"),
        ];
        string without = lost.Length == 0 ? "" : $"without {Listed(lost)}, ";
        string[] away = [.. configuration.Voters.Where(missing.Contains).Select(NameOf)];
        string today = away.Length == 0 ? "" : $" ({Listed(away)} {(away.Length == 1 ? "does" : "do")} not count now)";
        return without + Left(configuration, IsLost) + today;

        string NameOf(MemberId id) => configuration.Find(id)?.Name ?? id.ToString();

        bool IsLost(Member member) =>
            missing.Contains(member.Id)
            || loss.Members.Contains(member.Id)
            || loss.Datacenters.Contains(member.Datacenter);
    }

    private static string Left(Configuration configuration, Func<Member, bool> isLost)
    {
        int voters = configuration.Voters.Count();
        int left = configuration.Members.Count(m => m.Role == MemberRole.Voter && !isLost(m));
        int needed = (voters / 2) + 1;
        return voters == 0 ? "the cluster has no voter"
            : left < needed
                ? $"{left} of {voters} {(voters == 1 ? "voter" : "voters")} {(left == 1 || voters == 1 ? "is" : "are")} left, and a write needs {needed}"
            : configuration.IsJoint ? "too few of the voters that are being replaced are left"
            : "all voters that are left stand in one datacenter, and a write needs two";
    }

    public static string Listed(string[] names) =>
        names.Length == 1 ? names[0] : $"{string.Join(", ", names[..^1])} and {names[^1]}";
}
