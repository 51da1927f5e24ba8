namespace Loom.Raft.Platform;

/// <summary>
/// What the number of a failed file operation means on one system. .NET puts it into <c>HResult</c>: on Unix the errno,
/// on Windows the Win32 code behind 0x8007.
/// </summary>
/// <param name="NoSpace">The disk is full, or a quota is reached.</param>
/// <param name="Locked">Another handle holds the file.</param>
/// <param name="Damage">The disk or the file system says that the bytes are gone or wrong.</param>
/// <param name="AreWin32">The numbers are those of Windows.</param>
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
    /// An error of the system that says nothing against the bytes: a limit, a lock, a full disk. False also for what
    /// is no error of the system.
    /// </summary>
    public bool IsObstacle(int error) => (AreWin32 ? (error & ~0xFFFF) == Win32 : error > 0) && !Damage.Contains(error);

    private static int[] Codes(params int[] codes) => [.. codes.Select(code => Win32 | code)];
}
