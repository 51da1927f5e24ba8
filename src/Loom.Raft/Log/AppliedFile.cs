using Loom.Raft.Platform;

namespace Loom.Raft.Log;

/// <summary>Keeps the file raft/applied current while a member runs (<see cref="AppliedMark"/>). It is thread-safe.</summary>
/// <remarks>
/// The file is not flushed, because that would double the flushes of each write. The page cache keeps the mark if the
/// process is killed. A power cut leaves an older one, which is still true.
/// </remarks>
/// <param name="files">The file system.</param>
/// <param name="directory">The directory of the log.</param>
/// <param name="clusterId">The id of the member's cluster.</param>
/// <param name="buildId">Identifies the code that applies the entries.</param>
internal sealed class AppliedFile(IFileSystem files, string directory, ulong clusterId, ulong buildId) : IDisposable
{
    private readonly Lock gate = new();
    private readonly string path = $"{directory}/{AppliedMark.FileName}";
    private readonly WireWriter bytes = new(AppliedMark.Bytes);
    private IFile? file;
    private bool isWithdrawn;

    /// <summary>Records the hash after an applied entry. Call it before any caller learns the outcome of that entry.</summary>
    public void Record(long index, long term, UInt128 hash)
    {
        lock (gate)
        {
            if (isWithdrawn)
            {
                return;
            }

            new AppliedMark(clusterId, index, term, hash, buildId, AppliedMark.OwnWriter).Encode(bytes);
            try
            {
                file ??= files.Open(path, create: true);
                file.Write(0, bytes.Written);
            }
            catch (NoSpaceException)
            {
                // A full disk must not stop the member (rule S6). The previous mark stays, and is still true.
            }
        }
    }

    /// <summary>
    /// Durably deletes the mark, and records none until <see cref="Resume"/>. Call it when the member's state has turned
    /// out to be wrong, because a correct replay would not reach that state's hash (rule S5).
    /// </summary>
    public void Withdraw()
    {
        lock (gate)
        {
            Dispose();
            files.Delete(path);
            files.FlushDirectory(directory);
        }
    }

    /// <summary>Records marks again, because a snapshot has replaced the member's state.</summary>
    public void Resume()
    {
        lock (gate)
        {
            isWithdrawn = false;
        }
    }

    /// <summary>Closes the file, and keeps the mark.</summary>
    public void Dispose()
    {
        lock (gate)
        {
            isWithdrawn = true;
            file?.Dispose();
            file = null;
        }
    }
}
