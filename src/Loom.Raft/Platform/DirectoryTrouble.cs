namespace Loom.Raft.Platform;

/// <summary>Builds the error message for a file operation that failed while a member was starting.</summary>
internal static class DirectoryTrouble
{
    public static string Describe(string directory, Exception cause) =>
        $"The data directory {directory} cannot be used: {cause.Message.TrimEnd('.')}. "
        + (
            Posix.IsOutOfSpace(cause)
                ? "Free some space on its disk, and start the member again. Delete nothing inside the directory."
                : "Check that it can be written by this user, and that its disk works. Then start the member again."
        );
}
