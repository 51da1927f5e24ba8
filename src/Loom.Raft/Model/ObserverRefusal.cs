namespace Loom.Raft.Model;

/// <summary>What an observer tells a caller that needs a member. Each text names the server to call.</summary>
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

    /// <summary>A sentence without its point. It names the source if clients can reach it, else a member that they can.</summary>
    public static string CallAMember(Configuration cluster, RaftNodeStatus observer) =>
        Call(cluster.Members.MaxBy(member => (member.ClientUrls.Count > 0, member.Id == observer.Source)));

    /// <summary>A sentence without its point.</summary>
    public static string Call(Member? member) =>
        member is null ? "Call a member"
        : member.ClientUrls.Count == 0 ? $"Call the member {member.Label}, in its application"
        : $"Call the member {member.Label} at {member.ClientUrls[0]}";
}
