using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace Loom.Raft;

/// <summary>
/// A configuration of the cluster: its members, and while a joint change is under way the ids of the voters that
/// are leaving or staying from the old half.
/// Immutable; members are sorted by id, so that equal configurations have equal bytes.
/// </summary>
/// <param name="Goal">What a commit must survive.</param>
/// <param name="Members">All members, sorted by id.</param>
/// <param name="OutgoingVoters">Empty, or in a joint configuration (thesis 4.3) the voters of the old half,
/// sorted.</param>
public sealed record Configuration(
    PlacementGoal Goal,
    IReadOnlyList<Member> Members,
    IReadOnlyList<MemberId> OutgoingVoters
)
{
    /// <summary>A configuration without members.</summary>
    internal static Configuration Empty { get; } = new(PlacementGoal.Majority, [], []);

    /// <summary>
    /// Version of the protocol between members that all members follow, and of what may stand in the log. It rises
    /// only when a caller changes the setting "feature-level", and never falls.
    /// </summary>
    public int FeatureLevel { get; init; } = Model.FeatureLevel.First;

    /// <summary>
    /// How long a read lease lasts without a renewal, in whole milliseconds. Zero, the default: the cluster has no read
    /// leases. It is part of the configuration, because a voter must know it at its start.
    /// </summary>
    public TimeSpan ReadLeaseDuration { get; init; }

    /// <summary>
    /// The settings of the cluster that consensus does not need, as text by name (E13). Where one is missing, each
    /// member goes by its own options.
    /// </summary>
    [JsonIgnore]
    internal ImmutableSortedDictionary<string, string> Settings { get; init; } = Model.ClusterSettings.None;

    /// <summary>
    /// The part of the state that read leases cover, as a text that only the state machine understands (G9). It is empty
    /// if they cover the whole state.
    /// </summary>
    internal string ReadLeaseScope => Settings.GetValueOrDefault(Model.ClusterSettings.ReadLeaseScope, "");

    /// <summary>The member with this id, or null.</summary>
    public Member? Find(MemberId id)
    {
        for (int i = 0; i < Members.Count; i++)
        {
            if (Members[i].Id == id)
            {
                return Members[i];
            }
        }

        return null;
    }

    /// <summary>True while a joint change is under way.</summary>
    public bool IsJoint => OutgoingVoters.Count > 0;

    /// <summary>
    /// The joint step from one goal to the other (E13): both halves have the same voters. <see cref="Goal"/> is the new
    /// goal, and a commit must meet both.
    /// </summary>
    internal bool IsChangingGoal => IsJoint && OutgoingVoters.SequenceEqual(Voters);

    /// <summary>Ids of the (incoming) voters, sorted.</summary>
    public IEnumerable<MemberId> Voters => Members.Where(m => m.Role == MemberRole.Voter).Select(m => m.Id);
}
