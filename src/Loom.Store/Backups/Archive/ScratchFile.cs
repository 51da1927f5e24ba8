namespace Loom.Store.Backups;

/// <summary>A temporary file for decrypted data. It has no name, so not even a killed process leaves it behind.</summary>
internal static class ScratchFile
{
    /// <summary>
    /// Returns a folder on the disk of a data directory that need not exist yet. The temporary folder of a container may
    /// be small, or in memory.
    /// </summary>
    public static string DirectoryNear(string dataDirectory)
    {
        string? directory = Path.GetFullPath(dataDirectory);
        while (directory is not null && !Directory.Exists(directory))
        {
            directory = Path.GetDirectoryName(directory);
        }

        return directory ?? Path.GetTempPath();
    }

    public static FileStream Create(string directory)
    {
        string path = Path.Combine(directory, $"loom-scratch-{Guid.NewGuid():N}");
        FileStreamOptions options = new()
        {
            Mode = FileMode.CreateNew,
            Access = FileAccess.ReadWrite,
            Share = FileShare.Delete,
            BufferSize = 64 << 10,
        };
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        }

        FileStream file = new(path, options);
        File.Delete(path);
        return file;
    }
}
