using Loom.Store.Inspection;
using Loom.Store.Model;

namespace Loom.Server.Cli.Diagnosis;

/// <summary>
/// Builds the line that <c>loom status</c> shows during an upgrade, until the feature level has been raised.
/// </summary>
internal static class UpgradeLine
{
    /// <summary>
    /// Returns a line that says which members still run the old version, or how to finish the upgrade. Returns null if
    /// no upgrade is under way.
    /// </summary>
    /// <param name="newest">The report of the newest leader, or of a member that follows it.</param>
    /// <param name="responses">The reports of all members that responded.</param>
    public static string? Of(MemberReport newest, IReadOnlyList<MemberReport> responses)
    {
        int[] versions = [.. newest.Members.Select(member => VersionOf(member, responses))];
        string[] old =
        [
            .. newest
                .Members.Zip(versions)
                .Where(pair => pair.Second > 0 && pair.Second < versions.Max())
                .Select(pair => pair.First.Name),
        ];
        return old.Length > 0
                ? $"The feature level can rise only when {string.Join(", ", old)} {(old.Length == 1 ? "runs" : "run")} the newer version of Loom, too."
            : LevelAdvice.Possible(responses) is { } level
                ? $"{LevelAdvice.Describe(level, responses)} {NodeErrors.NoWayBack} To use the new features, run: loom config set feature-level {level}"
            : null;
    }

    /// <summary>
    /// Returns the highest protocol version that a member speaks with any member that responded, itself included.
    /// Returns 0 if none of them knows.
    /// </summary>
    public static int VersionOf(ClusterMember member, IEnumerable<MemberReport> responses) =>
        responses
            .SelectMany(response => response.Members)
            .Where(seen => seen.Id == member.Id)
            .Select(seen => seen.ProtocolVersion)
            .DefaultIfEmpty()
            .Max();
}
