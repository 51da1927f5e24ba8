using Loom.Raft.Platform;

namespace Loom.Raft.DataDirectory;

/// <summary>
/// Reads and atomically replaces the small files of a data directory. <see cref="SmallFileFormat"/> defines their
/// format.
/// </summary>
internal static class SmallFile
{
    /// <summary>
    /// Returns up to <paramref name="maxBytes"/> from the start of a file, or null if the file does not exist.
    /// </summary>
    public static byte[]? Read(IFileSystem files, string path, int maxBytes)
    {
        if (!files.FileExists(path))
        {
            return null;
        }

        using IFile file = files.Open(path, create: false);
        byte[] bytes = new byte[(int)Math.Min(file.Length, maxBytes)];
        return bytes[..file.Read(0, bytes)];
    }

    /// <summary>
    /// Replaces a whole file atomically and durably. A crash leaves either the old file or the new one.
    /// </summary>
    public static void Replace(IFileSystem files, string directory, string name, byte[] bytes)
    {
        string path = $"{directory}/{name}",
            temporary = path + ".tmp";
        Write(files, temporary, bytes);
        files.Rename(temporary, path);
        files.FlushDirectory(directory);
    }

    /// <summary>
    /// Replaces a file like <see cref="Replace"/>, but keeps the old file as the temporary file of the next call. No
    /// disk block is released, so this works any number of times on a full disk (rule S6). Use
    /// <see cref="PathOfExchanged"/> to read the file.
    /// </summary>
    public static void Exchange(IFileSystem files, string directory, string name, byte[] bytes)
    {
        string path = $"{directory}/{name}",
            temporary = path + ".tmp",
            old = path + ".old";
        if (files.FileExists(old))
        {
            // The last exchange was interrupted. Undo it if that was before its second rename, and finish it otherwise.
            files.FlushDirectory(directory);
            Move(old, files.FileExists(path) ? temporary : path);
        }
        if (!files.FileExists(path))
        {
            Replace(files, directory, name, bytes);
            Prepare(files, directory, temporary, bytes);
            return;
        }

        Write(files, temporary, bytes);
        files.FlushDirectory(directory);
        Move(path, old);
        Move(temporary, path);
        Move(old, temporary);

        void Move(string from, string to)
        {
            files.Rename(from, to);
            files.FlushDirectory(directory);
        }
    }

    /// <summary>
    /// Returns the path that holds the current content of a file that <see cref="Exchange"/> writes, or null if it was
    /// never written.
    /// </summary>
    public static string? PathOfExchanged(IFileSystem files, string directory, string name) =>
        Array.Find([$"{directory}/{name}", $"{directory}/{name}.old"], files.FileExists);

    private static void Write(IFileSystem files, string path, byte[] bytes)
    {
        using IFile file = files.Open(path, create: true);
        file.Write(0, bytes);
        file.SetLength(bytes.Length);
        file.Flush();
    }

    /// <summary>Allocates the temporary file for the next call of <see cref="Exchange"/>, if there is space.</summary>
    private static void Prepare(IFileSystem files, string directory, string temporary, byte[] bytes)
    {
        try
        {
            Write(files, temporary, new byte[bytes.Length]);
            files.FlushDirectory(directory);
        }
        catch (NoSpaceException)
        {
            // The next exchange tries to get the space again.
        }
    }
}
