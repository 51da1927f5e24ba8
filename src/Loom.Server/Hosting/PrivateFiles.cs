using Loom.Platform;

namespace Loom.Server.Hosting;

/// <summary>
/// Sets the process's umask, so that only its own user can read the files that a node or a restore writes.
/// </summary>
/// <remarks>
/// A data directory that the node creates is private. But an operator may have created one that all users can enter,
/// and its files would then be readable too. The umask covers every file, including those that libraries write. A
/// library must not change the umask, so only the program does.
/// </remarks>
internal static class PrivateFiles
{
    private const uint GroupAndOthers = 0x3F;

    private static uint? inherited;

    public static void FromNowOn()
    {
        if (!OperatingSystem.IsWindows())
        {
            inherited = NativeCalls.SetFileMask(GroupAndOthers);
        }
    }

    /// <summary>
    /// Restores the inherited umask. Call it before starting a program of the user, so that its files get the mode that
    /// the user expects.
    /// </summary>
    public static void NoLonger()
    {
        if (inherited is { } mask)
        {
            _ = NativeCalls.SetFileMask(mask);
        }
    }
}
