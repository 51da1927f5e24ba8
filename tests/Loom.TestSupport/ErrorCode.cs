using Loom.Raft;
using NUnit.Framework;
using NUnit.Framework.Constraints;

namespace Loom.TestSupport;

/// <summary>
/// Constraints that identify an exception by its error code, so that a test still passes when the message is reworded.
/// </summary>
internal static class ErrorCode
{
    /// <summary>Matches a <see cref="LoomException"/> that has this code.</summary>
    public static Constraint Is(LoomErrorCode code) => Has.Property(nameof(LoomException.Code)).EqualTo(code);

    /// <summary>Matches a <see cref="RaftException"/> that has this code.</summary>
    public static Constraint Is(RaftErrorCode code) => Has.Property(nameof(RaftException.Code)).EqualTo(code);

    /// <summary>Matches a delegate that throws a <see cref="LoomException"/> with this code.</summary>
    public static Constraint IsThrown(LoomErrorCode code) =>
        Throws.InstanceOf<LoomException>().With.Property(nameof(LoomException.Code)).EqualTo(code);

    /// <summary>Matches a delegate that throws a <see cref="RaftException"/> with this code.</summary>
    public static Constraint IsThrown(RaftErrorCode code) =>
        Throws.InstanceOf<RaftException>().With.Property(nameof(RaftException.Code)).EqualTo(code);
}
