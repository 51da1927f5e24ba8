using System.Globalization;
using Loom.Raft.Platform;
using Microsoft.Win32.SafeHandles;

namespace Loom.Store.Storage;

/// <summary>
/// The files <c>hints.0, .1, …</c> beside the record files of the same numbers. A start reads one instead of its record
/// file (decision 0005). They are only a cache: without a whole one, the start reads and verifies the records.
/// </summary>
/// <param name="directory">Of one generation of records.</param>
/// <param name="segmentBytes">Of a record file.</param>
internal sealed class HintFiles(string directory, int segmentBytes)
{
    private readonly string path = Path.Combine(directory, "hints");
    private byte[] buffer = [];

    /// <summary>The numbers of the record files that have one, whole or not.</summary>
    public List<int> List() => RecordFiles.SegmentsOf(path);

    /// <summary>
    /// The hints for the records from an address to the end of their file. One thread; valid until its next call.
    /// </summary>
    /// <returns>Empty: there are none that are whole.</returns>
    public ReadOnlySpan<byte> Read(long from)
    {
        long segment = from / segmentBytes;
        try
        {
            using SafeFileHandle file = File.OpenHandle(PathOf(segment), share: FileShare.ReadWrite | FileShare.Delete);
            int length = (int)Math.Min(RandomAccess.GetLength(file), segmentBytes);
            buffer = buffer.Length >= length ? buffer : new byte[length + (length / 4)];
            Span<byte> bytes = buffer.AsSpan(0, RandomAccess.Read(file, buffer.AsSpan(0, length), 0));
            return HintCodec.Covers(bytes, from, (segment + 1) * segmentBytes) ? bytes : [];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return [];
        }
    }

    /// <summary>
    /// Not flushed: one that a crash tears fails its checksum. Hints of more than half of their file would save a
    /// start too little for their space, so they are not kept.
    /// </summary>
    /// <returns>False: it could not be written now.</returns>
    public bool TryWrite(long segment, ReadOnlySpan<byte> hints)
    {
        try
        {
            if (hints.Length <= segmentBytes / 2)
            {
                File.WriteAllBytes(PathOf(segment), hints);
            }

            return true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            TryDelete(segment);
            return false;
        }
    }

    /// <summary>Any thread. Where the disk refuses it, the file stays.</summary>
    public void TryDelete(long segment)
    {
        try
        {
            File.Delete(PathOf(segment));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException) { }
    }

    /// <summary>
    /// Deletes those whose records do not all lie between two addresses. Durable on return: other records may be written
    /// in the place of theirs.
    /// </summary>
    public void KeepWithin(long begin, long end)
    {
        List<int> stale = List()
            .FindAll(one => (one + 1L) * segmentBytes is var until && (until <= begin || until > end));
        stale.ForEach(segment => File.Delete(PathOf(segment)));
        if (stale.Count > 0)
        {
            Posix.FlushDirectory(directory);
        }
    }

    private string PathOf(long segment) => string.Create(CultureInfo.InvariantCulture, $"{path}.{segment}");
}
