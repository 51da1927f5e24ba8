using Loom.Raft;

namespace Loom.Administration;

/// <summary>The cluster refuses a change of its members, or of a setting. Nothing was changed.</summary>
public sealed class MembershipException : LoomException
{
    /// <summary>Creates it.</summary>
    public MembershipException(MembershipRefusal refusal, string message, Exception? inner = null)
        : base(LoomErrorCode.MembershipRefused, message, WriteOutcome.NotApplied, inner) => Refusal = refusal;

    /// <summary>Why.</summary>
    public MembershipRefusal Refusal { get; }
}
