using Loom.Raft.Model;
using Loom.Raft.Topology;

namespace Loom.Raft;

/// <summary>
/// What may still be lost once some members are: the second question of the placement proof, with today's dead members.
/// </summary>
internal static class FurtherLosses
{
    /// <summary>What may be lost from here on, in words for people.</summary>
    /// <param name="configuration">The configuration in force.</param>
    /// <param name="lost">Members that cannot be counted on now.</param>
    /// <param name="noQuorum">There is no leader with a quorum: nothing more has to be lost.</param>
    /// <param name="cuts">Members that do not hear each other. Without the leader they may form no quorum.</param>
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

        string NameOf(MemberId id) => configuration.Find(id)?.Name ?? id.ToString();
    }

    /// <summary>What is said while no member leads: whom the next leader will hear is not known yet.</summary>
    internal const string WhileElecting = "No member leads now: writes wait for an election.";

    /// <summary>
    /// Whether the members that are left elect and commit, by the quorum that the cluster itself counts with.
    /// </summary>
    /// <param name="configuration">The configuration in force.</param>
    /// <param name="lost">Members that are lost now, or cannot be counted on, of any role.</param>
    public static bool CanCommit(Configuration configuration, IReadOnlyCollection<MemberId> lost)
    {
        return new LossSearch(configuration).Survives(lost);
    }

    /// <summary>
    /// Any so many further voters may be lost while the rest elects and commits, by the quorum that the cluster itself
    /// counts with. Zero also when too many are lost already.
    /// </summary>
    /// <param name="configuration">The configuration in force.</param>
    /// <param name="lost">Members that are lost now, of any role.</param>
    /// <param name="cuts">Members that do not hear each other.</param>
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
            // Less than none: the leader has a quorum, but no other member would have one.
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

        // Cuts make the voters of a datacenter unequal, so each loss is tried. No cluster of today survives more.
        return open.Length == 0
            ? losses.FatalMembers(lost).Length - 1
            : Enumerable
                .Range(0, (ConfigurationLimits.MaxVoters / 2) + 1)
                .TakeWhile(size => SetsOf(left, size).All(set => Survives(losses, [.. lost, .. set], open)))
                .Count() - 1;
    }

    /// <summary>A quorum needs voters that all hear each other: of two that do not, one counts.</summary>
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
