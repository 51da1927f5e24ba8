using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace Loom.Raft;

/// <summary>The members of a cluster and the rules by which they commit. It is immutable.</summary>
/// <remarks>
/// While the voters change, the configuration is <i>joint</i>: it also names the old voters, and each decision needs a
/// majority of both the old and the new ones. Members are sorted by id, so that equal configurations have equal bytes.
/// </remarks>
/// <param name="Goal">Which voters must have an entry on disk before it is committed.</param>
/// <param name="Members">All members, sorted by id.</param>
/// <param name="OutgoingVoters">In a joint configuration (Raft thesis, 4.3), the sorted ids of the voters before the
/// change, whether they leave or stay. Otherwise it is empty.</param>
public sealed record Configuration(
    PlacementGoal Goal,
    IReadOnlyList<Member> Members,
    IReadOnlyList<MemberId> OutgoingVoters
)
{
    /// <summary>A configuration without members.</summary>
    internal static Configuration Empty { get; } = new(PlacementGoal.Majority, [], []);

    /// <summary>
    /// The version of the protocol that all members follow, which also decides what may be written to the log. It rises
    /// only when a caller changes the setting "feature-level", and never falls.
    /// </summary>
    public int FeatureLevel { get; init; } = Model.FeatureLevel.First;

    /// <summary>
    /// How long a read lease lasts without a renewal, in whole milliseconds. The default is zero, which turns read
    /// leases off. It is part of the configuration, because a voter must know it as soon as it starts.
    /// </summary>
    public TimeSpan ReadLeaseDuration { get; init; }

    /// <summary>
    /// The cluster-wide settings that consensus does not need, as text by name (rule E13). If a setting is missing,
    /// each member uses its own options.
    /// </summary>
    [JsonIgnore]
    internal ImmutableSortedDictionary<string, string> Settings { get; init; } = Model.ClusterSettings.None;

    /// <summary>
    /// The part of the state that read leases cover, as a text that only the state machine understands (rule G9). It is
    /// empty if they cover the whole state.
    /// </summary>
    internal string ReadLeaseScope => Settings.GetValueOrDefault(Model.ClusterSettings.ReadLeaseScope, "");

    /// <summary>
    /// In a joint configuration, the members that the change removes, sorted by id. A replica that starts from a
    /// snapshot has no earlier configuration, and must still list them by name (rule E17).
    /// </summary>
    internal IReadOnlyList<Member> Removed { get; init; } = [];

    /// <summary>Returns the member with this id, or null if there is none.</summary>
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
    /// True if this joint configuration changes the placement goal and not the voters, so both halves have the same
    /// voters. <see cref="Goal"/> is the new goal, and a commit must meet both the old and the new one (rule E13).
    /// </summary>
    internal bool IsChangingGoal => IsJoint && OutgoingVoters.SequenceEqual(Voters);

    /// <summary>
    /// The sorted ids of the voters. In a joint configuration, these are the voters after the change.
    /// </summary>
    public IEnumerable<MemberId> Voters => Members.Where(m => m.Role == MemberRole.Voter).Select(m => m.Id);
}
