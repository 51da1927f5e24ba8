namespace Loom.Raft.Model;

/// <summary>
/// Builds the errors with which an observer refuses calls that only a member can serve. Each names the server to call
/// instead.
/// </summary>
internal static class ObserverRefusal
{
    public static MembershipRefusedException OfChange(Configuration cluster, RaftNodeStatus observer) =>
        new(
            MembershipRefusal.AskedObserver,
            $"this server is an observer, which changes neither members nor settings. {CallAMember(cluster, observer)}"
        );

    public static RaftException OfTransfer(Configuration cluster, RaftNodeStatus observer) =>
        new(
            RaftErrorCode.NotLeader,
            $"This server is an observer, and cannot transfer leadership. {Call(cluster.Find(observer.Leader))}."
        );

    /// <summary>
    /// Returns the advice to call a member, without a final period. It names the observer's source if that has a client
    /// URL, and otherwise a member that has one.
    /// </summary>
    public static string CallAMember(Configuration cluster, RaftNodeStatus observer) =>
        Call(cluster.Members.MaxBy(member => (member.ClientUrls.Count > 0, member.Id == observer.Source)));

    /// <summary>Returns the advice to call this member, or any member if it is null, without a final period.</summary>
    public static string Call(Member? member) =>
        member is null ? "Call a member"
        : member.ClientUrls.Count == 0 ? $"Call the member {member.Label}, in its application"
        : $"Call the member {member.Label} at {member.ClientUrls[0]}";
}
