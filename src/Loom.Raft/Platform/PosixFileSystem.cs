using Microsoft.Win32.SafeHandles;

namespace Loom.Raft.Platform;

/// <summary>
/// The <see cref="IFileSystem"/> for real files. It calls fdatasync and fsync itself, because .NET has no fdatasync
/// and cannot flush a directory. Each error of theirs is thrown: a log that missed one would acknowledge writes that
/// are on no disk (rule L1, docs/decisions/0003-durable-log.md).
/// </summary>
internal sealed class PosixFileSystem : IFileSystem
{
    public static readonly PosixFileSystem Instance = new();

    /// <summary>
    /// A file system for a caller that only reads. It refuses each call that would change a file, and its flush does
    /// nothing. So a user without write permission can verify a directory, and the directory stays as it was.
    /// </summary>
    public static readonly PosixFileSystem ReadOnly = new() { IsReadOnly = true };

    private bool IsReadOnly { get; init; }

    public bool FileExists(string path) => File.Exists(path);

    public void CreateDirectory(string path) =>
        Change("create directory", path, () => Posix.CreatePrivateDirectory(path));

    public IReadOnlyList<string> ListFiles(string directory)
    {
        string[] names = [];
        Checked("list", directory, () =>
            names = Directory.Exists(directory)
                ? [.. Directory.GetFiles(directory).Select(path => Path.GetFileName(path))]
                : []
        );
        Array.Sort(names, StringComparer.Ordinal);
        return names;
    }

    public IFile Open(string path, bool create)
    {
        RefuseIf(IsReadOnly && create, "create", path);
        SafeFileHandle? handle = null;
        Checked("open", path, () =>
            handle = File.OpenHandle(
                path,
                create ? FileMode.OpenOrCreate : FileMode.Open,
                IsReadOnly ? FileAccess.Read : FileAccess.ReadWrite,
                FileShare.ReadWrite | FileShare.Delete
            )
        );
        return new PosixFile(path, handle!, IsReadOnly);
    }

    public void Rename(string from, string to) => Change("rename", from, () => File.Move(from, to, overwrite: true));

    public void Delete(string path) => Change("delete", path, () => File.Delete(path));

    public void FlushDirectory(string path)
    {
        if (!IsReadOnly)
        {
            Posix.FlushDirectory(path);
        }
    }

    private void Change(string act, string path, Action operation)
    {
        RefuseIf(IsReadOnly, act, path);
        Checked(act, path, operation);
    }

    private static void RefuseIf(bool isRefused, string act, string path)
    {
        if (isRefused)
        {
            throw new InvalidOperationException($"{path} is only looked at: nothing may {act} it");
        }
    }

    /// <summary>
    /// Runs an operation, and turns the various exceptions of .NET into the <see cref="IOException"/> that the
    /// interface promises.
    /// </summary>
    private static void Checked(string act, string path, Action operation)
    {
        try
        {
            operation();
        }
        catch (Exception e)
            when (e is UnauthorizedAccessException or IOException or ArgumentException or NotSupportedException)
        {
            throw Failure($"Cannot {act} {path}: {e.Message}", e);
        }
    }

    private static IOException Failure(string message, Exception cause) =>
        Posix.IsOutOfSpace(cause.HResult) ? new NoSpaceException(message, cause) : new IOException(message, cause);

    private sealed class PosixFile(string path, SafeFileHandle handle, bool isReadOnly) : IFile
    {
        public long Length => RandomAccess.GetLength(handle);

        public int Read(long offset, Span<byte> buffer)
        {
            int total = 0;
            try
            {
                while (total < buffer.Length)
                {
                    int count = RandomAccess.Read(handle, buffer[total..], offset + total);
                    if (count == 0)
                    {
                        break;
                    }
                    total += count;
                }
            }
            catch (IOException e)
            {
                throw new UnreadableException(path, offset, e);
            }

            return total;
        }

        public void Write(long offset, ReadOnlySpan<byte> bytes)
        {
            RefuseIf(isReadOnly, "write", path);
            try
            {
                RandomAccess.Write(handle, bytes, offset);
            }
            catch (IOException e)
            {
                throw Failure($"Cannot write {path} at {offset}: {e.Message}", e);
            }
        }

        public void SetLength(long length)
        {
            RefuseIf(isReadOnly, "cut", path);
            try
            {
                RandomAccess.SetLength(handle, length);
            }
            catch (IOException e)
            {
                throw Failure($"Cannot set the length of {path} to {length}: {e.Message}", e);
            }
        }

        public void Allocate(long length)
        {
            RefuseIf(isReadOnly, "allocate", path);
            long before = Length;
            if (length <= before)
            {
                return;
            }
            try
            {
                if (!Posix.TryAllocate(path, handle, 0, length))
                {
                    // This file system cannot allocate without writing, so write zeros.
                    for (long at = before; at < length; at += ZeroBlock.Bytes.Length)
                    {
                        Write(at, ZeroBlock.Bytes.AsSpan(0, (int)Math.Min(ZeroBlock.Bytes.Length, length - at)));
                    }
                }
            }
            catch (NoSpaceException)
            {
                // Either method may have allocated a part of the space. Release it.
                SetLength(before);
                throw;
            }
        }

        public void Flush()
        {
            if (!isReadOnly)
            {
                Posix.FlushData(path, handle);
            }
        }

        public void Dispose() => handle.Dispose();
    }
}
