using Loom.Store.Inspection;
using Loom.Store.Model;

namespace Loom.Server.Cli.Diagnosis;

/// <summary>What <c>loom status</c> says during an upgrade, until the feature level has risen.</summary>
internal static class UpgradeLine
{
    /// <summary>An upgrade that is not finished: which members are left, or how it ends. Null: there is none.</summary>
    /// <param name="newest">The view of the newest leader, or of a member that follows it.</param>
    /// <param name="responses">What each member says that responds.</param>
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
    /// The newest version that a member speaks with one of those that respond, itself included. 0: none of them knows.
    /// </summary>
    public static int VersionOf(ClusterMember member, IEnumerable<MemberReport> responses) =>
        responses
            .SelectMany(response => response.Members)
            .Where(seen => seen.Id == member.Id)
            .Select(seen => seen.ProtocolVersion)
            .DefaultIfEmpty()
            .Max();
}
