using Loom.Raft.Model;
using Loom.Raft.Topology;

namespace Loom.Raft;

/// <summary>
/// Computes which further failures the cluster survives, given the members and links that are down today.
/// <see cref="PlacementSentence"/> says the same for a cluster in which all members are up.
/// </summary>
internal static class FurtherLosses
{
    /// <summary>Returns a text for the operator that says which further failures the cluster survives.</summary>
    /// <param name="configuration">The configuration in force.</param>
    /// <param name="lost">The members that are unavailable now.</param>
    /// <param name="noQuorum">True if there is no leader with a quorum, so that writes have already stopped.</param>
    /// <param name="cuts">The pairs of members that do not hear each other. Without the leader, they may be unable to
    /// form a quorum.</param>
    public static string Sentence(
        Configuration configuration,
        IReadOnlyCollection<MemberId> lost,
        bool noQuorum,
        params IReadOnlyCollection<CutLink> cuts
    )
    {
        if (noQuorum)
        {
            return "No quorum on this member: its writes and linearizable reads wait for a majority of the voters. The others may be working, so ask them. Start those that have stopped, or repair their connections.";
        }

        MemberId[] voters = [.. configuration.Voters.Union(configuration.OutgoingVoters)];
        string[] missing = [.. voters.Where(lost.Contains).Select(NameOf)];
        CutLink? cut = cuts.FirstOrDefault(link =>
            voters.Except(lost).Contains(link.One) && voters.Except(lost).Contains(link.Other)
        );
        if (missing.Length == 0 && cut is null)
        {
            return PlacementSentence.Of(configuration);
        }

        string away =
            missing.Length == 0
                ? ""
                : $"{string.Join(", ", missing)} {(missing.Length == 1 ? "does" : "do")} not count now: cut off from the leader, or behind. ";
        string apart = cut is null ? "" : $"{NameOf(cut.One)} and {NameOf(cut.Other)} do not hear each other. ";
        return $"{away}{apart}{Left(configuration, lost, cuts, missing.Length > 0 ? " more" : "")}";

        string NameOf(MemberId id) => ShownMembers.Of(configuration).Find(id)?.Name ?? id.ToString();
    }

    /// <summary>
    /// The status text that replaces the list of survivable failures while there is no leader, when it is not yet known
    /// which members the next leader will hear.
    /// </summary>
    internal const string WhileElecting = "No member leads now: writes wait for an election.";

    /// <summary>
    /// Returns whether the remaining members can elect a leader and commit. It uses the same quorum as the consensus
    /// core.
    /// </summary>
    /// <param name="configuration">The configuration in force.</param>
    /// <param name="lost">The members of any role that are unavailable now.</param>
    public static bool CanCommit(Configuration configuration, IReadOnlyCollection<MemberId> lost)
    {
        return new LossSearch(configuration).Survives(lost);
    }

    /// <summary>
    /// Returns how many further voters may fail, whichever they are, while the rest can still elect and commit. It uses
    /// the same quorum as the consensus core. The result is also zero if too many are already lost.
    /// </summary>
    /// <param name="configuration">The configuration in force.</param>
    /// <param name="lost">The members of any role that are unavailable now.</param>
    /// <param name="cuts">The pairs of members that do not hear each other.</param>
    public static int OfVoters(
        Configuration configuration,
        IReadOnlyCollection<MemberId> lost,
        params IReadOnlyCollection<CutLink> cuts
    )
    {
        return Math.Max(0, Further(configuration, lost, cuts));
    }

    private static string Left(
        Configuration configuration,
        IReadOnlyCollection<MemberId> lost,
        IReadOnlyCollection<CutLink> cuts,
        string more
    ) =>
        Further(configuration, lost, cuts) switch
        {
            < 0 when !CanCommit(configuration, lost) => "No write can be committed now.",
            // A negative number here means that the leader has a quorum, but no other member would have one.
            <= 0 => $"The loss of one{more} voter can stop all writes.",
            int further =>
                $"You can lose any {PlacementSentence.Word(further)}{more} {(further == 1 ? "voter" : "voters")}.",
        };

    private static int Further(
        Configuration configuration,
        IReadOnlyCollection<MemberId> lost,
        IReadOnlyCollection<CutLink> cuts
    )
    {
        LossSearch losses = new(configuration);
        MemberId[] left = [.. configuration.Voters.Union(configuration.OutgoingVoters).Except(lost)];
        CutLink[] open = [.. cuts.Where(cut => left.Contains(cut.One) && left.Contains(cut.Other))];

        // With broken links, the voters of a datacenter are not interchangeable, so try each set of losses. No cluster
        // within today's limits survives a larger set than these.
        return open.Length == 0
            ? losses.FatalMembers(lost).Length - 1
            : Enumerable
                .Range(0, (ConfigurationLimits.MaxVoters / 2) + 1)
                .TakeWhile(size => SetsOf(left, size).All(set => Survives(losses, [.. lost, .. set], open)))
                .Count() - 1;
    }

    /// <summary>
    /// Returns whether a quorum is left whose voters all hear each other. Of two voters that do not, only one can
    /// count.
    /// </summary>
    private static bool Survives(LossSearch losses, MemberId[] lost, CutLink[] cuts) =>
        losses.Survives(lost)
        && (
            Array.Find(cuts, cut => !lost.Contains(cut.One) && !lost.Contains(cut.Other)) is not { } open
            || Survives(losses, [.. lost, open.One], cuts)
            || Survives(losses, [.. lost, open.Other], cuts)
        );

    private static IEnumerable<MemberId[]> SetsOf(MemberId[] voters, int size) =>
        size == 0
            ?
            [
                [],
            ]
            : voters.SelectMany(
                (one, at) => SetsOf(voters[(at + 1)..], size - 1).Select(rest => (MemberId[])[one, .. rest])
            );
}
