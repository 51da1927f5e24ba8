namespace Loom.Raft.Platform;

/// <summary>
/// Classifies the error numbers of file operations on one operating system. .NET puts the number into <c>HResult</c>:
/// the errno on Unix, and the Win32 code with the prefix 0x8007 on Windows.
/// </summary>
/// <param name="NoSpace">The errors that mean a full disk or an exceeded quota.</param>
/// <param name="Locked">The errors that mean that another handle holds the file.</param>
/// <param name="Damage">The errors by which the disk or the file system says that bytes are lost or wrong.</param>
/// <param name="AreWin32">True if the numbers are those of Windows.</param>
internal sealed record FileErrors(int[] NoSpace, int[] Locked, int[] Damage, bool AreWin32 = false)
{
    private const int Win32 = unchecked((int)0x8007_0000);

    // ENOSPC, EDQUOT; EWOULDBLOCK; EIO, ENODATA, EBADMSG, EILSEQ, EUCLEAN, EREMOTEIO.
    public static FileErrors Linux { get; } = new([28, 122], [11], [5, 61, 74, 84, 117, 121]);

    // ENOSPC, EDQUOT; EWOULDBLOCK; EIO, EDEVERR, EILSEQ, EBADMSG, ENODATA.
    public static FileErrors MacOS { get; } = new([28, 69], [35], [5, 83, 92, 94, 96]);

    // HANDLE_DISK_FULL, DISK_FULL, DISK_QUOTA_EXCEEDED; SHARING_VIOLATION, LOCK_VIOLATION; FILE_NOT_FOUND,
    // PATH_NOT_FOUND, CRC, SECTOR_NOT_FOUND, READ_FAULT, HANDLE_EOF, IO_DEVICE, FILE_CORRUPT, DISK_CORRUPT.
    public static FileErrors Windows { get; } =
        new(Codes(39, 112, 1295), Codes(32, 33), Codes(2, 3, 23, 27, 30, 38, 1117, 1392, 1393), AreWin32: true);

    public static FileErrors OfThisSystem { get; } =
        OperatingSystem.IsWindows() ? Windows
        : OperatingSystem.IsMacOS() ? MacOS
        : Linux;

    /// <summary>
    /// Returns whether this is a system error that does not indicate damaged data, such as a limit, a lock or a full
    /// disk. It also returns false for a number that is not a system error.
    /// </summary>
    public bool IsObstacle(int error) => (AreWin32 ? (error & ~0xFFFF) == Win32 : error > 0) && !Damage.Contains(error);

    private static int[] Codes(params int[] codes) => [.. codes.Select(code => Win32 | code)];
}
