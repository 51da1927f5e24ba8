using System.CommandLine;
using Loom.Platform;
using Loom.Store.Inspection;
using Loom.Store.Options;
using MemberChange = Loom.Client.Protos.Admin.MemberChange;

namespace Loom.Server.Cli.Cluster;

/// <summary>
/// Defines <c>loom member sync</c>, which adds and removes members until their names match a list. It is for tools that
/// know only the desired state. It never changes how many votes a datacenter has, so a wrong list cannot take the
/// quorum away.
/// </summary>
internal static class MemberSync
{
    public static Command Create(CommandLineOptions common)
    {
        Command command = new(
            "sync",
            "Add the missing members of a list as standbys, and remove all others; each datacenter keeps its votes"
        );
        Argument<string> list = command.Argument<string>(
            "list",
            "all members, as --initial-cluster takes them; their roles are ignored"
        );
        new MemberChangeCommand(common, command) { NeedsNewestMembers = true }.SetAction(
            (parsed, members) => Changes(InitialClusterText.Parse("the list", parsed.GetValue(list)!), members.All)
        );
        return command;
    }

    /// <summary>
    /// Returns the changes that make the members match the list. Missing members are added as standbys, and each voter
    /// that leaves is replaced by a standby of its datacenter.
    /// </summary>
    /// <exception cref="CommandException">A voter is not listed, and no listed standby can take its vote. Or the list
    /// gives a member another datacenter or address than it has.</exception>
    public static MemberChange[] Changes(IReadOnlyList<InitialMember> listed, IReadOnlyList<ClusterMember> members)
    {
        foreach (InitialMember one in listed)
        {
            RequireSamePlace(one, [.. members.Where(member => member.Name == one.Name)]);
        }

        ClusterMember[] leaving = [.. members.Where(member => listed.All(one => one.Name != member.Name))];

        // Prefer a standby that is connected, because the leader refuses one that has not caught up.
        List<ClusterMember> spare =
        [
            .. members
                .Except(leaving)
                .Where(m => m.Role is "standby" or "suspended")
                .OrderByDescending(m => m.Connected),
        ];
        return
        [
            .. from one in listed
            where members.All(member => member.Name != one.Name)
            select new MemberChange
            {
                Kind = "add",
                Name = one.Name,
                Datacenter = one.Datacenter,
                Role = "standby",
                PeerUrls = { one.PeerUrls },
            },
            .. leaving
                .Where(m => m is { Role: "voter", Change: not (ClusterMember.Leaving or ClusterMember.LosingVote) })
                .Select(voter => new MemberChange { Kind = "promote", Id = Successor(voter, spare).Id }),
            .. leaving.Select(member => new MemberChange { Kind = "remove", Id = member.Id }),
        ];
    }

    /// <summary>
    /// Throws if the list gives an existing member another datacenter or address, because only the member itself can
    /// prove a new address. Several members may have the name, because one that lost its disk is listed twice.
    /// </summary>
    private static void RequireSamePlace(InitialMember listed, ClusterMember[] named)
    {
        if (named is not [var first, ..])
        {
            return;
        }

        if (listed.Datacenter.Length > 0 && named.All(member => member.Datacenter != listed.Datacenter))
        {
            throw CommandException.Failure(
                $"the list puts {listed.Name} into the datacenter '{listed.Datacenter}', and the cluster has it in '{first.Datacenter}'. Nothing was changed",
                "correct the list, or list a member of another name in its place"
            );
        }

        if (!named.Any(member => Urls(member.PeerUrls).SetEquals(Urls(listed.PeerUrls))))
        {
            throw CommandException.Failure(
                $"the list has {listed.Name} at {string.Join(',', listed.PeerUrls)}, and the cluster has it at {string.Join(',', first.PeerUrls)}. Nothing was changed",
                $"correct the list, or start {listed.Name} at the new address with its data directory; the cluster then records it"
            );
        }

        static HashSet<Uri> Urls(IEnumerable<string> urls) => [.. urls.Select(url => new Uri(url))];
    }

    private static ClusterMember Successor(ClusterMember voter, List<ClusterMember> spare)
    {
        ClusterMember successor = spare.Find(standby => standby.Datacenter == voter.Datacenter)
            ?? throw CommandException.Failure(
                $"the list lacks the voter {voter.Name}, and has no standby in {voter.Datacenter} that could take its vote. Nothing was changed",
                $"correct the list, or first move the vote: loom member replace {ShellWord.Of(voter.Name)} NEW"
            );
        spare.Remove(successor);
        return successor;
    }
}
