using Loom.Raft;

namespace LoomSamples;

/// <summary>Collects another member's <see cref="Snapshot"/>, beside the state that serves.</summary>
internal sealed class Installation : IStateInstallation
{
    // More than a full hall, even if JSON escapes each letter of each guest.
    private const int MaxBytes = 8 << 20;

    private readonly List<byte> received = [];
    private readonly CheckpointFiles files;
    private readonly byte[] header;

    public Installation(StatePosition at, ReadOnlyMemory<byte> header, CheckpointFiles files)
    {
        if (header.Span is not [Snapshot.Version, ..])
        {
            throw new RaftException(
                RaftErrorCode.CannotOpen,
                "The snapshot is of a newer version. Upgrade this server."
            );
        }

        (At, this.header, this.files) = (at, header.ToArray(), files);
        Path = files.NewInstallationPath();
    }

    public StatePosition At { get; }

    /// <summary>The file that <see cref="Complete"/> writes.</summary>
    public string Path { get; }

    public byte[] State => [.. received];

    public void Write(StateChunk chunk)
    {
        if (received.Count + chunk.Bytes.Length > MaxBytes)
        {
            throw new RaftException(RaftErrorCode.Corruption, "The snapshot is larger than any state.");
        }

        received.AddRange(chunk.Bytes.Span);
    }

    public void Complete()
    {
        if (!Snapshot.HeaderOf(State).SequenceEqual(header))
        {
            throw new RaftException(RaftErrorCode.Corruption, "The snapshot does not have the hash of its header.");
        }

        files.Write(Path, At, State);
    }

    /// <summary>After a switch the file has another name, so this deletes nothing.</summary>
    public void Dispose() => File.Delete(Path);
}
