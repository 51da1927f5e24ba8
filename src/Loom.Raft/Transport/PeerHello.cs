using Loom.Platform;
using Loom.Raft.Model;

namespace Loom.Raft.Transport;

/// <summary>
/// The message with which each side introduces itself at the start of a connection. It carries all that forming a
/// cluster needs to know about a member, so no other protocol is needed before the first election (rules N2 and N5).
/// </summary>
internal sealed record PeerHello
{
    /// <summary>
    /// The first byte of an encoded hello. It must not change while members may speak
    /// <see cref="Model.FeatureLevel.First"/>, because every member must understand the first message of every other.
    /// </summary>
    private const byte Version = 1;

    // A peer's URLs end up in an encoded configuration, which stores their count in one byte.
    private const int MaxUrls = 255;

    /// <summary>
    /// The protocol versions that the sender speaks. They travel in the frame's header, not in the hello itself. In a
    /// received hello, they leave out those that the sender's <see cref="Build"/> defines differently than this one.
    /// </summary>
    public ProtocolRange Speaks { get; init; } = ProtocolRange.Own;

    /// <summary>The sender's build. It is null for Loom 0.9, and in a response to a stranger.</summary>
    public PeerBuild? Build { get; init; }

    public required ChannelKind Channel { get; init; }

    /// <summary>A hash of the cluster token, which keeps clusters apart before they have an id.</summary>
    public ulong TokenHash { get; init; }

    /// <summary>The id of the sender's cluster, or 0 if the sender has not formed yet.</summary>
    public ulong ClusterId { get; init; }

    /// <summary>
    /// The id of the cluster that the sender has durably agreed to form, whose incarnations are in
    /// <see cref="Initial"/>. It is 0 if the sender has no proposal, or has formed.
    /// </summary>
    public ulong Proposal { get; init; }

    public MemberId From { get; init; }

    /// <summary>The member that the sender expects at this address.</summary>
    public MemberId To { get; init; }

    /// <summary>The random number that identifies the sender's data directory.</summary>
    public ulong Incarnation { get; init; }

    /// <summary>
    /// A random number that identifies the sender's process. It tells apart two processes that run on copies of one
    /// directory, and so have the same incarnation.
    /// </summary>
    public ulong Process { get; init; }

    public string Name { get; init; } = "";

    public string Datacenter { get; init; } = "";

    public MemberRole Role { get; init; } = MemberRole.Learner;

    public IReadOnlyList<string> PeerUrls { get; init; } = [];

    public IReadOnlyList<string> ClientUrls { get; init; } = [];

    /// <summary>
    /// A hash of the initial members and the placement goal, without incarnations. Two sides whose hashes differ refuse
    /// each other.
    /// </summary>
    public ulong ConfigurationHash { get; init; }

    /// <summary>
    /// The incarnation that the sender's configuration or proposal records for <see cref="To"/>, or 0 if there is none.
    /// </summary>
    public ulong PinnedForYou { get; init; }

    /// <summary>
    /// The initial members. Before the sender has formed, they are those of the initial configuration that it proposes,
    /// or else those that its options list. Afterwards they are those at the base of its log. If that base is record 0,
    /// the voters have their incarnations, which identify their data directories.
    /// </summary>
    public IReadOnlyList<Member> Initial { get; init; } = [];

    /// <summary>
    /// The settings of the configuration that <see cref="Initial"/> comes from, each as "name=value". A sender that has
    /// neither formed nor proposed sends the values of its options (rule E13).
    /// </summary>
    public IReadOnlyList<string> Settings { get; init; } = [];

    /// <summary>
    /// Identifies the backup from which the sender's cluster started, or from which its directory was restored. It is 0
    /// if there is none.
    /// </summary>
    public ulong Origin { get; init; }

    /// <summary>
    /// True if the sender is not formed and must not help to form a cluster, because its directory belonged to a
    /// cluster and is damaged or out of date (rule E1).
    /// </summary>
    public bool Seeking { get; init; }

