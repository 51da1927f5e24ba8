using Loom.Raft;

namespace Loom.AspNetCore.Health;

/// <summary>The condition of one member, as far as the viewing member knows it.</summary>
internal enum MemberCondition
{
    /// <summary>The member is heard, and has applied what was committed a moment ago.</summary>
    Up,

    Behind,

    /// <summary>The member is connected, but sends no report.</summary>
    Silent,

    /// <summary>The member runs, but lacks a connection that it needs.</summary>
    CutOff,

    /// <summary>The member has failed, waits for disk space, has lost values, or its writes are stuck.</summary>
    Trouble,

    /// <summary>
    /// No member that responds hears this one. Without a quorum, that says nothing about the member itself.
    /// </summary>
    Unheard,

    /// <summary>
    /// The member's condition is unknown, because the node that reports on the cluster is an observer, which asks no
    /// member.
    /// </summary>
    NotAsked,
}

/// <summary>
/// What one member (the viewer), or <c>loom status</c> through it, has seen of the cluster.
/// <see cref="ClusterSummary"/> is computed from it.
/// </summary>
internal sealed record ClusterObservation
{
    /// <summary>The name of the member whose view this is.</summary>
    public required string Viewer { get; init; }

    public required Raft.Configuration Configuration { get; init; }

    /// <summary>The condition of each member of the configuration.</summary>
    public required IReadOnlyDictionary<MemberId, MemberCondition> Conditions { get; init; }

    public bool IsFormed { get; init; } = true;

    /// <summary>True if the member that reports on the cluster knows a leader that has a quorum.</summary>
    public bool HasLeader { get; init; }

    /// <summary>The voters that the leader cannot count on for a quorum.</summary>
    public IReadOnlyCollection<MemberId> MissingVoters { get; init; } = [];

    public IReadOnlyCollection<CutLink> Cuts { get; init; } = [];

    /// <summary>
    /// The members that wait for a copy of the store's data from another member. They may vote, but cannot serve.
    /// </summary>
    public IReadOnlyCollection<MemberId> WithoutState { get; init; } = [];

    /// <summary>The members that are known to be alive, and do not wait for a copy of the store's data.</summary>
    public Member[] WithState =>
        [
            .. Configuration.Members.Where(member =>
                Conditions[member.Id] != MemberCondition.Unheard && !WithoutState.Contains(member.Id)
            ),
        ];

    /// <summary>
    /// True if some members wait for a copy of the store's data, and those that have the data are all in one
    /// datacenter. The data is then less safe than the votes suggest.
    /// </summary>
    public bool IsStateAtRisk => WithoutState.Count > 0 && WithState.DistinctBy(one => one.Datacenter).Count() < 2;

    /// <summary>The kinds of the active alarms.</summary>
    public IReadOnlyCollection<string> Alarms { get; init; } = [];

    /// <summary>The members that have a warning, such as a certificate that expires soon.</summary>
    public IReadOnlyCollection<MemberId> Warned { get; init; } = [];

    /// <summary>A sentence that says which further failures the cluster would survive.</summary>
    public string Placement { get; init; } = "";
}
