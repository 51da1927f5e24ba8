using Loom.Platform;
using Loom.Raft.Model;
using Loom.Raft.Snapshots;
using Loom.Raft.Topology;
using Loom.Raft.Transport;
using NUnit.Framework;

namespace Loom.Raft.Tests.Bootstrap;

/// <summary>Members of two versions in one cluster, without sockets (0030).</summary>
[NonParallelizable]
public sealed class FeatureLevelTests
{
    private static readonly ProtocolRange Old = new(FeatureLevel.First, FeatureLevel.First);

    private static readonly InitialMember[] Three =
    [
        new("east", "e", MemberRole.Voter, ["http://h1:1"]),
        new("west", "w", MemberRole.Voter, ["http://h2:1"]),
        new("south", "s", MemberRole.Voter, ["http://h3:1"]),
    ];

    private FormingMember east = null!,
        west = null!,
        south = null!;

    [SetUp]
    public void Form()
    {
        FeatureLevel.Newest = FeatureLevel.Invented;
        (east, west, south) = (new("east", 1, Three), new("west", 2, Three), new("south", 3, Three));
        FormingMember.Meet(east, west, south);
        west.IsAllUp = true;
    }

    [TearDown]
    public void ForgetTheLevel() => FeatureLevel.Newest = FeatureLevel.Latest;

    [Test]
    public void The_level_does_not_rise_by_itself() =>
        Assert.That(west.Formation.Improved()!.FeatureLevel, Is.EqualTo(FeatureLevel.First));

    [Test]
    public void A_caller_can_raise_the_level_only_while_each_member_is_there_and_can_follow()
    {
        Greet(south, Old);
        Assert.That(Raise().Reason, Does.Contain("south").And.Contain("runs an older version").And.Not.Contain("east"));
        Greet(south, ProtocolRange.Own);
        Assert.That(Raise().Wanted!.FeatureLevel, Is.EqualTo(FeatureLevel.Newest));
        west.IsAllUp = false;
        Assert.That(Raise().Refusal, Is.EqualTo(MembershipRefusal.OlderVersion), "it may come back older");
    }

    [Test]
    public void The_level_never_falls() =>
        Assert.That(SettingPlan.Apply(Raise().Wanted!, ClusterSettings.Level, "1").Reason, Does.Contain("never falls"));

    [Test]
    public void A_backup_of_a_higher_level_is_not_called_damaged()
    {
        byte[] manifest = SnapshotManifestCodec.Encode(
            new SnapshotManifest(1, 1, west.Id, 1, new StatePosition(1, 1, default), new(1, Raise().Wanted!), default)
        );
        ForgetTheLevel();
        RaftException refusal = Assert.Throws<RaftException>(() => SnapshotManifestCodec.DecodeStored(manifest))!;
        Assert.That(refusal.Code, Is.EqualTo(RaftErrorCode.CannotOpen));
        Assert.That(refusal.Message, Does.Contain($"feature level {FeatureLevel.Invented}, which is newer"));
    }

    [Test]
    public void What_a_newcomer_speaks_is_known_before_it_is_a_member()
    {
        west.IsAllUp = false;
        PeerHello newcomer = south.Formation.Hello(west.Id, ChannelKind.Control) with
        {
            From = InitialConfiguration.RejoinIdOf("t", "south", 78),
            Incarnation = 78,
            ConfigurationIndex = -1,
            Speaks = Old,
        };
        Assert.That(west.Formation.Validate(newcomer, out _).Verdict, Is.EqualTo(HelloVerdict.Accepted));
        Assert.That(west.Formation.VersionWith(newcomer.From), Is.EqualTo(FeatureLevel.First));
    }

    [Test]
    public void An_older_member_is_told_what_it_lacks_and_gets_nothing_that_it_cannot_read()
    {
        west.Adopt(1, Raise().Wanted!);
        HelloResponse response = Greet(south, Old);
        Assert.That(response.Verdict, Is.EqualTo(HelloVerdict.TooOld));
        Assert.That(
            response.Reason,
            Does.Contain($"feature level {FeatureLevel.Newest}")
                .And.Contain("south runs Loom 0.9, which supports only level 1")
                .And.Contain($"Install Loom {NodeVersion.Text}")
        );
        Assert.That(response.Self.Current, Is.Null);
    }

    [Test]
    public void The_status_says_why_an_older_member_is_missing_until_it_is_upgraded()
    {
        west.Adopt(1, Raise().Wanted!);
        west.IsAllUp = false;
        _ = Greet(south, Old);
        Assert.That(west.Formation.TooOld(south.Id), Does.Contain("south runs Loom 0.9"));

        _ = west.Formation.OnResponse(
            south.Id,
            south.Formation.Validate(west.Formation.Hello(south.Id, ChannelKind.Control), out _)
        );
        Assert.That(west.Formation.TooOld(south.Id) ?? west.Formation.Problem, Is.Null);
    }

    /// <summary>The follower let the older member in before it knew of the new level, and may lead next.</summary>
    [Test]
    public void An_older_member_loses_its_connection_with_a_follower_that_learns_of_a_new_level()
    {
        Assert.That(Greet(south, Old).Verdict, Is.EqualTo(HelloVerdict.Accepted));
        Configuration raised = west.Formed! with { FeatureLevel = FeatureLevel.Newest };
        Assert.That(
            west.Formation.Adopt([.. west.Configurations, new ConfigurationAt(1, raised)], commit: 0),
            Is.EqualTo(new[] { south.Id })
        );
    }

    [Test]
    public void A_configuration_of_a_higher_level_is_refused()
    {
        byte[] raised = ConfigurationCodec.Encode(west.Formed! with { FeatureLevel = FeatureLevel.Invented });
        Assert.That(ConfigurationCodec.Decode(raised).FeatureLevel, Is.EqualTo(FeatureLevel.Invented));
        ForgetTheLevel();
        Assert.That(
            () => ConfigurationCodec.Decode(raised),
            Throws
                .InstanceOf<InvalidDataException>()
                .With.Message.Contains($"feature level {FeatureLevel.Invented}, which is newer")
        );
    }

    [TestCase(1, 1, 1)]
    [TestCase(1, 2, 2)]
    [TestCase(2, 99, FeatureLevel.Invented)]
    [TestCase(5, 9, 0)]
    public void Two_members_speak_the_smaller_of_their_newest_versions(int least, int newest, int common) =>
        Assert.That(ProtocolRange.Own.With(new ProtocolRange(least, newest)), Is.EqualTo(common));

    private PlannedChange Raise() =>
        SettingPlan
            .Apply(west.Formed!, ClusterSettings.Level, $"{FeatureLevel.Invented}")
            .ProveLevel(west.Formed!, west.Formation.LevelOf);

    private HelloResponse Greet(FormingMember member, ProtocolRange speaks) =>
        west.Formation.Validate(
            member.Formation.Hello(west.Id, ChannelKind.Control) with
            {
                Speaks = speaks,
                Build = speaks == Old ? null : PeerBuild.Own,
            },
            out _
        );
}
