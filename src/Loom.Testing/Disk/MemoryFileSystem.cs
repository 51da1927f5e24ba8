using Loom.Raft.Platform;

namespace Loom.Testing.Disk;

/// <summary>
/// A file system in memory, on which the real log runs. Each write counts as durable at once, so a flush does nothing.
/// It is not thread-safe.
/// </summary>
/// <param name="capacityBytes">
/// How many bytes all files together may hold. Beyond that, a write fails as on a full disk.
/// </param>
internal sealed class MemoryFileSystem(long capacityBytes) : IFileSystem
{
    private readonly SortedDictionary<string, MemoryFile> files = new(StringComparer.Ordinal);
    private long usedBytes;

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

    public void Delete(string path) => Take(path).SetLength(0);

    public void FlushDirectory(string path) { }

    private static IOException Missing(string path) => new($"There is no file {path}");

    private MemoryFile Take(string path) => files.Remove(path, out MemoryFile? file) ? file : throw Missing(path);

    private void Use(long bytes)
    {
        if (usedBytes + bytes > capacityBytes)
        {
            throw new NoSpaceException("No space left on device (errno 28)");
        }

        usedBytes += bytes;
    }

    /// <summary>
    /// A file in memory, which keeps each page without the zeros at its end. The log fills a whole page for each write,
    /// largely with zeros. So the renewals of a lease over many simulated days take little memory.
    /// </summary>
    private sealed class MemoryFile(MemoryFileSystem disk) : IFile
    {
        private const int PageBytes = 4096;

        private readonly List<byte[]> pages = [];

        public long Length { get; private set; }

        public int Read(long offset, Span<byte> buffer)
        {
            int count = (int)Math.Clamp(Length - offset, 0, buffer.Length);
            Span<byte> page = stackalloc byte[PageBytes];
            for (int done = 0; done < count; )
            {
                (long number, long start) = Math.DivRem(offset + done, PageBytes);
                int part = Math.Min(count - done, PageBytes - (int)start);
                Load((int)number, page);
                page.Slice((int)start, part).CopyTo(buffer[done..]);
                done += part;
            }

            return count;
        }

        public void Write(long offset, ReadOnlySpan<byte> bytes)
        {
            Allocate(offset + bytes.Length);
            Span<byte> page = stackalloc byte[PageBytes];
            for (int done = 0; done < bytes.Length; )
            {
                (long number, long start) = Math.DivRem(offset + done, PageBytes);
                int part = Math.Min(bytes.Length - done, PageBytes - (int)start);
                Load((int)number, page);
                bytes.Slice(done, part).CopyTo(page[(int)start..]);
                Store((int)number, page);
                done += part;
            }
        }

        public void SetLength(long length)
        {
            for (int number = (int)(length / PageBytes); number < pages.Count; number++)
            {
                long kept = Math.Clamp(length - ((long)number * PageBytes), 0, pages[number].Length);
                Store(number, pages[number].AsSpan(0, (int)kept));
            }

            Length = length;
        }

        public void Allocate(long length) => Length = Math.Max(Length, length);

        public void Flush() { }

        public void Dispose() { }

        private void Load(int number, Span<byte> page)
        {
            page.Clear();
            pages.ElementAtOrDefault(number).CopyTo(page);
        }

        private void Store(int number, ReadOnlySpan<byte> page)
        {
            while (pages.Count <= number)
            {
                pages.Add([]);
            }

            ReadOnlySpan<byte> used = page[..(page.LastIndexOfAnyExcept((byte)0) + 1)];
            disk.Use(used.Length - pages[number].Length);
            pages[number] = used.ToArray();
        }
    }
}
