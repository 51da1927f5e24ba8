using Loom.Raft.Platform;

namespace Loom.Raft.DataDirectory;

/// <summary>Reads and replaces the small files of a data directory. <see cref="SmallFileFormat"/> has their bytes.</summary>
internal static class SmallFile
{
    /// <summary>The first bytes of a file; null: there is no such file.</summary>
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
    /// Replaces the whole file atomically; durable on return. A crash leaves the old one or the new one.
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
    /// Like <see cref="Replace"/>, but the replaced file becomes the temporary file of the next call. No block is given
    /// back, so a member whose disk is full can do this any number of times (S6). Read the file at
    /// <see cref="PathOfExchanged"/>.
    /// </summary>
    public static void Exchange(IFileSystem files, string directory, string name, byte[] bytes)
    {
        string path = $"{directory}/{name}",
            temporary = path + ".tmp",
            old = path + ".old";
        if (files.FileExists(old))
        {
            // The last exchange was cut off: before its second step it is undone, after that it is finished.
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

    /// <summary>Where the content of a file is that <see cref="Exchange"/> writes; null: it was never written.</summary>
    public static string? PathOfExchanged(IFileSystem files, string directory, string name) =>
        Array.Find([$"{directory}/{name}", $"{directory}/{name}.old"], files.FileExists);

    private static void Write(IFileSystem files, string path, byte[] bytes)
    {
        using IFile file = files.Open(path, create: true);
        file.Write(0, bytes);
        file.SetLength(bytes.Length);
        file.Flush();
    }

    /// <summary>Takes the space of the next exchange, where there is some.</summary>
    private static void Prepare(IFileSystem files, string directory, string temporary, byte[] bytes)
    {
        try
        {
            Write(files, temporary, new byte[bytes.Length]);
            files.FlushDirectory(directory);
        }
        catch (NoSpaceException)
        {
            // Then the next one asks for it again.
        }
    }
}
