using Loom.Raft.Platform;

namespace Loom.Store.Storage;

/// <summary>
/// Tells what keeps a file from being read <i>now</i> (a limit, a permission, memory, a full disk) from damage. Only
/// damage may make a member give its state up: of anything else the bytes may be whole, and the same obstacle may stand
/// on every member at once.
/// </summary>
internal static class OpenProblem
{
    /// <summary>
    /// The obstacle behind a failure, or null: it is damage, or no matter of the system. A file that is not there is
    /// damage.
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
