using System.Globalization;
using System.IO.Hashing;
using System.Text;

namespace Loom.Raft.Model;

/// <summary>
/// Turns the operator's list of members into the first configuration of a cluster, and derives member ids and hashes
/// from it. Each member derives the same values from the same list (rule N5).
/// </summary>
/// <remarks>
/// <para>A member's id is a hash of the cluster token and its name. So all members know the order and the quorums of
/// the initial configuration before they have heard each other.</para>
/// <para>An id must belong to one life of one data directory, or an emptied member could vote twice (rule E1). The
/// <i>incarnation</i> ensures that. It is a random number that a directory flushes before its first response, and that
/// the configuration records (pins). A member that comes back with an emptied directory derives the same id, but has
/// another incarnation. So it joins under another id, whose hash includes the incarnation.</para>
/// <para>Client URLs are not part of the initial configuration, because they may change between two starts. The leader
/// adds them in an entry of its own once it has heard them.</para>
/// </remarks>
internal static class InitialConfiguration
{
    public static MemberId IdOf(string token, string name)
    {
        ulong hash = XxHash64.HashToUInt64(Encoding.UTF8.GetBytes($"loom member\n{token}\n{name}"));
        return new MemberId(hash == 0 ? 1 : hash);
    }

    /// <summary>
    /// Returns the id for a directory that joins a cluster which knows its name with another directory (rule E1). No
    /// vote was ever given under this id, because it depends on the incarnation, which was drawn for this directory.
    /// </summary>
    public static MemberId RejoinIdOf(string token, string name, ulong incarnation)
    {
        ulong hash = XxHash64.HashToUInt64(
            Encoding.UTF8.GetBytes(
                string.Create(CultureInfo.InvariantCulture, $"loom member\n{token}\n{name}\n{incarnation:x16}")
            )
        );
        return new MemberId(hash == 0 ? 1 : hash);
    }

    public static ulong TokenHash(string token) =>
        XxHash64.HashToUInt64(Encoding.UTF8.GetBytes($"loom token\n{token}"));

    /// <summary>Returns the list of members in the options as a configuration that pins no incarnation yet.</summary>
    /// <param name="options">The options that hold the list.</param>
    /// <param name="token">The cluster token of the data directory, which may have learned one that the options lack.
    /// Null selects the token of the options.</param>
    /// <exception cref="RaftException">The list contradicts itself or the options. The code is CannotOpen.</exception>
    public static Configuration Of(RaftNodeOptions options, string? token = null)
    {
        IReadOnlyList<InitialMember> listed =
            options.InitialCluster.Count > 0
                ? options.InitialCluster
                : [new InitialMember(options.Name, options.Datacenter ?? options.Name, MemberRole.Voter, [])];
        List<string> errors = Errors(listed, options);
        if (errors.Count > 0)
        {
            throw Cannot(string.Join(" ", errors));
        }
        Member[] members =
        [
            .. listed
                .Select(m => new Member(
                    IdOf(token ?? options.ClusterToken, m.Name),
                    0,
                    m.Name,
                    m.Datacenter,
                    // A list for joining may name learners. Their true roles come from the cluster.
                    m.Role == MemberRole.Standby
                        ? m.Role
                        : MemberRole.Voter,
                    [.. m.PeerUrls],
                    []
                ))
                .OrderBy(m => m.Id),
        ];
        if (
            members.Zip(members.Skip(1)).FirstOrDefault(pair => pair.First.Id == pair.Second.Id) is
            ({ } first, { } second)
        )
        {
            throw Cannot($"The names '{first.Name}' and '{second.Name}' hash to one id: rename one of them.");
        }
        Configuration initial = new(options.PlacementGoal, members, []);

        // A member that only joins forms nothing with its list. The list that etcdctl prints shows standbys as voters.
        Configuration counted = options.JoinOnly
            ? initial with
            {
                Members = [.. members.Select(m => m with { Role = MemberRole.Standby })],
            }
            : initial;
        return ConfigurationLimits.Exceeded(counted) is { } excess
            ? throw Cannot($"InitialCluster is too large: {excess}.")
            : initial;
    }

