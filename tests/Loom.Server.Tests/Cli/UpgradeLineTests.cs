using System.Globalization;
using Loom.Server.Cli.Diagnosis;
using Loom.Store.Inspection;

namespace Loom.Server.Tests.Cli;

[TestFixture]
internal sealed class UpgradeLineTests
{
    /// <summary>The members east, west and south, of which only some say which version they hear.</summary>
    [TestCase("6 5 5, 0 0 0, 0 0 0", "west, south run")]
    [TestCase("6 6 5, 6 6 5, 0 0 0", "south runs")]
    [TestCase("6 6 6, 6 6 6, 6 6 6", null)]
    [TestCase("0 0 0, 0 0 0, 0 0 0", null)]
    public void The_members_that_are_left_are_named_whichever_is_asked(string heard, string? left)
    {
        MemberReport[] responses = [.. heard.Split(", ").Select(Answer)];
        foreach (MemberReport asked in responses)
        {
            Assert.That(
                UpgradeLine.Of(asked, responses),
                left is null ? Is.Null : Does.Contain($"can rise only when {left} the newer version")
            );
        }
    }

    [TestCase(true, 0, "and the cluster has level 5. A raise cannot be undone.")]
    [TestCase(true, 6, "run: loom config set feature-level 6")]
    [TestCase(true, 5, "Upgrade the older observers of east before a raise.")]
    [TestCase(false, 0, null)]
    public void A_raise_is_offered_with_its_cost_once_all_members_are_there(bool isThere, int observers, string? text)
    {
        MemberReport east = Answer("6 6 6") with { Name = "east", FeatureLevel = 5, ObserverLevel = observers };
        east.Members[2].Connected = isThere;
        Assert.That(UpgradeLine.Of(east, [east]), text is null ? Is.Null : Does.Contain(text));
    }

    private static MemberReport Answer(string versions)
    {
        string[] names = ["east", "west", "south"];
        return new MemberReport
        {
            FeatureLevel = 6,
            Members =
            [
                .. versions
                    .Split(' ')
                    .Select(
                        (version, i) =>
                            new ClusterMember
                            {
                                Id = (ulong)i + 1,
                                Name = names[i],
                                Connected = true,
                                ProtocolVersion = int.Parse(version, CultureInfo.InvariantCulture),
                            }
                    ),
            ],
        };
    }
}
