using Loom.Raft.Platform;

namespace Loom.Server.Certificates;

/// <summary>Writes certificates that every user may read, and keys that only their owner may read.</summary>
internal static class PairFiles
{
    private const UnixFileMode ForAll =
        UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead | UnixFileMode.OtherRead;

    /// <summary>Writes a certificate and its key to new files. It never replaces a file.</summary>
    /// <exception cref="IOException">One of the files exists, or cannot be written.</exception>
    public static void Write(IssuedPair pair, string certificatePath, string keyPath)
    {
        Write(keyPath, pair.Key, UnixFileMode.UserRead | UnixFileMode.UserWrite);
        Write(certificatePath, pair.Certificate, ForAll);
    }

    /// <summary>
    /// Replaces a certificate file atomically. A reader sees the whole old file or the whole new one, also after a
    /// crash.
    /// </summary>
    public static void Replace(string path, string certificate) => Replace(path, certificate, ForAll);

    /// <summary>
    /// Replaces the key file, and then the certificate file. A running node keeps its old pair until the two match
    /// again.
    /// </summary>
    public static void Replace(IssuedPair pair, string certificatePath, string keyPath)
    {
        Replace(keyPath, pair.Key, UnixFileMode.UserRead | UnixFileMode.UserWrite);
        Replace(certificatePath, pair.Certificate);
    }

    private static void Replace(string path, string text, UnixFileMode mode)
    {
        string part = PartOf(path);
        try
        {
            Write(part, text, mode);
            File.Move(part, path, overwrite: true);
        }
        finally
        {
            File.Delete(part);
        }

        FlushFolderOf(part);
    }

    /// <summary>
    /// Creates a folder that only its owner may enter, and lets <paramref name="fill"/> write its files. The folder is
    /// filled under a temporary name, and renamed when it is complete.
    /// </summary>
    /// <remarks>
    /// If an empty folder exists at the path, the files are moved into it. It is not replaced, because it may be a
    /// link, a mount point or the working directory.
    /// </remarks>
    /// <exception cref="IOException">The path is taken, or cannot be written.</exception>
    public static void CreateFolder(string path, Action<string> fill)
    {
        bool exists = Directory.Exists(path) && !IsTaken(path);
        string part = PartOf(exists ? Path.Combine(path, "part") : path);
        Posix.CreatePrivateDirectory(part);
        try
        {
            fill(part);
            PosixFileSystem.Instance.FlushDirectory(part);
            if (exists)
            {
                MoveAll(part, path);
            }
            else
            {
                Directory.Move(part, path);
            }
        }
        catch
        {
            Directory.Delete(part, recursive: true);
            throw;
        }

        FlushFolderOf(part);
    }

    /// <summary>Returns whether the path is a file, or a folder that is not empty.</summary>
    public static bool IsTaken(string path) =>
        File.Exists(path) || (Directory.Exists(path) && Directory.EnumerateFileSystemEntries(path).Any());

    /// <summary>
    /// Moves all entries into another folder, without replacing a file. The key of the CA moves last, because it marks
    /// the folder as usable.
    /// </summary>
    private static void MoveAll(string from, string to)
    {
        foreach (
            string entry in Directory
                .GetFileSystemEntries(from)
                .OrderBy(entry => Path.GetFileName(entry) == $"{CertificateFiles.Ca}.key")
        )
        {
            Directory.Move(entry, Path.Combine(to, Path.GetFileName(entry)));
        }

        Directory.Delete(from);
    }

    private static string PartOf(string path)
    {
        string whole = Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));
        return Path.Combine(Path.GetDirectoryName(whole)!, $".{Path.GetFileName(whole)}.{Path.GetRandomFileName()}");
    }

    private static void FlushFolderOf(string path) =>
        PosixFileSystem.Instance.FlushDirectory(Path.GetDirectoryName(path)!);

    private static void Write(string path, string text, UnixFileMode mode)
    {
        FileStreamOptions options = new() { Mode = FileMode.CreateNew, Access = FileAccess.Write };
        if (!OperatingSystem.IsWindows())
        {
            // Set the mode at creation, so that it applies before the first byte is written.
            options.UnixCreateMode = mode;
        }

        using FileStream file = new(path, options);
        file.Write(System.Text.Encoding.ASCII.GetBytes(text));
        file.Flush(flushToDisk: true);
    }
}
