using Loom.Raft.Model;

namespace Loom.Raft.Transport;

/// <summary>
/// How one side of a channel presents itself (N2, N5). It carries what formation needs to know of a member, so that no
/// other protocol is needed before the first election.
/// </summary>
internal sealed record PeerHello
{
    /// <summary>
    /// First byte of an encoded hello. It stays as it is as long as members may speak
    /// <see cref="Model.FeatureLevel.First"/>: what a member says first must be understood by every other one.
    /// </summary>
    private const byte Version = 1;

    // A peer's claim ends up in the codec of configurations, which counts URLs in a byte.
    private const int MaxUrls = 255;

    /// <summary>The versions of the protocol that the sender speaks. In the frame, not in the hello itself.</summary>
    public ProtocolRange Speaks { get; init; } = ProtocolRange.Own;

    public required ChannelKind Channel { get; init; }

    /// <summary>Keeps clusters apart before they have an id.</summary>
    public ulong TokenHash { get; init; }

    /// <summary>Zero: this side has not formed yet.</summary>
    public ulong ClusterId { get; init; }

    /// <summary>
    /// Not formed: id of the cluster that the sender has agreed to form, which is on its disk; <see cref="Initial"/>
    /// holds the incarnations. Zero: none, or formed.
    /// </summary>
    public ulong Proposal { get; init; }

    public MemberId From { get; init; }

    /// <summary>Whom the sender believes to stand at this address.</summary>
    public MemberId To { get; init; }

    public ulong Incarnation { get; init; }

    /// <summary>
    /// Random number of the sender's process: two processes with copies of one directory have the same incarnation.
    /// </summary>
    public ulong Process { get; init; }

    public string Name { get; init; } = "";

    public string Datacenter { get; init; } = "";

    public MemberRole Role { get; init; } = MemberRole.Learner;

    public IReadOnlyList<string> PeerUrls { get; init; } = [];

    public IReadOnlyList<string> ClientUrls { get; init; } = [];

    /// <summary>
    /// Hash of the initial members and goal, without incarnations: sides whose lists differ refuse each other.
    /// </summary>
    public ulong ConfigurationHash { get; init; }

    /// <summary>
    /// The incarnation that the sender's configuration, or its proposal, pins for <see cref="To"/>; zero: none.
    /// </summary>
    public ulong PinnedForYou { get; init; }

    /// <summary>
    /// Forming: the members as listed, of the proposal where there is one. Formed: those at the base of the log; of
    /// record 0, voters with their incarnations.
    /// </summary>
    public IReadOnlyList<Member> Initial { get; init; } = [];

    /// <summary>
    /// As "name=value": the settings of the configuration that <see cref="Initial"/> is of. Forming, without a
    /// proposal: what the sender's options offer (E13).
    /// </summary>
    public IReadOnlyList<string> Settings { get; init; } = [];

    /// <summary>
    /// The backup that the sender's cluster begins from, or that its directory was restored from; zero: none.
    /// </summary>
    public ulong Origin { get; init; }

    /// <summary>
    /// Not formed, and it must take no part in forming a cluster: its directory was of one, and is damaged or out of
    /// date (E1).
    /// </summary>
    public bool Seeking { get; init; }

    /// <summary>Formed: how often the sender's directory was started (E1).</summary>
    public ulong Starts { get; init; }

    /// <summary>
    /// Formed: <see cref="Process"/> of the starts before this one, the latest first; bounded
    /// (<see cref="StartCount.MaxEarlier"/>).
    /// </summary>
    public IReadOnlyList<ulong> Earlier { get; init; } = [];

    /// <summary>Formed: the last index of the sender's log (E1).</summary>
    public long LastIndex { get; init; }

    /// <summary>
    /// Formed: index of the newest configuration that the sender knows to be committed, if that holds the sender; -1:
    /// it is in none yet.
    /// </summary>
    public long ConfigurationIndex { get; init; } = -1;

    /// <summary>Formed: the leader that the sender follows or is, with a quorum; none: it knows of none.</summary>
    public MemberId Leader { get; init; }

    /// <summary>Formed: the configuration in force at the sender; null: not formed.</summary>
    public Configuration? Current { get; init; }

    /// <summary>Formed: the clusters that the sender's was restored or recovered from, once it has had a leader (H4).</summary>
    public IReadOnlyList<EarlierCluster> Replaced { get; init; } = [];