    /// <summary>
    /// How often the sender's directory was started, if the sender is formed. Peers use it to detect an old copy
    /// (rule E1).
    /// </summary>
    public ulong Starts { get; init; }

    /// <summary>
    /// The <see cref="Process"/> numbers of a formed sender's earlier starts, the latest first. There are at most
    /// <see cref="StartCount.MaxEarlier"/>.
    /// </summary>
    public IReadOnlyList<ulong> Earlier { get; init; } = [];

    /// <summary>The last index in a formed sender's log. Peers use it to detect lost entries (rule E1).</summary>
    public long LastIndex { get; init; }

    /// <summary>
    /// The index of the newest configuration that a formed sender knows to be committed, if that configuration contains
    /// the sender. It is -1 otherwise.
    /// </summary>
    public long ConfigurationIndex { get; init; } = -1;

    /// <summary>
    /// The leader that a formed sender follows, or the sender itself if it leads with a quorum. It is None if the
    /// sender knows no leader.
    /// </summary>
    public MemberId Leader { get; init; }

    /// <summary>The configuration in force at the sender, or null if the sender is not formed.</summary>
    public Configuration? Current { get; init; }

    /// <summary>
    /// The clusters from which the sender's cluster was restored or recovered. They are sent only once that cluster has
    /// had a leader (rule H4).
    /// </summary>
    public IReadOnlyList<EarlierCluster> Replaced { get; init; } = [];

    /// <summary>The login of an observer, or null if it has none.</summary>
    public PeerLogin? Login { get; init; }

    /// <summary>
    /// The incarnations of the members that have dialled the sender, if the cluster has not recorded the sender's
    /// directory yet. They prove that the sender listens at a member's address (rule N9).
    /// </summary>
    public IReadOnlyList<ulong> Callers { get; init; } = [];

    /// <summary>True if the sender has shown a certificate that was checked. This value is not sent on the wire.</summary>
    public bool IsCertified { get; init; }

    /// <summary>The IP address from which the sender has connected. This value is not sent on the wire.</summary>
    public string RemoteAddress { get; init; } = "";

    /// <summary>
    /// Returns an empty handshake message, for the response to a caller that does not belong to the cluster. With the
    /// token's hash, the ids and the incarnations of a real hello, that caller could pose as a member.
    /// </summary>
    public static PeerHello Untold(ChannelKind channel) => new() { Channel = channel };

    public void Encode(WireWriter writer)
    {
        writer.Byte(Version);
        writer.Byte((byte)Channel);
        writer.UInt64(TokenHash);
        writer.UInt64(ClusterId);
        writer.UInt64(Proposal);
        writer.UInt64(From.Value);
        writer.UInt64(To.Value);
        writer.UInt64(Incarnation);
        writer.UInt64(Process);
        writer.Text(Name);
        writer.Text(Datacenter);
        writer.Byte((byte)Role);
        writer.Texts(PeerUrls);
        writer.Texts(ClientUrls);
        writer.UInt64(ConfigurationHash);
        writer.UInt64(PinnedForYou);
        writer.Blob(ConfigurationCodec.Encode(new Configuration(PlacementGoal.Majority, AsListed(Initial), [])));
        string[] items = [.. Settings, .. HelloItems.Of(this)];
        writer.Texts(Build is null ? items : [.. items, Build.ToItem()]);
        writer.UInt64(Origin);
        writer.Byte((byte)(Seeking ? 1 : 0));
        writer.UInt64(Starts);
        writer.List(Earlier, static (writer, process) => writer.UInt64(process));
        writer.Int64(LastIndex);
        writer.Int64(ConfigurationIndex);
        writer.UInt64(Leader.Value);
        writer.Blob(Current is null ? [] : ConfigurationCodec.Encode(Current));
        writer.List(Replaced, static (writer, cluster) =>
        {
            writer.UInt64(cluster.Id);
            writer.UInt64(cluster.TokenProof);
        });
    }

