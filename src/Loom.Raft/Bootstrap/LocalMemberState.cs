using Loom.Raft.DataDirectory;
using Loom.Raft.Model;
using Loom.Raft.Transport;

namespace Loom.Raft.Bootstrap;

/// <summary>
/// What a member's directory holds, and what its flags say of it: where <see cref="ClusterFormation"/> begins.
/// </summary>
/// <param name="Self">This member as its configuration or its flags describe it: what a newcomer says of itself before
/// it is in any configuration.</param>
/// <param name="ClientUrls">What it advertises.</param>
internal sealed record LocalMemberState(Member Self, IReadOnlyList<string> ClientUrls)
{
    /// <summary>
    /// It takes no part in forming a cluster: its directory is damaged or out of date, and the identity only stands in
    /// (E1); or it was told so.
    /// </summary>
    public bool Seeking { get; init; }

    /// <summary>
    /// Other members can call it. If it has not formed, it then decides nothing before
    /// <see cref="ClusterFormation.EndListening"/> (N6).
    /// </summary>
    public bool Listens { get; init; }

    /// <summary>It proposes and forms nothing before <see cref="ClusterFormation.Checked"/> has let it (N6).</summary>
    public bool NeedsCheck { get; init; }

    /// <inheritdoc cref="RaftNodeOptions.FormsWithStandbys"/>
    public bool FormsWithStandbys { get; init; }

    /// <summary>
    /// The members as the options list them. A cluster forms with them; later they help to find members that have moved.
    /// </summary>
    public IReadOnlyList<InitialMember> Listed { get; init; } = [];

    /// <summary>What its options give the settings of a cluster that forms.</summary>
    public FirstSettings FirstSettings { get; init; } = FirstSettings.None;

    /// <summary>What this process has heard of the voters before its directory joined (<see cref="VoterAddresses"/>).</summary>
    public PeerHello? Guide { get; init; }

    /// <summary>Forming: the proposal on disk, or null.</summary>
    public Configuration? Proposal { get; init; }

    /// <summary>Formed: every configuration in the log, ascending.</summary>
    public IReadOnlyList<ConfigurationAt> Configurations { get; init; } = [];

    /// <summary>Formed: how far the log is known to be committed.</summary>
    public long Commit { get; init; }

    /// <summary>Formed: how often the directory was started, and by whom.</summary>
    public StartCount Starts { get; init; } = StartCount.None;

    /// <summary>Formed: the end of the log.</summary>
    public long LastIndex { get; init; }

    /// <summary>What is remembered of the others.</summary>
    public PeerMemory Memory { get; init; } = new();
}
