namespace Loom.Store.Model;

/// <summary>
/// Turns the store's refusals into the exceptions that callers get. Each message gives the code, the cause, the outcome
/// and the fix, in that order.
/// </summary>
internal static class Refusals
{
    public static LoomException ToException(LoomErrorCode code) => new(code, Message(code));

    public static LoomException ToException(RequestError problem) =>
        problem.Message is null
            ? ToException(problem.Code)
            : new(problem.Code, $"{problem.Message}. Nothing was applied.");

    /// <summary>
    /// Creates the exception for a code, with the sentence <paramref name="first"/> about this call before the usual
    /// text.
    /// </summary>
    public static LoomException ToException(LoomErrorCode code, string first) => new(code, Message(code, first + " "));

    public static LoomException Closed() =>
        new(
            LoomErrorCode.Stopped,
            $"The store is closed. Nothing was applied. {LoomError.Find(LoomErrorCode.Stopped)!.Fix}"
        );

    private static string Message(LoomErrorCode code, string first = "") =>
        LoomError.Find(code) is { } error
            ? $"{first}{error.Cause} {(IsOfReads(code) ? "" : "Nothing was applied. ")}{error.Fix}"
            : "A member of a newer version refused this. Nothing was applied. Give all members the same version.";

    /// <summary>
    /// Returns whether an error code occurs only in calls that write nothing, so that its message need not say whether
    /// a write was applied.
    /// </summary>
    private static bool IsOfReads(LoomErrorCode code) =>
        code
            is LoomErrorCode.Compacted
                or LoomErrorCode.FutureRevision
                or LoomErrorCode.NotInitialized
                or LoomErrorCode.AuthenticationFailed
                or LoomErrorCode.AuthNotEnabled
                or LoomErrorCode.NoPasswordUser;
}
