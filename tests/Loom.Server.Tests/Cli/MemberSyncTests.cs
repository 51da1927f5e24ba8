using Loom.Server.Cli;
using Loom.Server.Cli.Cluster;
using Loom.Store.Inspection;
using MemberChange = Loom.Client.Protos.Admin.MemberChange;

namespace Loom.Server.Tests.Cli;

/// <summary>Which changes a list leads to. The first letter of a name is its datacenter, and a capital one votes.</summary>
internal sealed class MemberSyncTests
{
    [TestCase("A0 a1 B0", "A0 a1 B0", "")]
    [TestCase("A0 B0", "A0 a1 B0 B1", "add a1 standby, add B1 standby")]
    [TestCase("A0 a1 B0", "A0 B0", "remove a1")]
    [TestCase("b0 B1 a0 A1", "a0 b0", "promote b0, promote a0, remove B1, remove A1")]
    [TestCase("A0 A0 B0", "A0 B0", "", Description = "a member that lost its disk is listed twice")]
    public void Each_datacenter_keeps_its_votes(string members, string listed, string changes) =>
        Assert.That(Changes(members, listed), Is.EqualTo(changes));

    [TestCase("A0 B0 b1", "B0 b1")]
    [TestCase("A0 A1 a2", "a2")]
    [TestCase("A0 B0", "x0 y0")]
    public void A_list_without_a_successor_for_a_voter_is_refused(string members, string listed) =>
        Assert.That(
            () => Changes(members, listed),
            Throws.TypeOf<CommandException>().With.Message.Contains("lacks the voter A")
        );

    [TestCase("east", "http://b:1", "has a at http://b:1, and the cluster has it at http://a:1")]
    [TestCase("east", "https://a:1", "has a at https://a:1")]
    [TestCase("west", "http://a:1", "datacenter 'west', and the cluster has it in 'east'")]
    public void A_member_in_another_place_is_not_called_the_same(string datacenter, string url, string says) =>
        Assert.That(
            () =>
                MemberSync.Changes(
                    [new InitialMember("a", datacenter, MemberRole.Voter, [url])],
                    [
                        new ClusterMember
                        {
                            Name = "a",
                            Datacenter = "east",
                            Role = "voter",
                            PeerUrls = ["http://a:1"],
                        },
                    ]
                ),
            Throws.TypeOf<CommandException>().With.Message.Contains(says)
        );

    private static string Changes(string members, string listed)
    {
        string[] names = members.Split(' ');
        MemberChange[] changes = MemberSync.Changes(
            [
                .. listed
                    .Split(' ')
                    .Select(name => new InitialMember(name, PlaceOf(name), MemberRole.Voter, [$"http://{name}:1"])),
            ],
            [
                .. names.Select(
                    (name, i) =>
                        new ClusterMember
                        {
                            Id = (ulong)i,
                            Name = name,
                            Datacenter = PlaceOf(name),
                            PeerUrls = [$"http://{name}:1"],
                            Role = char.IsUpper(name[0]) ? "voter" : "standby",
                        }
                ),
            ]
        );
        return string.Join(
            ", ",
            changes.Select(one => one.Kind == "add" ? $"add {one.Name} {one.Role}" : $"{one.Kind} {names[one.Id]}")
        );
    }

    private static string PlaceOf(string name) => name[..1].ToUpperInvariant();
}
