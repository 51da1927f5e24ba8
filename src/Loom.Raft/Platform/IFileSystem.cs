namespace Loom.Raft.Platform;

/// <summary>
/// The blocking file operations that the log needs. The interface exists so that the simulator can run the real log on
/// a disk that loses and tears unflushed writes (rule T2).
/// </summary>
/// <remarks>
/// Every failure is an <see cref="IOException"/>. A lack of space is a <see cref="NoSpaceException"/>, except in a
/// flush. Paths use '/', and are absolute or relative to the data directory, as the caller chooses.
/// </remarks>
internal interface IFileSystem
{
    bool FileExists(string path);

    /// <summary>
    /// Creates a directory and its missing parents. To make that durable, the caller must flush the parent.
    /// </summary>
    void CreateDirectory(string path);

    /// <summary>
    /// Returns the names (not the paths) of the files in a directory, in ordinal order. The list is empty if the
    /// directory does not exist.
    /// </summary>
    IReadOnlyList<string> ListFiles(string directory);

    /// <summary>
    /// Opens a file for reading and writing. A missing file is created if <paramref name="create"/> is true, and is an
    /// error otherwise.
    /// </summary>
    IFile Open(string path, bool create);

    /// <summary>
    /// Renames a file, and atomically replaces any file of the new name. The change is visible at once, and durable
    /// after <see cref="FlushDirectory"/>.
    /// </summary>
    void Rename(string from, string to);

    void Delete(string path);

    /// <summary>
    /// Flushes a directory with fsync, so that the files that were created, renamed or deleted in it stay so after a
    /// power cut (rule L5).
    /// </summary>
    void FlushDirectory(string path);
}

/// <summary>An open file of an <see cref="IFileSystem"/>, which is read and written at explicit offsets.</summary>
internal interface IFile : IDisposable
{
    long Length { get; }

    /// <summary>
    /// Reads into the buffer, and returns the number of bytes. It reads less than the buffer holds only at the end of
    /// the file.
    /// </summary>
    int Read(long offset, Span<byte> buffer);

    void Write(long offset, ReadOnlySpan<byte> bytes);

    void SetLength(long length);

    /// <summary>
    /// Extends the file to this length if it is shorter, and allocates disk space for all of it. Writes up to that
    /// length then need no more space.
    /// </summary>
    /// <exception cref="NoSpaceException">There is not enough space. The file keeps its length.</exception>
    void Allocate(long length);

    /// <summary>
    /// Makes the file's data durable with fdatasync. It throws on any error, and the caller must not retry (rule L1).
    /// </summary>
    void Flush();
}