    /// <summary>
    /// Decodes a handshake message. It does not set the protocol versions (<see cref="Speaks"/>), which come from the
    /// header of the enclosing frame.
    /// </summary>
    /// <exception cref="WireException">The bytes are not a valid hello of this version.</exception>
    public static PeerHello Decode(ref WireReader reader)
    {
        byte version = reader.Byte();
        if (version != Version)
        {
            throw new WireException(
                $"a hello of version {version}, this member speaks {Version}; run the same version of Loom on all members"
            );
        }
        PeerHello hello = new()
        {
            Channel = (ChannelKind)reader.Byte(),
            TokenHash = reader.UInt64(),
            ClusterId = reader.UInt64(),
            Proposal = reader.UInt64(),
            From = new MemberId(reader.UInt64()),
            To = new MemberId(reader.UInt64()),
            Incarnation = reader.UInt64(),
            Process = reader.UInt64(),
            Name = reader.Text(),
            Datacenter = reader.Text(),
            Role = (MemberRole)reader.Byte(),
            PeerUrls = Urls(ref reader),
            ClientUrls = Urls(ref reader),
            ConfigurationHash = reader.UInt64(),
            PinnedForYou = reader.UInt64(),
            Initial = AsListed(DecodeConfiguration(reader.Blob())?.Members ?? []),
            Settings = reader.Texts(),
            Origin = reader.UInt64(),
            Seeking = reader.Byte() != 0,
            Starts = reader.UInt64(),
            Earlier = reader.List(8, static (ref item) => item.UInt64(), StartCount.MaxEarlier, "earlier processes"),
            LastIndex = reader.Int64(),
            ConfigurationIndex = reader.Int64(),
            Leader = new MemberId(reader.UInt64()),
            Current = DecodeConfiguration(reader.Blob()),
            Replaced = reader.List(
                16,
                static (ref item) => new EarlierCluster(item.UInt64(), item.UInt64()),
                Lineage.MaxEarlier,
                "replaced clusters"
            ),
        };
        hello = HelloItems.Extract(hello);
        return hello.Settings is [.., string last] && PeerBuild.Parse(last) is { } build
            ? hello with
            {
                Settings = hello.Settings.SkipLast(1).ToArray(),
                Build = build,
            }
            : hello;
    }

    /// <summary>
    /// Returns why the sender and this build cannot share a cluster at this feature level, or null if they can. The text
    /// names both sides, so that it means the same in the logs of both.
    /// </summary>
    /// <param name="level">The feature level of the cluster.</param>
    /// <param name="sender">The words for the sender, such as its name.</param>
    /// <param name="receiver">The words for this member.</param>
    public string? LevelProblem(int level, string sender, string receiver)
    {
        if (Speaks.Newest >= level)
        {
            return null;
        }

        // Each of two such builds refuses the other, and neither knows which one the operator meant to run.
        return Build is { } build && FeatureLevel.First + build.Fingerprints.Length >= level
            ? $"{sender} (Loom {build.Version}) and {receiver} (Loom {NodeVersion.Text}) run builds that define the feature level {level} differently. Install the build that most members run on the others"
            : $"the cluster has the feature level {level}, and {sender} runs Loom {Build?.Version ?? "0.9"}, which supports only level {Speaks.Newest}. Install Loom {NodeVersion.Text} there";
    }

    private static Configuration? DecodeConfiguration(ReadOnlySpan<byte> bytes)
    {
        if (bytes.IsEmpty)
        {
            return null;
        }
        try
        {
            return ConfigurationCodec.Decode(bytes);
        }
        catch (InvalidDataException e)
        {
            throw new WireException(e.Message);
        }
    }

    /// <summary>
    /// Returns the members without their client URLs and stand-in marks. The cluster id is a hash of the initial
    /// members, and those two values must not change it.
    /// </summary>
    private static Member[] AsListed(IReadOnlyList<Member> members) =>
        [.. members.Select(member => member with { ClientUrls = [], IsStandIn = false })];

