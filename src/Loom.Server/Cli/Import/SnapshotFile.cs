using System.Buffers.Binary;
using System.Security.Cryptography;
using Google.Protobuf;
using Loom.Raft.Options;
using Loom.Store.Snapshots;
using Microsoft.Win32.SafeHandles;

namespace Loom.Server.Cli.Import;

/// <summary>A snapshot of etcd on this machine: a bbolt database, followed by its SHA-256.</summary>
/// <param name="file">The open file, which this object closes.</param>
/// <param name="name">The name of the snapshot in messages.</param>
internal sealed class SnapshotFile(SafeFileHandle file, string name) : IDisposable
{
    public SafeFileHandle Handle => file;

    /// <summary>
    /// The start of the snapshot file's SHA-256, which tells this file from others. It is set by <see cref="Read"/>.
    /// </summary>
    public ulong Id { get; private set; }

    public static SnapshotFile Open(string path)
    {
        using (FileStream probe = File.OpenRead(path))
        {
            if (!probe.CanSeek)
            {
                throw CommandException.Usage($"{path} is a pipe. Nothing was changed", "save the snapshot as a file");
            }
        }

        return new(File.OpenHandle(path), path);
    }

    /// <summary>
    /// Creates a temporary file that is already unlinked, so that no secret stays on disk if the process is killed.
    /// </summary>
    public static SnapshotFile Temporary(string name)
    {
        string path = Path.GetTempFileName();
        SafeFileHandle file = File.OpenHandle(path, FileMode.Open, FileAccess.ReadWrite, FileShare.Delete);
        File.Delete(path);
        return new(file, name);
    }

    /// <summary>
    /// Checks the hash of etcd's snapshot file and every key version in it, and returns its content. A file without a
    /// hash is refused if <paramref name="needsHash"/> is true.
    /// </summary>
    /// <exception cref="CommandException">The file is damaged, or is no snapshot of etcd.</exception>
    public EtcdSnapshot Read(bool needsHash, CommandSession session)
    {
        try
        {
            long length = RandomAccess.GetLength(file);
            RefuseBackupOfLoom();
            BoltFile database = new(file);
            bool hasHash = length % BackupFormat.Alignment == BackupFormat.DigestBytes;
            if (needsHash && !hasHash)
            {
                throw CommandException.Failure(
                    $"{name} does not end with a hash, so damage would not show. Nothing was changed",
                    "use a file of etcdctl snapshot save; for member/snap/db of a stopped etcd, add --skip-hash-check"
                );
            }

            CheckHash(hasHash ? length - BackupFormat.DigestBytes : length, hasHash, session);
            return new EtcdSnapshot(database, count => Count(count, session));
        }
        catch (Exception exception) when (exception is InvalidDataException or InvalidProtocolBufferException)
        {
            string why = exception is InvalidDataException ? exception.Message : "a record cannot be decoded";
            throw CommandException.Failure(
                $"{name} cannot be imported: {why}. Nothing was changed",
                "take another snapshot with etcdctl snapshot save, from another member if this happens again"
            );
        }
    }

    public void Dispose() => file.Dispose();

    private static void Count(long records, CommandSession session)
    {
        if (records % 4096 == 0)
        {
            session.CancellationToken.ThrowIfCancellationRequested();
            session.Progress.Show("checking records", null, $"{records}");
        }
    }

    private void RefuseBackupOfLoom()
    {
        Span<byte> start = stackalloc byte[4];
        if (RandomAccess.Read(file, start, 0) == start.Length && start.SequenceEqual(BackupFormat.MagicBytes))
        {
            throw CommandException.Failure(
                $"{name} is of Loom, not of etcd. Nothing was changed",
                "loom backup save and loom backup restore copy a cluster of Loom"
            );
        }
    }

    private void CheckHash(long length, bool hasHash, CommandSession session)
    {
        using IncrementalHash hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        byte[] buffer = new byte[1 << 20];
        for (long at = 0; at < length; )
        {
            session.CancellationToken.ThrowIfCancellationRequested();
            session.Progress.Show("checking the hash", (double)at / length, OptionText.Size(at));
            int got = RandomAccess.Read(file, buffer.AsSpan(0, (int)Math.Min(buffer.Length, length - at)), at);
            hash.AppendData(buffer, 0, got);
            at += got > 0 ? got : throw new InvalidDataException("it ends too early");
        }

        byte[] computed = hash.GetHashAndReset();
        Id = BinaryPrimitives.ReadUInt64BigEndian(computed);
        if (hasHash && !computed.AsSpan().SequenceEqual(buffer.AsSpan(0, RandomAccess.Read(file, buffer, length))))
        {
            throw new InvalidDataException("it is damaged, because its hash does not match");
        }
    }
}
