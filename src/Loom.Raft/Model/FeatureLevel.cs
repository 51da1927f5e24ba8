namespace Loom.Raft.Model;

/// <summary>
/// Versions of the protocol between members, and with them of what may stand in the log (0030). A member speaks a range
/// of them. <see cref="Configuration.FeatureLevel"/> is the one that all members of a cluster have agreed on: nothing
/// newer is written before.
/// </summary>
internal static class FeatureLevel
{
    /// <summary>What members spoke that did not say a version.</summary>
    public const int First = 5;

    /// <summary>
    /// Members are added and changed at run time: <see cref="MemberRole.Joining"/>, and a call to the leader. The state
    /// machine may write commands that versions before did not all know.
    /// </summary>
    public const int MemberChanges = 6;

    /// <summary>A configuration marks the voters that only stand in (<see cref="Member.IsStandIn"/>).</summary>
    public const int StandIns = 7;

    /// <summary>A configuration has the settings of the cluster, and members may hold read leases.</summary>
    public const int Settings = 8;

    /// <summary>A member's record files have no hash chains, so versions before cannot open them (0077).</summary>
    public const int RecordAddresses = 9;

    /// <summary>The newest that this build speaks.</summary>
    public const int Newest = RecordAddresses;
}