    /// <summary>
    /// Returns one sentence for each way in which the list contradicts itself or the other options. Each names the fix.
    /// </summary>
    public static List<string> Errors(IReadOnlyList<InitialMember> listed, RaftNodeOptions options)
    {
        List<string> errors = [];
        if (
            options.PlacementGoal == PlacementGoal.TwoDatacenters
            && listed
                .Where(m => m.Role == MemberRole.Voter)
                .Select(m => m.Datacenter)
                .Distinct(StringComparer.Ordinal)
                .Count() < 2
        )
        {
            errors.Add(
                "PlacementGoal is TwoDatacenters, and not two datacenters have a voter: put a voter into another one, or use Majority."
            );
        }
        InitialMember? self = listed.FirstOrDefault(m => m.Name == options.Name);
        if (self is null)
        {
            errors.Add(
                $"InitialCluster does not name this member '{options.Name}', it lists {string.Join(", ", listed.Select(m => m.Name))}: if this server is one of these, set Name. "
                    + $"A further server is an observer: leave its InitialCluster empty, and set Seeds to {string.Join(',', listed.SelectMany(m => m.PeerUrls))}."
            );
        }
        else if (options.Datacenter is { } datacenter && datacenter != self.Datacenter)
        {
            errors.Add(
                $"Datacenter is '{datacenter}', but InitialCluster says '{self.Datacenter}' for '{self.Name}': make them agree."
            );
        }
        errors.AddRange(
            listed
                .GroupBy(m => m.Name, StringComparer.Ordinal)
                .Where(g => g.Count() > 1)
                .Select(g => $"InitialCluster names '{g.Key}' twice: names are unique.")
        );
        if (listed.Count > 1)
        {
            errors.AddRange(
                listed
                    .Where(m => m.PeerUrls.Count == 0)
                    .Select(m => $"InitialCluster gives '{m.Name}' no peer URL: add one such as http://10.0.0.1:2380.")
            );
        }
        errors.AddRange(
            listed
                .SelectMany(m => m.PeerUrls)
                .GroupBy(u => u, StringComparer.Ordinal)
                .Where(g => g.Count() > 1)
                .Select(g => $"InitialCluster gives the peer URL {g.Key} to two members: each has its own.")
        );
        errors.AddRange(
            listed
                .Where(m => !options.JoinOnly && m.Role is not (MemberRole.Voter or MemberRole.Standby))
                .Select(m =>
                    $"InitialCluster lists '{m.Name}' as {m.Role}: at formation there are voters and standbys."
                )
        );
        if (listed.All(m => m.Role != MemberRole.Voter))
        {
            errors.Add("InitialCluster holds no voter: at least one member must vote.");
        }
        return errors;
    }

    /// <summary>
    /// Returns a hash of the list of members alone, which is the same before and after the incarnations are known.
    /// </summary>
    public static ulong ListHash(Configuration configuration) =>
        XxHash64.HashToUInt64(ConfigurationCodec.Encode(ListOf(configuration)));

    /// <summary>
    /// Returns the list from which a configuration was made: the configuration without incarnations, client URLs and
    /// settings.
    /// </summary>
    public static Configuration ListOf(Configuration configuration) =>
        configuration with
        {
            Members = [.. configuration.Members.Select(m => m with { Incarnation = 0, ClientUrls = [] })],
            ReadLeaseDuration = TimeSpan.Zero,
            FeatureLevel = FeatureLevel.First,
            Settings = ClusterSettings.None,
        };

    /// <summary>
    /// Returns the cluster id. It is a hash of the initial configuration with its incarnations and settings, of the
    /// token, and of <paramref name="origin"/>, which identifies the backup that the cluster starts from. The origin is
    /// 0 for a cluster that starts empty.
    /// </summary>
    public static ulong ClusterId(Configuration initial, string token, ulong origin)
    {
        string suffix =
            origin == 0 ? token : string.Create(CultureInfo.InvariantCulture, $"{token}\nrestored\n{origin:x16}");
        ulong hash = XxHash64.HashToUInt64([.. ConfigurationCodec.Encode(initial), .. Encoding.UTF8.GetBytes(suffix)]);
        return hash == 0 ? 1 : hash;
    }

    /// <summary>
    /// Describes the first difference between the lists of two members. The text names both members, so that it means
    /// the same in the log of either.
    /// </summary>
    public static string Difference(
        string one,
        IReadOnlyList<Member> list,
        string other,
        IReadOnlyList<Member> otherList
    )
    {
        foreach (Member member in list)
        {
            Member? same = otherList.FirstOrDefault(m => m.Name == member.Name);
            if (same is null)
            {
                return $"{one} lists {member.Name}, {other} does not";
            }
            if (Describe(member) != Describe(same))
            {
                return $"{one} has {Describe(member)}, {other} has {Describe(same)}";
            }
        }
        Member? extra = otherList.FirstOrDefault(m => list.All(member => member.Name != m.Name));
        return extra is null ? "the placement goal differs" : $"{other} lists {extra.Name}, {one} does not";
    }

    /// <summary>Returns the members in the syntax in which an operator writes the list in the settings.</summary>
    public static string Text(IEnumerable<Member> members) => string.Join(',', members.Select(Describe));

    private static string Describe(Member member) =>
        $"{member.Name}@{member.Datacenter}{(member.Role == MemberRole.Voter ? "" : "/" + member.Role.ToString().ToLowerInvariant())}={string.Join('|', member.PeerUrls)}";

    private static RaftException Cannot(string why) => RaftException.CannotOpen($"The cluster cannot be formed. {why}");
}
