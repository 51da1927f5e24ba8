using System.Text.Json.Serialization;

namespace Loom.Raft;

/// <summary>One step of a <see cref="MembershipChange"/>.</summary>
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

    /// <summary>What it does.</summary>
    public MemberStepKind Kind { get; }

    /// <summary>The member.</summary>
    public MemberId Id { get; }

    /// <summary>Of a new member: its name. Empty: the first member that comes from its peer URLs names itself.</summary>
    public string Name { get; }

    /// <summary>Of a new member: where it stands. Empty: it says so itself.</summary>
    public string Datacenter { get; }

    /// <summary>Of a new member: what it is for.</summary>
    public MemberRole Role { get; }

    /// <summary>Of a new or changed member: where the others reach it.</summary>
    public IReadOnlyList<string> PeerUrls { get; }

    /// <summary>
    /// Takes a new member in. A member without a vote may have its peer URL. If that one has been dead for five seconds
    /// and for two election timeouts, the same change removes it.
    /// </summary>
    /// <param name="id">An id that no member ever had: draw it at random.</param>
    /// <param name="name">Its name, or empty: the member says it when it comes.</param>
    /// <param name="datacenter">Its datacenter, or empty: the member says it when it comes.</param>
    /// <param name="role"><see cref="MemberRole.Joining"/> for a voter, which it becomes once it has the data;
    /// <see cref="MemberRole.Standby"/>; or <see cref="MemberRole.Learner"/>, which stays one until it is
    /// promoted.</param>
    /// <param name="peerUrls">Where the other members reach it; at least one.</param>
    public static MemberStep Add(
        MemberId id,
        string name,
        string datacenter,
        MemberRole role,
        IReadOnlyList<string> peerUrls
    ) => new(MemberStepKind.Add, id, name, datacenter, role, peerUrls);

    /// <summary>Makes a learner or a standby a voter.</summary>
    public static MemberStep Promote(MemberId id) => new(MemberStepKind.Promote, id);

    /// <summary>Makes a voter a standby.</summary>
    public static MemberStep Demote(MemberId id) => new(MemberStepKind.Demote, id);

    /// <summary>Takes a member out.</summary>
    public static MemberStep Remove(MemberId id) => new(MemberStepKind.Remove, id);

    /// <summary>Gives a member other peer URLs.</summary>
    public static MemberStep Update(MemberId id, IReadOnlyList<string> peerUrls) =>
        new(MemberStepKind.Update, id, peerUrls: peerUrls);
}
