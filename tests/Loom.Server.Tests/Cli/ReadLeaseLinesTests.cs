using Loom.Server.Cli.Diagnosis;
using Loom.Store.Inspection;

namespace Loom.Server.Tests.Cli;

[TestFixture]
internal sealed class ReadLeaseLinesTests
{
    /// <summary>Of the members east and west, only east responds.</summary>
    [TestCase(true, false, "are on, and no member holds one.")]
    [TestCase(true, true, "are held by east.")]
    [TestCase(false, false, "are on, and no member that responded holds one.")]
    [TestCase(false, true, "are held by east, and perhaps by members that did not respond.")]
    public void Only_the_leader_speaks_for_a_member_that_did_not_respond(bool eastLeads, bool eastHolds, string text)
    {
        ClusterMember east = new()
        {
            Id = 1,
            Name = "east",
            HoldsReadLease = eastHolds,
        };
        ClusterMember west = new() { Id = 2, Name = "west" };
        MemberReport own = new()
        {
            LeaderId = eastLeads ? east.Id : west.Id,
            ReadLeaseMilliseconds = 1000,
            Members = [east, west],
        };
        StatusSurvey survey = new(own, [new(east, own), new(west, null)], DueIndex: 0);
        Assert.That(ReadLeaseLines.Of(survey).Single(), Is.EqualTo($"Read leases (1s) {text}"));
    }
}
