using System.Security.Cryptography;
using Loom.Raft;
using Loom.Raft.Host;
using Loom.Raft.Platform;
using Loom.Store.Apply;
using Loom.Store.Mvcc;
using Loom.Store.Replica;
using Loom.Store.Tracing;
using Microsoft.Extensions.Logging.Abstractions;

namespace Loom.TestSupport;

/// <summary>Real files whose flushes take longer, below a real member whose records are in memory.</summary>
public sealed class SlowDisk
{
    private volatile int milliseconds;

    /// <summary>What each flush takes more, from now on.</summary>
    public int Milliseconds
    {
        get => milliseconds;
        set => milliseconds = value;
    }

    public async Task<LoomStore> OpenStoreAsync(LoomOptions options)
    {
        ulong seed = BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(8));
        HostSettings settings = RaftNode.SettingsFor(options.ToRaft(), seed) with
        {
            Files = new SlowFiles(PosixFileSystem.Instance, this),

            // A directory that is closed too late stays locked, and a test opens it again.
            CloseLimit = 60_000_000_000,
        };
        LoomStateMachine machine = new(new KeyIndex(), new MemoryRecordDirectory());
        RaftNode node = await RaftNode.OpenAsync(settings, machine);
        return new LoomStore(
            new StoreReplica(node, machine, options)
            {
                Observer = new WriteObserver(node, options.Name, NullLogger.Instance),
            }
        );
    }

    private sealed class SlowFiles(PosixFileSystem real, SlowDisk disk) : IFileSystem
    {
        public bool FileExists(string path) => real.FileExists(path);

        public void CreateDirectory(string path) => real.CreateDirectory(path);

        public IReadOnlyList<string> ListFiles(string directory) => real.ListFiles(directory);

        public IFile Open(string path, bool create) => new SlowFile(real.Open(path, create), disk);

        public void Rename(string from, string to) => real.Rename(from, to);

        public void Delete(string path) => real.Delete(path);

        public void FlushDirectory(string path) => real.FlushDirectory(path);
    }

    private sealed class SlowFile(IFile real, SlowDisk disk) : IFile
    {
        public long Length => real.Length;

        public int Read(long offset, Span<byte> buffer) => real.Read(offset, buffer);

        public void Write(long offset, ReadOnlySpan<byte> bytes) => real.Write(offset, bytes);

        public void SetLength(long length) => real.SetLength(length);

        public void Allocate(long length) => real.Allocate(length);

        public void Flush()
        {
            Thread.Sleep(disk.Milliseconds);
            real.Flush();
        }

        public void Dispose() => real.Dispose();
    }
}
