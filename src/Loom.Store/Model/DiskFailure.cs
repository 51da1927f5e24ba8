namespace Loom.Store.Model;

/// <summary>What .NET throws when the file system refuses something.</summary>
internal static class DiskFailure
{
    // A file that would grow beyond the limit of the process (EFBIG) is reported as an argument out of range.
    public static bool Is(Exception exception) =>
        exception is IOException or UnauthorizedAccessException or ArgumentOutOfRangeException or NotSupportedException;
}
