using Loom.Raft.DataDirectory;
using Loom.Raft.Model;
using Loom.Raft.Transport;

namespace Loom.Raft.Bootstrap;

/// <summary>
/// What a member's data directory and its options say about it when it starts. It is the input of
/// <see cref="ClusterFormation"/>.
/// </summary>
/// <param name="Self">This member as its configuration or its options describe it. A newcomer says this about itself
/// before it is in any configuration.</param>
/// <param name="ClientUrls">The client URLs that this member advertises.</param>
internal sealed record LocalMemberState(Member Self, IReadOnlyList<string> ClientUrls)
{
    /// <summary>
    /// True if this member only joins an existing cluster, and takes no part in forming one. Either its options say so,
    /// or its directory is damaged or out of date, and its identity is only a temporary one (rule E1).
    /// </summary>
    public bool Seeking { get; init; }

    /// <summary>
    /// True if other members can call this one. If it has not formed, it then decides nothing before
    /// <see cref="ClusterFormation.EndListening"/> is called (rule N6).
    /// </summary>
    public bool Listens { get; init; }

    /// <summary>
    /// True if this member must not propose an initial configuration or form a cluster until the application's check
    /// allows it through <see cref="ClusterFormation.Checked"/> (rule N6).
    /// </summary>
    public bool NeedsCheck { get; init; }

    /// <inheritdoc cref="RaftNodeOptions.FormsWithStandbys"/>
    public bool FormsWithStandbys { get; init; }

    /// <summary>
    /// The members as the options list them. A cluster forms with them, and later they help to find members that have
    /// moved.
    /// </summary>
    public IReadOnlyList<InitialMember> Listed { get; init; } = [];

    /// <inheritdoc cref="RaftNodeOptions.Logins"/>
    public IPeerLogins? Logins { get; init; }

    /// <summary>The values that this member's options offer for the settings of a new cluster.</summary>
    public FirstSettings FirstSettings { get; init; } = FirstSettings.None;

    /// <summary>
    /// The hello from which this process learned the voters' addresses before its directory joined, or null (see
    /// <see cref="VoterAddresses"/>).
    /// </summary>
    public PeerHello? Guide { get; init; }

    /// <summary>
    /// The proposed initial configuration on disk, or null. Only a member that has not formed has one.
    /// </summary>
    public Configuration? Proposal { get; init; }

    /// <summary>For a formed member, every configuration in its log, in ascending order.</summary>
    public IReadOnlyList<ConfigurationAt> Configurations { get; init; } = [];

    /// <summary>For a formed member, the index up to which its log is known to be committed.</summary>
    public long Commit { get; init; }

    /// <summary>For a formed member, how often its directory was started, and by which processes.</summary>
    public StartCount Starts { get; init; } = StartCount.None;

    /// <summary>For a formed member, the last index of its log.</summary>
    public long LastIndex { get; init; }

    /// <summary>
    /// What this member remembers of its peers, to recognize one that comes back with an old copy of its directory.
    /// </summary>
    public PeerMemory Memory { get; init; } = new();
}
