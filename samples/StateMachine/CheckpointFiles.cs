using System.Security.Cryptography;
using System.Text.Json;
using Loom.Raft;

namespace LoomSamples;

/// <summary>A state, its owner, and its place in the log. Its file is a SHA-256, and then this record as JSON.</summary>
internal sealed record Checkpoint(ulong Cluster, ulong Member, StatePosition At, byte[] State);

/// <summary>
/// The files of the state: the two newest <c>checkpoint-INDEX</c>, and <c>installed-…</c> for a snapshot that is whole
/// but not yet in force. A crash may come between any two lines here.
/// </summary>
internal sealed class CheckpointFiles(string directory)
{
    private readonly Lock gate = new();
    private StateOrigin owner;
    private long newest;
    private bool isCondemned;

    /// <summary>Finds the newest whole checkpoint from which the log goes on. Null: the log has all entries.</summary>
    public (Checkpoint Newest, long PreviousIndex)? Open(StateOrigin origin)
    {
        owner = origin;
        Directory.CreateDirectory(directory);
        Disk.FlushDirectory(Path.GetDirectoryName(Path.GetFullPath(directory))!);
        if (origin.StartOver)
        {
            Delete("*");
            return null;
        }

        // If the log already begins behind a snapshot, a crash came before the switch to it.
        foreach (string file in Directory.GetFiles(directory, "installed-*"))
        {
            if (Read(file)?.At.Index == origin.LogBase && Usable().Length == 0)
            {
                Adopt(file, origin.LogBase);
            }
        }

        Checkpoint[] usable = Usable();
        if (usable.Length == 0 && origin.LogBase > 0)
        {
            throw new SnapshotNeededException(origin.LogBase, $"{directory} has no checkpoint that fits the log");
        }

        Delete("installed-*");
        newest = usable.FirstOrDefault()?.At.Index ?? 0;
        return usable.Length == 0 ? null : (usable[0], usable.ElementAtOrDefault(1)?.At.Index ?? 0);
    }

    /// <summary>Writes a checkpoint. The one before it stays, in case this one is damaged later.</summary>
    public void Save(StatePosition at, byte[] state)
    {
        lock (gate)
        {
            if (!isCondemned && at.Index > newest)
            {
                Write(PathOf(at.Index), at, state);
                Delete("checkpoint-*", PathOf(at.Index), PathOf(newest));
                newest = at.Index;
            }
        }
    }

    /// <summary>Makes an installed snapshot the only checkpoint.</summary>
    public void Adopt(string installed, long index)
    {
        lock (gate)
        {
            File.Move(installed, PathOf(index), overwrite: true);
            Disk.FlushDirectory(directory);
            Delete("checkpoint-*", PathOf(index));
            (newest, isCondemned) = (index, false);
        }
    }

    /// <summary>Deletes the checkpoints of a wrong state, and keeps no further one until <see cref="Adopt"/>.</summary>
    public void Condemn()
    {
        lock (gate)
        {
            isCondemned = true;
            Delete("checkpoint-*");
        }
    }

    public string NewInstallationPath() => Path.Combine(directory, $"installed-{Guid.NewGuid():N}");

    /// <summary>The file is durable on return. One that a crash has torn fails its hash, and is not opened.</summary>
    public void Write(string path, StatePosition at, byte[] state)
    {
        byte[] json = JsonSerializer.SerializeToUtf8Bytes(
            new Checkpoint(owner.ClusterId, owner.Member.Value, at, state)
        );
        Disk.Write(path, [.. SHA256.HashData(json), .. json]);
        Disk.FlushDirectory(directory);
    }

    /// <summary>The newest first.</summary>
    private Checkpoint[] Usable() =>
        [
            .. Directory
                .GetFiles(directory, "checkpoint-*")
                .Select(Read)
                .OfType<Checkpoint>()
                .Where(checkpoint => checkpoint.At.Index >= owner.LogBase)
                .OrderByDescending(checkpoint => checkpoint.At.Index),
        ];

    /// <summary>Returns null for a damaged file.</summary>
    private Checkpoint? Read(string path)
    {
        ReadOnlySpan<byte> file = File.ReadAllBytes(path);
        const int hashBytes = SHA256.HashSizeInBytes;
        if (file.Length < hashBytes || !file.StartsWith(SHA256.HashData(file[hashBytes..])))
        {
            return null;
        }

        Checkpoint found = JsonSerializer.Deserialize<Checkpoint>(file[hashBytes..])!;
        return (found.Cluster, found.Member) == (owner.ClusterId, owner.Member.Value)
            ? found
            : throw new RaftException(RaftErrorCode.CannotOpen, $"{path} belongs to another member.");
    }

    private void Delete(string pattern, params string[] except)
    {
        foreach (string file in Directory.GetFiles(directory, pattern).Except(except))
        {
            File.Delete(file);
        }

        Disk.FlushDirectory(directory);
    }

    private string PathOf(long index) => Path.Combine(directory, $"checkpoint-{index:D20}");
}
