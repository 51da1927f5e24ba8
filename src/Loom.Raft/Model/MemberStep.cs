using System.Text.Json.Serialization;

namespace Loom.Raft;

/// <summary>One step of a <see cref="MembershipChange"/>, which adds, removes or changes one member.</summary>
public sealed record MemberStep
{
    [JsonConstructor]
    private MemberStep(
        MemberStepKind kind,
        MemberId id,
        string name = "",
        string datacenter = "",
        MemberRole role = default,
        IReadOnlyList<string>? peerUrls = null
    )
    {
        Kind = kind;
        Id = id;
        Name = name;
        Datacenter = datacenter;
        Role = role;
        PeerUrls = peerUrls ?? [];
    }

    /// <summary>What the step does.</summary>
    public MemberStepKind Kind { get; }

    /// <summary>The id of the member that the step adds, removes or changes.</summary>
    public MemberId Id { get; }

    /// <summary>
    /// The name of the member that is added. If it is empty, the first member that connects from these peer URLs
    /// supplies its own name.
    /// </summary>
    public string Name { get; }

    /// <summary>
    /// The datacenter of the member that is added. If it is empty, the member supplies it when it connects.
    /// </summary>
    public string Datacenter { get; }

    /// <summary>The role of the member that is added.</summary>
    public MemberRole Role { get; }

    /// <summary>Where the other members reach the member that is added or updated.</summary>
    public IReadOnlyList<string> PeerUrls { get; }

    /// <summary>
    /// Returns a step that adds a new member. Its peer URL may still belong to a member without a vote. If that member
    /// has been dead for five seconds and for two election timeouts, the same change removes it.
    /// </summary>
    /// <param name="id">An id that no member ever had. Draw it at random.</param>
    /// <param name="name">The member's name, or an empty text if the member shall supply it when it connects.</param>
    /// <param name="datacenter">The member's datacenter, or an empty text if the member shall supply it when it
    /// connects.</param>
    /// <param name="role"><see cref="MemberRole.Joining"/> for a member that becomes a voter once it has the data,
    /// <see cref="MemberRole.Standby"/>, or <see cref="MemberRole.Learner"/>, which stays a learner until it is
    /// promoted.</param>
    /// <param name="peerUrls">Where the other members reach the new one. At least one URL is required.</param>
    public static MemberStep Add(
        MemberId id,
        string name,
        string datacenter,
        MemberRole role,
        IReadOnlyList<string> peerUrls
    ) => new(MemberStepKind.Add, id, name, datacenter, role, peerUrls);

    /// <summary>Returns a step that makes a learner or a standby a voter.</summary>
    public static MemberStep Promote(MemberId id) => new(MemberStepKind.Promote, id);

    /// <summary>Returns a step that makes a voter a standby.</summary>
    public static MemberStep Demote(MemberId id) => new(MemberStepKind.Demote, id);

    /// <summary>Returns a step that removes a member from the cluster.</summary>
    public static MemberStep Remove(MemberId id) => new(MemberStepKind.Remove, id);

    /// <summary>Returns a step that replaces the peer URLs of a member.</summary>
    public static MemberStep Update(MemberId id, IReadOnlyList<string> peerUrls) =>
        new(MemberStepKind.Update, id, peerUrls: peerUrls);
}
