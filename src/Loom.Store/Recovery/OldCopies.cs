namespace Loom.Administration;

/// <summary>
/// Finds surviving directories that are old copies, and so may lack writes that their member has acknowledged (rules E1
/// and S8). Such a directory looks healthy on its own, and only a comparison with another directory reveals it.
/// </summary>
internal static class OldCopies
{
    /// <summary>
    /// Returns the same directories in the same order, with a <see cref="LoomSurvivor.Problem"/> set on each old copy.
    /// </summary>
    public static LoomSurvivor[] Mark(IReadOnlyCollection<LoomSurvivor> survivors) =>
        [
            .. survivors.Select(one =>
                one with
                {
                    Problem = one.Problem
                        ?? survivors.Select(other => ProblemOf(one, other)).FirstOrDefault(why => why is not null),
                }
            ),
        ];

    private static string? ProblemOf(LoomSurvivor one, LoomSurvivor other)
    {
        string witness = $"{other.Path} on {other.Machine}";
        return LacksStart(one, other)
                ? $"It is an old copy, or its report is old: {witness} knows a start of {one.Name} that it lacks."
            : LacksEntries(one, other)
                ? $"It is an old copy, or its report is old: {witness} is of the same member, and holds more."
            : IsNotPinned(one, other)
                ? $"It has never had a vote: {witness} knows {one.Name} with another data directory."
            : null;
    }

    private static bool LacksStart(LoomSurvivor one, LoomSurvivor other) =>
        one.Starts is { } own && other.Starts is { } known && known.Met.Append(known.Last).Any(own.Lacks);

    private static bool LacksEntries(LoomSurvivor one, LoomSurvivor other) =>
        one.Member == other.Member && (one.LastTerm, one.LastIndex).CompareTo((other.LastTerm, other.LastIndex)) < 0;

    /// <summary>
    /// Returns whether the configuration in <paramref name="other"/> ties the member of <paramref name="one"/> to a
    /// different data directory. That happens when two directories have joined as the same member, and both have its
    /// id. Only voters are checked, because only for a voter is that tie surely committed.
    /// </summary>
    private static bool IsNotPinned(LoomSurvivor one, LoomSurvivor other) =>
        one.Starts is { } own
        && other.KnowsMembers
        && other.Configuration?.Find(one.Member) is { Role: MemberRole.Voter } voter
        && voter.Incarnation != own.Last.Incarnation;
}
