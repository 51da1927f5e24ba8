using Loom.Platform;

namespace Loom.Server.Hosting;

/// <summary>
/// What a node or a restore writes is for its own user. Its data directory is, when the node makes it, but an operator
/// may have made one that all can enter; files in it would then be readable as well. The process's mask covers every
/// file, those of libraries too. A library must not change it, so only the program does.
/// </summary>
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

    /// <summary>Before a program of the user is started: its files get the mode that the user expects.</summary>
    public static void NoLonger()
    {
        if (inherited is { } mask)
        {
            _ = NativeCalls.SetFileMask(mask);
        }
    }
}