    private static string[] Urls(ref WireReader reader) =>
        reader.List(4, static (ref item) => item.Text(), MaxUrls, "URLs of one member");
}

/// <summary>
/// Says whether a connection was accepted, or why not. The response also has the reason as text. The values are sent on
/// the wire, so never renumber them.
/// </summary>
internal enum HelloVerdict : byte
{
    Accepted = 1,

    /// <summary>The caller has the token or the id of another cluster.</summary>
    WrongCluster = 2,

    /// <summary>
    /// The caller expected another member at this address, or is not a member as the cluster lists it.
    /// </summary>
    WrongMember = 3,

    /// <summary>The two sides list the members differently.</summary>
    ConfigurationDiffers = 4,

    /// <summary>
    /// The cluster knows this name with another data directory, and that member is running (rule E1).
    /// </summary>
    AlreadyRunning = 5,

    /// <summary>
    /// The cluster knows this name with another data directory. The caller's directory was emptied or replaced, so it
    /// must join as a new member (rule E1).
    /// </summary>
    Unpinned = 6,

    /// <summary>This side does not offer the channel, or is closing.</summary>
    Unavailable = 7,

    /// <summary>
    /// Nothing is wrong, and the two sides now know each other, but it is too early for a channel. Both must have
    /// formed first, and the cluster must have recorded which directory has the member's id (rule E1).
    /// </summary>
    Forming = 8,

    /// <summary>
    /// The directory is an old copy, or has lost the end of its log, so it lacks votes or acknowledged entries
    /// (rule E1).
    /// </summary>
    Forgot = 9,

    /// <summary>The member was removed from the configuration (rule E1).</summary>
    Removed = 10,

    /// <summary>The two sides were not restored from the same backup.</summary>
    OriginDiffers = 11,

    /// <summary>The member does not support the cluster's feature level, or its build defines that level differently.</summary>
    TooOld = 12,

    /// <summary>
    /// The caller is joining, and has asked for the cluster's token. The text of the response is that token, so never
    /// log it.
    /// </summary>
    Token = 13,

    /// <summary>Authentication is enabled, and the caller has not proven who it is (rule N9).</summary>
    Unauthenticated = 14,
}

/// <summary>
/// The response to a hello, with the responder's own hello. A refusal has a reason, which the other side logs.
/// </summary>
internal sealed record HelloResponse(HelloVerdict Verdict, string Reason, PeerHello Self)
{
    /// <summary>The URLs at which the peer was dialled. This value is not sent on the wire.</summary>
    public IReadOnlyList<string> DialledAt { get; init; } = [];

    /// <summary>
    /// True if the peer was dialled at an alternative address, where it only may be. This value is not sent on the
    /// wire.
    /// </summary>
    public bool IsGuess { get; init; }

    /// <summary>True if this member has already logged the reason, or need not. This value is not sent on the wire.</summary>
    public bool IsTold { get; init; }
}

/// <summary>
/// Decides which peers may connect. The transport calls it from many threads, so an implementation must lock.
/// Bootstrap/ClusterFormation implements it.
/// </summary>
internal interface IPeerGate
{
    /// <summary>Returns the hello with which this member introduces itself to a peer.</summary>
    PeerHello Hello(MemberId to, ChannelKind channel);

    /// <summary>
    /// Returns the peer URLs that this member's configurations have for a name, or an empty list if the name is
    /// unknown. The transport checks the caller's certificate against them before it believes the hello (rule N2).
    /// </summary>
    IReadOnlyList<string> UrlsOf(string name);

    /// <summary>
    /// Checks the hello of a caller, and returns the response. <paramref name="news"/> is true if the hello said
    /// something new, so that it is worth dialling the caller back at once.
    /// </summary>
    HelloResponse Validate(PeerHello hello, out bool news);

    /// <summary>
    /// Takes in the response of a peer that we have dialled, and returns the combined verdict of both sides. Unless
    /// that is Accepted, the connection is closed.
    /// </summary>
    HelloResponse OnResponse(MemberId peer, HelloResponse response);
}
