using Loom.Raft.Platform;
using Loom.Simulation.Disk;

namespace Loom.Simulation.Cluster;

/// <summary>Reads a simulated disk from outside its process. The faults that wait for the process do not fire.</summary>
internal sealed class DiskView(SimulatedDisk disk) : IFileSystem
{
    public bool FileExists(string path) => disk.FileExists(path);

    public IReadOnlyList<string> ListFiles(string directory) => disk.ListFiles(directory);

    public IFile Open(string path, bool create) => new Copy(disk.ReadAll(path));

    public void CreateDirectory(string path) => throw new NotSupportedException();

    public void Rename(string from, string to) => throw new NotSupportedException();

    public void Delete(string path) => throw new NotSupportedException();

    public void FlushDirectory(string path) => throw new NotSupportedException();

    private sealed class Copy(byte[] content) : IFile
    {
        public long Length => content.Length;

        public int Read(long offset, Span<byte> buffer)
        {
            ReadOnlySpan<byte> rest = content.AsSpan((int)Math.Min(offset, Length));
            int count = Math.Min(rest.Length, buffer.Length);
            rest[..count].CopyTo(buffer);
            return count;
        }

        public void Write(long offset, ReadOnlySpan<byte> bytes) => throw new NotSupportedException();

        public void SetLength(long length) => throw new NotSupportedException();

        public void Allocate(long length) => throw new NotSupportedException();

        public void Flush() => throw new NotSupportedException();

        public void Dispose() { }
    }
}
