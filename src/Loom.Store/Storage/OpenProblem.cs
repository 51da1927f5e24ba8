using Loom.Raft.Platform;

namespace Loom.Store.Storage;

/// <summary>
/// Distinguishes damage from an obstacle that only keeps a file from being read now: a limit, a permission, a lack of
/// memory or a full disk. Only damage may make a member give up its state. After an obstacle the bytes may be intact,
/// and the same obstacle may hit every member at once.
/// </summary>
internal static class OpenProblem
{
    /// <summary>
    /// Returns the exception, or an inner one, that shows that a file only cannot be read now, for example for lack of
    /// permission, memory or space. It returns null if the failure is damage, or does not come from the operating
    /// system. A missing file counts as damage.
    /// </summary>
    public static Exception? Of(Exception failure)
    {
        for (Exception? e = failure; e is not null; e = e.InnerException)
        {
            if (
                e is UnauthorizedAccessException or OutOfMemoryException or NoSpaceException
                || (e is IOException && FileErrors.OfThisSystem.IsObstacle(e.HResult))
            )
            {
                return e;
            }
        }

        return null;
    }
}
