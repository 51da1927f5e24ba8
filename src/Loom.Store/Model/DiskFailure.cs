namespace Loom.Store.Model;

/// <summary>Recognizes the exceptions that .NET throws when the file system refuses an operation.</summary>
internal static class DiskFailure
{
    // .NET throws ArgumentOutOfRangeException if a file would grow beyond the process's size limit (EFBIG).
    public static bool Is(Exception exception) =>
        exception is IOException or UnauthorizedAccessException or ArgumentOutOfRangeException or NotSupportedException;
}
