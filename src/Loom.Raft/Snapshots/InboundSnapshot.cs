namespace Loom.Raft.Snapshots;

/// <summary>
/// A snapshot that is being downloaded: how much has arrived, and the installation into which it is written. It
/// outlives a broken connection, so that the download can resume.
/// </summary>
internal sealed class InboundSnapshot(
    MemberId source,
    SnapshotManifest manifest,
    IStateInstallation installation,
    long estimatedBytes
)
{
    private bool handedOver;

    public MemberId Source { get; } = source;

    public SnapshotManifest Manifest { get; } = manifest;

    public long EstimatedBytes { get; } = estimatedBytes;

    public TransferPosition Position { get; private set; } = TransferPosition.Start;

    /// <summary>
    /// Writes the next chunk of the snapshot into the new state that is being built. <paramref name="number"/> counts
    /// the chunks from 1.
    /// </summary>
    /// <exception cref="WireException">The number is not that of the next chunk.</exception>
    /// <exception cref="InstallationException">The installation could not write the chunk.</exception>
    public void Take(long number, StateChunk chunk)
    {
        if (number != Position.Chunks + 1)
        {
            throw new WireException($"chunk {number} where chunk {Position.Chunks + 1} belongs");
        }
        InstallationException.Guard(() => installation.Write(chunk));
        Position = Position.After(chunk);
    }

    /// <summary>
    /// Returns whether exactly the chunks that the source has sent have arrived, by their count, size and hash.
    /// </summary>
    public bool IsWhole(SnapshotEnd end) =>
        end.Chunks == Position.Chunks && end.Bytes == Position.Bytes && end.Hash == Position.Hash;

    /// <summary>Verifies the downloaded state after its last chunk, and makes it durable.</summary>
    /// <exception cref="InstallationException">The state is damaged, or the disk is full.</exception>
    public void Complete() => InstallationException.Guard(installation.Complete);

    /// <summary>Returns the new state into which the snapshot was downloaded. The caller owns it from now on.</summary>
    public IStateInstallation HandOver()
    {
        handedOver = true;
        return installation;
    }

    /// <summary>
    /// Deletes the part of the snapshot that has been downloaded, unless <c>HandOver</c> has given it to a new owner.
    /// </summary>
    public void Discard()
    {
        if (!handedOver)
        {
            installation.Dispose();
        }
    }
}

/// <summary>
/// The installation of a snapshot failed on the receiving member. The wrapper distinguishes that from a broken
/// connection, which also causes I/O errors.
/// </summary>
internal sealed class InstallationException(Exception inner) : Exception(inner.Message, inner)
{
    /// <summary>
    /// True if the received data is damaged, so that another source may have a better copy. Otherwise the problem is on
    /// this member.
    /// </summary>
    public bool IsDamage => InnerException is RaftException { Code: RaftErrorCode.Corruption };

    /// <summary>True if the snapshot cannot fit into the memory of this process (rule S13).</summary>
    public bool IsTooLarge => InnerException is StateTooLargeException;

    public static void Guard(Action work)
    {
        try
        {
            work();
        }
        catch (Exception e)
        {
            throw new InstallationException(e);
        }
    }
}
