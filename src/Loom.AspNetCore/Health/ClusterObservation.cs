using Loom.Raft;

namespace Loom.AspNetCore.Health;

/// <summary>What is known of one member.</summary>
internal enum MemberCondition
{
    /// <summary>It is heard, and has applied what was committed a moment ago.</summary>
    Up,

    Behind,

    /// <summary>It is connected, and sends no figures.</summary>
    Silent,

    /// <summary>It runs, and lacks a connection that it needs.</summary>
    CutOff,

    /// <summary>It has failed, waits for disk space, has lost values, or its writes are stuck.</summary>
    Trouble,

    /// <summary>No member that responds hears it. Without a quorum this says nothing about the member itself.</summary>
    Unheard,

    /// <summary>The viewer is an observer, which asks no member.</summary>
    NotAsked,
}

/// <summary>What one member, or <c>loom status</c> through it, has seen of the cluster.</summary>
internal sealed record ClusterObservation
{
    /// <summary>The name of the member whose view this is.</summary>
    public required string Viewer { get; init; }

    public required Raft.Configuration Configuration { get; init; }

    /// <summary>For each member of the configuration.</summary>
    public required IReadOnlyDictionary<MemberId, MemberCondition> Conditions { get; init; }

    public bool IsFormed { get; init; } = true;

    /// <summary>The viewer knows a leader that has a quorum.</summary>
    public bool HasLeader { get; init; }

    /// <summary>Voters that the leader cannot count on.</summary>
    public IReadOnlyCollection<MemberId> MissingVoters { get; init; } = [];

    public IReadOnlyCollection<CutLink> Cuts { get; init; } = [];

    /// <summary>Members that wait for the state of another one. They may vote, and cannot serve.</summary>
    public IReadOnlyCollection<MemberId> WithoutState { get; init; } = [];

    /// <summary>The members that are heard, and do not wait for a state.</summary>
    public Member[] WithState =>
        [
            .. Configuration.Members.Where(member =>
                Conditions[member.Id] != MemberCondition.Unheard && !WithoutState.Contains(member.Id)
            ),
        ];

    /// <summary>The votes promise more than the states hold: these lie in one datacenter at most.</summary>
    public bool IsStateAtRisk => WithoutState.Count > 0 && WithState.DistinctBy(one => one.Datacenter).Count() < 2;

    /// <summary>The kinds of the active alarms.</summary>
    public IReadOnlyCollection<string> Alarms { get; init; } = [];

    /// <summary>The members that have a warning, such as a certificate that expires soon.</summary>
    public IReadOnlyCollection<MemberId> Warned { get; init; } = [];

    /// <summary>What can be lost from here on, in words.</summary>
    public string Placement { get; init; } = "";
}
