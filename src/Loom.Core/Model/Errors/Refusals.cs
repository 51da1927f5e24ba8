namespace Loom.Core.Model;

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

    /// <summary>
    /// Returns how often a write that apply has refused with this code may be sent with the full budget (rule S12).
    /// Lack of space gets a second try, because only the first may show how much history must give way.
    /// </summary>
    public static int MaxLargeTries(LoomErrorCode code) =>
        code switch
        {
            LoomErrorCode.RequestTooExpensive => 1,
            LoomErrorCode.NoSpace => 2,
            _ => 0,
        };

    /// <summary>Returns whether a write was refused for its size or its work, so that a part of it may pass.</summary>
    public static bool AsksForLess(LoomErrorCode code) =>
        code is LoomErrorCode.RequestTooLarge or LoomErrorCode.TooManyOperations or LoomErrorCode.RequestTooExpensive;

    /// <summary>Creates the exception for a writer that is not the <c>DbContext</c> of a table.</summary>
    public static LoomException OfTable(ReadOnlyMemory<byte> map) =>
        ToException(LoomErrorCode.TableWriteRefused, $"The map '{PrintableKey.Escape(map)}' is a table of EF Core.");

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