    /// <summary>
    /// In place of this member's own hello, for a caller that does not belong to the cluster: with the token's hash,
    /// the ids and the incarnations he could come back in a member's name.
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
        writer.Texts(Settings);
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

    /// <exception cref="WireException">Not a hello of this version, or one that no member sends.</exception>
    public static PeerHello Decode(ref WireReader reader)
    {
        byte version = reader.Byte();
        if (version != Version)
        {
            throw new WireException(
                $"a hello of version {version}, this member speaks {Version}; run the same version of Loom on all members"
            );
        }
        return new PeerHello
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

    /// <summary>The initial members go into the cluster id. Client URLs and the mark of a stand-in must not change it.</summary>
    private static Member[] AsListed(IReadOnlyList<Member> members) =>
        [.. members.Select(member => member with { ClientUrls = [], IsStandIn = false })];

    private static string[] Urls(ref WireReader reader) =>
        reader.List(4, static (ref item) => item.Text(), MaxUrls, "URLs of one member");
}

/// <summary>Why a channel was refused; the text says it in words. Values are on the wire: never renumber.</summary>
internal enum HelloVerdict : byte
{
    Accepted = 1,

    /// <summary>Another cluster's token or id.</summary>
    WrongCluster = 2,

    /// <summary>Not the member that stands here, or one that is not listed.</summary>
    WrongMember = 3,

    /// <summary>The two sides list the members differently.</summary>
    ConfigurationDiffers = 4,

    /// <summary>The cluster knows this name with another data directory (E1), and that one is heard.</summary>
    AlreadyRunning = 5,

    /// <summary>
    /// The cluster knows this name with another data directory (E1): this one was emptied or replaced, and joins as a
    /// new member.
    /// </summary>
    Unpinned = 6,

    /// <summary>This side speaks no such channel, or is closing.</summary>
    Unavailable = 7,

    /// <summary>
    /// All is well, and they know each other now, but a channel comes later: once both have formed, and once the cluster has
    /// written down whose directory has the member's id (E1).
    /// </summary>
    Forming = 8,

    /// <summary>
    /// The directory is an older copy, or lost the end of its log: it has forgotten what it promised (E1).
    /// </summary>
    Forgot = 9,

    /// <summary>The configuration does not hold this member any more (E1).</summary>
    Removed = 10,

    /// <summary>The two sides were not restored from one backup.</summary>
    OriginDiffers = 11,

    /// <summary>The cluster uses a newer version of the protocol than the member speaks.</summary>
    TooOld = 12,

    /// <summary>The caller joins, and has asked for the cluster's token. The text is the token: never log it.</summary>
    Token = 13,
}

/// <summary>The response to a hello; who refuses says why, and the other side logs it.</summary>
internal sealed record HelloResponse(HelloVerdict Verdict, string Reason, PeerHello Self)
{
    /// <summary>The URLs of the peer that were dialled. Not on the wire.</summary>
    public IReadOnlyList<string> DialledAt { get; init; } = [];

    /// <summary>The peer was dialled at an address where it only may be. Not on the wire.</summary>
    public bool IsGuess { get; init; }

    /// <summary>The reason is in this member's log already. Not on the wire.</summary>
    public bool IsTold { get; init; }
}

/// <summary>
/// Who may connect: asked on the transport's threads, so implementations lock. Implemented by
/// Bootstrap/ClusterFormation.
/// </summary>
internal interface IPeerGate
{
    /// <summary>How this member presents itself to a peer.</summary>
    PeerHello Hello(MemberId to, ChannelKind channel);

    /// <summary>
    /// Where the members of this name are, as this member's configurations have it; empty: none has it. Asked before
    /// anything is believed of a hello (N2).
    /// </summary>
    IReadOnlyList<string> UrlsOf(string name);

    /// <summary>
    /// Checks who dialled us. <paramref name="news"/>: it said what we had not heard, so dialling it back is worth
    /// while at once.
    /// </summary>
    HelloResponse Validate(PeerHello hello, out bool news);

    /// <summary>
    /// Learns what a peer that we dialled said. The verdict of both sides together: anything but Accepted and the
    /// connection is closed.
    /// </summary>
    HelloResponse OnResponse(MemberId peer, HelloResponse response);
}
