using Loom.Store.Inspection;

namespace Loom.Server.Cli.Diagnosis;

/// <summary>What <c>loom status</c> says while the members run different versions of Loom.</summary>
internal static class UpgradeLine
{
    /// <summary>An upgrade that is not finished: who is left, and what the cluster speaks until then. Null: there is none.</summary>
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
        return old.Length == 0
            ? null
            : $"The members use version {versions.Where(version => version > 0).Min()} of their protocol until {string.Join(", ", old)} {(old.Length == 1 ? "runs" : "run")} the newer version of Loom, too.";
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
