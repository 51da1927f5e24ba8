using Loom.Raft.Consensus;
using Loom.Raft.Model;
using Loom.Raft.Tests.Consensus;
using Loom.Raft.Topology;
using NUnit.Framework;

namespace Loom.Raft.Tests.Topology;

/// <summary>Member 1 leads, its log ends at 6000, and other members join.</summary>
[TestFixture]
public sealed class PromotionTests
{
    private const long Second = 1_000_000_000;
    private const long Now = 1000 * Second;

    [TestCase("1v 2v 3v 4s 5l", "", null, TestName = "no member joins")]
    [TestCase("1v 2v 4j", "4:6000", "1v 2v 4v", TestName = "one has caught up")]
    [TestCase("1v 2v 4j", "4:5000", "1v 2v 4v", TestName = "a thousand entries behind")]
    [TestCase("1v 2v 4j", "4:4999", null, TestName = "further behind")]
    [TestCase("1v 2v 4j", "", null, TestName = "never heard")]
    [TestCase("1v 2j 3j", "2:6000 3:6000", "1v 2v 3v", TestName = "two at once")]
    [TestCase("1v 2j 3j", "2:6000 3:100", null, TestName = "one waits for the other: two voters tolerate nothing")]
    [TestCase("1v 2v 3j 4j", "3:6000 4:100", "1v 2v 3v 4j", TestName = "three voters are better than two")]
    public void A_joining_member_becomes_a_voter(string members, string heard, string? after) =>
        Assert.That(Next(members, heard, readySince: Now), Is.EqualTo(after));

    [Test]
    public void A_member_that_is_ready_does_not_wait_for_ever() =>
        Assert.That(Next("1v 2j 3j", "2:6000", Now - Promotion.Timeout), Is.EqualTo("1v 2v 3j"));

    [Test]
    public void A_member_that_is_silent_now_is_not_promoted() =>
        Assert.That(Next("1v 2v 4j", "4:6000", readySince: Now, heardAt: Now - Second), Is.Null);

    [Test]
    public void A_member_that_has_not_heard_of_its_place_is_not_promoted() =>
        Assert.That(Next("1v 2v 4j", "4:5900", readySince: Now, changedAt: 5901), Is.Null);

    private static string? Next(
        string members,
        string heard,
        long readySince,
        long heardAt = Now,
        long changedAt = 4000
    ) =>
        Promotion.Next(
            new ConfigurationAt(changedAt, Configurations.Parse(members.Split(' '))),
            [.. heard.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(word => View(word, heardAt))],
            lastIndex: 6000,
            readySince,
            electionTimeout: Second,
            Now
        )
            is { } change
            ? Configurations.Format(change.Configuration)
            : null;

    private static PeerView View(string word, long heardAt)
    {
        string[] parts = word.Split(':');
        long match = long.Parse(parts[1], System.Globalization.CultureInfo.InvariantCulture);
        return new PeerView(
            new MemberId(ulong.Parse(parts[0], System.Globalization.CultureInfo.InvariantCulture)),
            match,
            match + 1,
            heardAt,
            0,
            Replicating: true,
            NeedsSnapshot: false,
            Forgot: false
        );
    }
}
