namespace Loom.Raft;

/// <summary>The cluster has refused a change of its members. Nothing was changed.</summary>
public sealed class MembershipRefusedException : RaftException
{
    /// <summary>
    /// Creates the exception with the kind of refusal, and with <paramref name="reason"/> as its message.
    /// </summary>
    public MembershipRefusedException(MembershipRefusal refusal, string reason)
        : base(RaftErrorCode.MembershipRefused, reason) => Refusal = refusal;

    /// <summary>Why the cluster refused the change.</summary>
    public MembershipRefusal Refusal { get; }
}
