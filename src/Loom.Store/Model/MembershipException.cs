namespace Loom.Administration;

/// <summary>The cluster refuses a change of its members, or of a setting. Nothing was changed.</summary>
public sealed class MembershipException : LoomException
{
    /// <summary>Creates an exception with the code <see cref="LoomErrorCode.MembershipRefused"/>.</summary>
    public MembershipException(MembershipRefusal reason, string message, Exception? innerException = null)
        : base(LoomErrorCode.MembershipRefused, message, WriteOutcome.NotApplied, innerException) => Reason = reason;

    /// <summary>Why the cluster refused the change.</summary>
    public MembershipRefusal Reason { get; }
}
