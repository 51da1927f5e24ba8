namespace Loom.EntityFrameworkCore;

/// <summary>
/// <c>CopyToAsync</c> was refused, has failed, or has found that the target differs from the source. The message says
/// whether the target has changed, and what to do. An error of a database is the inner exception.
/// </summary>
public sealed class LoomCopyException : Exception
{
    internal LoomCopyException(string message, Exception? inner = null)
        : base(message, inner) { }

    /// <summary>Creates the error for a copy that stops before its first write.</summary>
    internal static LoomCopyException Refused(string reason, string advice) =>
        new($"{reason}. Nothing was copied. {advice}.");
}
