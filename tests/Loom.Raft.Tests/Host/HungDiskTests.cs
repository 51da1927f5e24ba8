using Loom.Raft.Host;
using Loom.Raft.Platform;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Raft.Tests.Host;

/// <summary>E8 with real threads and sockets: the disk of the leader hangs, as a dying one does.</summary>
[NonParallelizable]
public sealed class HungDiskTests
{
    [Test]
    [Category(Tier.Slow)]
    public async Task A_leader_whose_flush_hangs_hands_over()
    {
        await using InProcessCluster<RaftNode> cluster = RaftNodeKind.NewThree();
        SortedDictionary<string, HangingFiles> disks = new(StringComparer.Ordinal);
        SortedDictionary<string, RaftNode> nodes = new(StringComparer.Ordinal);
        ulong seed = 77;
        foreach (string name in new[] { "east", "west", "south" })
        {
            disks[name] = new HangingFiles();
            RaftNodeOptions options = cluster.Options(name);

            // Writes are refused when no leader was heard for three of them: a loaded machine must not come near that.
            options.ElectionTimeout = TimeSpan.FromSeconds(2);
            HostSettings settings = RaftNode.SettingsFor(options, seed++) with { Files = disks[name] };
            nodes[name] = await RaftNode.OpenAsync(settings, new ListMachine());
        }
        foreach (RaftNode node in nodes.Values)
        {
            await node.WaitForLeaderAsync(RaftCalls.Soon());
        }
        string leader = nodes.First(n => n.Value.Status.Role == ReplicaRole.Leader).Key;
        string other = nodes.First(n => n.Value.Status.Role != ReplicaRole.Leader).Key;
        _ = await nodes[other].ProposeAsync(new byte[] { 1 });
        disks[leader].Hang = true;
        int refused = 0;
        bool isHandedOver = false;
        for (long until = Environment.TickCount64 + 60_000; !isHandedOver && Environment.TickCount64 < until; )
        {
            isHandedOver =
                nodes[leader].Status.Role != ReplicaRole.Leader
                && nodes.Values.Any(node => node.Status.Role == ReplicaRole.Leader);
            try
            {
                _ = await nodes[other].ProposeAsync(new byte[64 * 1024]);
            }
            catch (RaftException)
            {
                refused++;
            }
        }
        disks[leader].Hang = false;
        foreach (RaftNode node in nodes.Values)
        {
            await node.DisposeAsync();
        }
        Assert.That(
            (isHandedOver, refused),
            Is.EqualTo((true, 0)),
            "another leads, and no write of another member was refused meanwhile"
        );
    }

    private sealed class HangingFiles : IFileSystem
    {
        private readonly PosixFileSystem real = PosixFileSystem.Instance;

        public volatile bool Hang;

        public bool FileExists(string path) => real.FileExists(path);

        public void CreateDirectory(string path) => real.CreateDirectory(path);

        public IReadOnlyList<string> ListFiles(string directory) => real.ListFiles(directory);

        public IFile Open(string path, bool create) => new HangingFile(real.Open(path, create), this);

        public void Rename(string from, string to) => real.Rename(from, to);

        public void Delete(string path) => real.Delete(path);

        public void FlushDirectory(string path) => real.FlushDirectory(path);
    }

    private sealed class HangingFile(IFile real, HangingFiles owner) : IFile
    {
        public long Length => real.Length;

        public int Read(long offset, Span<byte> buffer) => real.Read(offset, buffer);

        public void Write(long offset, ReadOnlySpan<byte> bytes) => real.Write(offset, bytes);

        public void SetLength(long length) => real.SetLength(length);

        public void Allocate(long length) => real.Allocate(length);

        public void Flush()
        {
            while (owner.Hang)
            {
                Thread.Sleep(10);
            }
            real.Flush();
        }

        public void Dispose() => real.Dispose();
    }
}
