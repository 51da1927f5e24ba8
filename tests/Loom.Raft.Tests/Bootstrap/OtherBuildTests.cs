using System.Net;
using System.Net.Sockets;
using Loom.Platform;
using Loom.Raft.Bootstrap;
using Loom.Raft.Model;
using Loom.Raft.Topology;
using Loom.Raft.Transport;
using NUnit.Framework;

namespace Loom.Raft.Tests.Bootstrap;

/// <summary>
/// Two builds that support the same feature level, and define it differently (rule N2). Their hellos cross a real socket.
/// </summary>
internal sealed class OtherBuildTests
{
    private static readonly PeerBuild Other = new("7.7.7", [.. PeerBuild.Own.Fingerprints.Select(one => ~one)]);
    private static readonly string Offer = $"{ClusterSettings.Level}={FeatureLevel.Latest}";

    private static readonly InitialMember[] Two =
    [
        new("east", "e", MemberRole.Voter, ["http://h1:1"]),
        new("west", "w", MemberRole.Voter, ["http://h2:1"]),
    ];

    private FormingMember east = null!;
    private FormingMember west = null!;

    [SetUp]
    public void Form()
    {
        east = new("east", 1, Two);
        west = new("west", 2, Two) { IsAllUp = true };
        FormingMember.Meet(east, west);
    }

    [Test]
    public void They_work_together_below_that_level_and_the_cluster_cannot_raise_it()
    {
        Assert.That(
            west.Formation.Validate(HelloOf(east, PeerBuild.Own), out _).Verdict,
            Is.EqualTo(HelloVerdict.Accepted)
        );
        Assert.That(Raise().Wanted!.FeatureLevel, Is.EqualTo(FeatureLevel.Latest));

        Assert.That(west.Formation.Validate(HelloOf(east, Other), out _).Verdict, Is.EqualTo(HelloVerdict.Accepted));
        Assert.That(Raise().Refusal, Is.EqualTo(MembershipRefusal.OlderVersion));
    }

    [Test]
    public void At_that_level_a_member_refuses_the_other_build_and_names_both()
    {
        west.Adopt(1, west.Formed! with { FeatureLevel = FeatureLevel.Latest });

        HelloResponse response = west.Formation.Validate(HelloOf(east, Other), out _);

        Assert.That(response.Verdict, Is.EqualTo(HelloVerdict.TooOld));
        Assert.That(response.Reason, Does.Contain("east (Loom 7.7.7)").And.Contain($"west (Loom {NodeVersion.Text})"));
        Assert.That(
            west.Formation.Validate(HelloOf(east, PeerBuild.Own), out _).Verdict,
            Is.EqualTo(HelloVerdict.Accepted)
        );
    }

    [Test]
    public void An_empty_member_does_not_join_a_cluster_of_the_other_build()
    {
        east.Adopt(1, east.Formed! with { FeatureLevel = FeatureLevel.Latest });
        FormingMember emptied = new("west", 3, Two);

        HelloResponse response = emptied.Formation.Validate(HelloOf(east, Other), out _);

        Assert.That(response.Verdict, Is.EqualTo(HelloVerdict.TooOld));
        Assert.That(response.Reason, Does.Contain("east (Loom 7.7.7)"));
    }

    [Test]
    public void A_new_cluster_does_not_start_at_that_level()
    {
        FirstSettings own = new([Offer], TimeSpan.Zero);

        Assert.That(own.AgreedWith([HelloOf(east, PeerBuild.Own) with { Settings = [Offer] }]), Is.EqualTo([Offer]));
        Assert.That(own.AgreedWith([HelloOf(east, Other) with { Settings = [Offer] }]), Is.Empty);
    }

    [Test]
    public void A_peer_that_names_no_build_counts_as_one_of_the_first_level() =>
        Assert.That(HelloOf(east, null).Speaks.Newest, Is.EqualTo(FeatureLevel.First));

    [Test]
    public void The_build_is_no_setting_of_the_cluster_also_for_a_version_that_does_not_know_it()
    {
        Assert.That(HelloOf(east, Other).Settings, Is.EqualTo(FirstSettings.Of(east.Formed!)));
        Assert.That(FirstSettings.With(east.Formed!, [Other.ToItem()]), Is.SameAs(east.Formed));
    }

    private PlannedChange Raise() =>
        SettingPlan
            .Apply(west.Formed!, ClusterSettings.Level, $"{FeatureLevel.Latest}")
            .ProveLevel(west.Formed!, west.Formation.LevelOf);

    /// <summary>Returns the hello of a member with this build, as west receives it.</summary>
    private PeerHello HelloOf(FormingMember member, PeerBuild? build)
    {
        PeerHello sent = member.Formation.Hello(west.Id, ChannelKind.Control) with { Build = build };
        WireWriter bytes = new();
        bytes.Bytes(ChannelHandshake.Magic);
        bytes.Reserve(Frame.HeaderSize);
        sent.Encode(bytes);
        Frame.Seal(bytes.Patch(ChannelHandshake.Magic.Length), FrameKind.Hello, sent.Speaks);

        using TcpListener listener = new(IPAddress.Loopback, 0);
        listener.Start();
        using Socket caller = new(SocketType.Stream, ProtocolType.Tcp);
        caller.Connect(listener.LocalEndpoint);
        caller.Send(bytes.Written);
        using Socket accepted = listener.AcceptSocket();
        return ChannelHandshake.Receive(new ChannelWire(accepted, null, null), 60_000_000_000, () => 0);
    }
}
