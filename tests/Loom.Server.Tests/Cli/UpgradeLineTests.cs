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
                left is null ? Is.Null : Does.Contain($"use version 5 of their protocol until {left} the newer version")
            );
        }
    }

    private static MemberReport Answer(string versions)
    {
        string[] names = ["east", "west", "south"];
        return new MemberReport
        {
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
                                ProtocolVersion = int.Parse(version, CultureInfo.InvariantCulture),
                            }
                    ),
            ],
        };
    }
}
