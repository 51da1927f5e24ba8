using System.Text.RegularExpressions;
using Loom.Raft.Quorums;

namespace Loom.Raft.Tests.Topology;

/// <summary>
/// Reads what people are told of further losses, and tries every loss that it allows, with the quorum that the cluster
/// counts with.
/// </summary>
internal sealed partial class LossClaims(
    Configuration configuration,
    IReadOnlyCollection<MemberId> lost,
    IReadOnlyCollection<CutLink> cuts
)
{
    private static readonly string[] Words = ["no", "one", "two", "three", "four", "five", "six", "seven"];

    private readonly CommitQuorum quorum = new(configuration);
    private readonly MemberId[] voters = [.. configuration.Voters.Union(configuration.OutgoingVoters)];

    /// <summary>The first loss that the sentence gets wrong; null: it is true.</summary>
    public string? Refute(string sentence) =>
        sentence.Contains(" count now", StringComparison.Ordinal)
        || sentence.Contains("do not hear each other", StringComparison.Ordinal)
            ? RefuteNow(sentence)
            : RefuteWhole(sentence, cuts);

    private string? RefuteNow(string sentence) =>
        sentence.Contains("No write can be committed now.", StringComparison.Ordinal)
            ? (Survives(lost, []) ? "it can be" : null)
        : sentence.Contains("can stop all writes", StringComparison.Ordinal)
            ? (voters.All(voter => Survives([.. lost, voter], cuts)) ? "no voter is needed" : null)
        : MoreVoters().Match(sentence) is { Success: true } match
            ? Fatal(voters, Number(match, "count"), [.. lost], cuts)
        : $"not understood: {sentence}";

    private string? RefuteWhole(string sentence, IReadOnlyCollection<CutLink> across)
    {
        if (sentence.StartsWith("No failure can be survived", StringComparison.Ordinal))
        {
            return voters.All(voter => Survives([voter], across)) ? "no voter is needed" : null;
        }

        if (Members().Match(sentence) is { Success: true } members)
        {
            string? wrong = Fatal(
                [.. configuration.Members.Select(m => m.Id).Union(voters)],
                Number(members, "count"),
                [],
                across
            );
            if (wrong is not null)
            {
                return wrong;
            }
        }

        if (NotDatacenter().Match(sentence) is { Success: true } not)
        {
            return Survives(Of(not.Groups["name"].Value), across) ? $"{not.Groups["name"].Value} may be lost" : null;
        }

        if (WholeDatacenters().Match(sentence) is { Success: true } datacenters)
        {
            string[] names = [.. configuration.Members.Select(m => m.Datacenter).Distinct()];
            int more = datacenters.Groups["more"].Success ? Number(datacenters, "more") : 0;
            return Sets(names, Number(datacenters, "count"))
                .Select(set => Fatal(voters, more, [.. set.SelectMany(Of)], across))
                .FirstOrDefault(wrong => wrong is not null);
        }

        return Members().IsMatch(sentence) ? null : $"not understood: {sentence}";
    }

    private string? Fatal(MemberId[] things, int count, MemberId[] already, IReadOnlyCollection<CutLink> across) =>
        Sets(things, count)
            .Where(set => !Survives([.. already, .. set], across))
            .Select(set => $"without {string.Join(' ', already)} and {string.Join(' ', set)} nothing can be written")
            .FirstOrDefault();

    private MemberId[] Of(string datacenter) =>
        [.. configuration.Members.Where(m => m.Datacenter == datacenter).Select(m => m.Id)];

    /// <summary>Some voters that all hear each other are a quorum.</summary>
    private bool Survives(IReadOnlyCollection<MemberId> gone, IReadOnlyCollection<CutLink> across)
    {
        MemberId[] left = [.. voters.Except(gone)];
        return Enumerable
            .Range(0, left.Length + 1)
            .SelectMany(size => Sets(left, size))
            .Any(set =>
                !across.Any(cut => set.Contains(cut.One) && set.Contains(cut.Other))
                && quorum.Reached([.. quorum.Ids.ToArray().Select(id => set.Contains(id) ? 1L : 0L)]) >= 1
            );
    }

    private static IEnumerable<T[]> Sets<T>(T[] things, int size) =>
        Enumerable
            .Range(0, 1 << things.Length)
            .Where(bits => int.PopCount(bits) == size)
            .Select(bits => things.Where((_, i) => (bits & (1 << i)) != 0).ToArray());

    private static int Number(Match match, string group) => Array.IndexOf(Words, match.Groups[group].Value);

    [GeneratedRegex(@"You can lose any (?<count>\w+)( more)? voters?\.")]
    private static partial Regex MoreVoters();

    [GeneratedRegex(@"any (?<count>\w+) members?\b")]
    private static partial Regex Members();

    [GeneratedRegex(@"but not datacenter (?<name>\w+)\.")]
    private static partial Regex NotDatacenter();

    [GeneratedRegex(@"any (?<count>\w+) datacenters?( plus (?<more>\w+) more)?")]
    private static partial Regex WholeDatacenters();
}
