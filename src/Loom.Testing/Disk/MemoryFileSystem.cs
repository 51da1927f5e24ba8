using Loom.Raft.Platform;

namespace Loom.Testing.Disk;

/// <summary>Files in memory. A write is durable at once, so a flush has nothing to do. One thread at a time.</summary>
/// <param name="capacityBytes">What all files together may hold. Beyond it, a file fails to grow as on a full disk.</param>
internal sealed class MemoryFileSystem(long capacityBytes) : IFileSystem
{
    private readonly SortedDictionary<string, MemoryFile> files = new(StringComparer.Ordinal);

    public bool FileExists(string path) => files.ContainsKey(path);

    public void CreateDirectory(string path) { }

    public IReadOnlyList<string> ListFiles(string directory) =>
        [
            .. files
                .Keys.Where(path => path == $"{directory}/{Path.GetFileName(path)}")
                .Select(path => Path.GetFileName(path)),
        ];

    public IFile Open(string path, bool create) =>
        files.GetValueOrDefault(path) ?? (create ? files[path] = new MemoryFile(this) : throw Missing(path));

    public void Rename(string from, string to) => files[to] = Take(from);

    public void Delete(string path) => Take(path);

    public void FlushDirectory(string path) { }

    private static IOException Missing(string path) => new($"There is no file {path}");

    private MemoryFile Take(string path) => files.Remove(path, out MemoryFile? file) ? file : throw Missing(path);

    private void RequireSpace(long bytes)
    {
        if (files.Values.Sum(file => file.Length) + bytes > capacityBytes)
        {
            throw new NoSpaceException("No space left on device (errno 28)");
        }
    }

    private sealed class MemoryFile(MemoryFileSystem disk) : IFile
    {
        // The start of the file; zeros follow. Most tests write little, and should not pay for a whole segment.
        private byte[] start = [];

        public long Length { get; private set; }

        public int Read(long offset, Span<byte> buffer)
        {
            int count = (int)Math.Clamp(Length - offset, 0, buffer.Length);
            Span<byte> stored = start.AsSpan((int)Math.Min(offset, start.Length));
            buffer[..count].Clear();
            stored[..Math.Min(count, stored.Length)].CopyTo(buffer);
            return count;
        }

        public void Write(long offset, ReadOnlySpan<byte> bytes)
        {
            long end = offset + bytes.Length;
            Allocate(end);
            if (end > start.Length)
            {
                Array.Resize(ref start, (int)Math.Clamp(2L * start.Length, end, Length));
            }

            bytes.CopyTo(start.AsSpan((int)offset));
        }

        public void SetLength(long length)
        {
            Allocate(length);
            Array.Resize(ref start, (int)Math.Min(start.Length, length));
            Length = length;
        }

        public void Allocate(long length)
        {
            if (length > Length)
            {
                disk.RequireSpace(length - Length);
                Length = length;
            }
        }

        public void Flush() { }

        public void Dispose() { }
    }
}
