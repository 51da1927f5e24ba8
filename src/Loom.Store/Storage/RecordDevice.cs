using FASTER.core;
using Loom.Raft.Platform;
using Microsoft.Win32.SafeHandles;

namespace Loom.Store.Storage;

/// <summary>
/// FASTER's log as files <c>hlog.log.0, .1, …</c>, written by a thread of its own (N3): FASTER's managed device
/// completes on the thread pool, where callers that wait for a completion may have taken every thread. FASTER reads
/// only when it recovers.
/// </summary>
/// <remarks>
/// A failed or short write is reported to <see cref="RecordErrors"/> and then, to FASTER, as done, so that the callers
/// in there return.
/// It is safe because from the report on the store neither serves nor accepts anything.
/// Writes are not flushed one by one: a checkpoint flushes the files before it names them
/// (<see cref="RecordFiles.Flush"/>), and what is written long before it goes file by file. FASTER deletes no file: what
/// the checkpoint before needs stays until the next one is durable (H15, <see cref="RecordFiles.DeleteBelow"/>).
/// </remarks>
internal sealed class RecordDevice : StorageDeviceBase
{
    private const uint Sector = 512;
    private const int SpaceRetryMilliseconds = 100;

    private readonly RecordErrors errors;
    private readonly RecordThreads writer;
    private volatile bool closing;
    private volatile bool stopping;

    public RecordDevice(string path, RecordStoreOptions options, RecordErrors errors)
        : base(path, Sector, -1)
    {
        PageBytes = (int)options.PageBytes;
        SegmentBytes = (int)options.SegmentBytes;
        Files = new RecordFiles(path, SegmentBytes, errors);
        Reserve = new RecordReserve(path, Files, options);
        this.errors = errors;
        writer = new("loom-records-write", 1, errors);
    }

    public int PageBytes { get; }

    public int SegmentBytes { get; }

    /// <summary>The files that the log is in.</summary>
    public RecordFiles Files { get; }

    /// <summary>The disk space that the log has ahead of its end.</summary>
    public RecordReserve Reserve { get; }

    /// <summary>For tests: throws or returns in place of the disk.</summary>
    internal Action<long, int>? BeforeWrite { get; set; }

    /// <summary>Is told the address and the place in memory of each page that FASTER reads.</summary>
    public Action<long, nint>? OnPageRead { get; set; }

    public override void WriteAsync(
        IntPtr sourceAddress,
        int segmentId,
        ulong destinationAddress,
        uint numBytesToWrite,
        DeviceIOCompletionCallback callback,
        object context
    ) =>
        writer.Post(() =>
        {
            try
            {
                Write(sourceAddress, segmentId, (long)destinationAddress, (int)numBytesToWrite);
                if (!closing)
                {
                    Files.FlushBehind(segmentId);
                }
            }
            // Whatever it was, the page is lost and the replica ends.
            catch (Exception e)
            {
                errors.Report(
                    new IOException(
                        $"write {FileName}.{segmentId} @{destinationAddress} +{numBytesToWrite}: {e.Message}",
                        e
                    )
                );
            }

            callback(0, numBytesToWrite, context);
        });

    /// <summary>
    /// FASTER's recovery gets empty pages, because it would believe each length in a damaged one. It needs no record:
    /// <see cref="RecordAddresses"/> finds them. The store fills the pages afterwards.
    /// </summary>
    public override unsafe void ReadAsync(
        int segmentId,
        ulong sourceAddress,
        IntPtr destinationAddress,
        uint readLength,
        DeviceIOCompletionCallback callback,
        object context
    ) =>
        writer.Post(() =>
        {
            OnPageRead?.Invoke(((long)segmentId * SegmentBytes) + (long)sourceAddress, destinationAddress);
            new Span<byte>((void*)destinationAddress, (int)readLength).Clear();
            callback(0, readLength, context);
        });

    private unsafe void Write(IntPtr source, int segment, long at, int length)
    {
        while (true)
        {
            try
            {
                SafeFileHandle file = Files.Open(segment);
                BeforeWrite?.Invoke(((long)segment * segmentSize) + at, length);
                RandomAccess.Write(file, new ReadOnlySpan<byte>((void*)source, length), at);
                Files.Written(segment);
                return;
            }
            catch (IOException e) when (Posix.IsOutOfSpace(e.HResult) && !stopping)
            {
                // Nothing is lost: the page is in memory until it is written. It comes to this only for what was not
                // reserved (a delete of millions, a file system that cannot).
                Thread.Sleep(SpaceRetryMilliseconds);
            }
        }
    }

    /// <summary>Runs work on the writer's thread, so that no page is written meanwhile.</summary>
    public void Post(Action work) => writer.Post(work);

    /// <summary>Deletes nothing: the checkpoint before may need the file (H15).</summary>
    public override void RemoveSegment(int segment) { }

    public override void RemoveSegmentAsync(int segment, AsyncCallback callback, IAsyncResult result)
    {
        RemoveSegment(segment);
        callback(result);
    }

    public override long GetFileSize(int segment) => segmentSize;

    public override void Dispose() => Stop(Environment.TickCount64);

    /// <summary>Finishes the writes that were asked for, and takes no more. False: one hangs in the disk.</summary>
    public bool StopWriting(long untilTicks)
    {
        closing = true;
        return writer.Stop(untilTicks);
    }

    /// <summary>
    /// Finishes what was asked for and closes the files. False: a thread hangs in the disk, and everything stays open
    /// that it may use.
    /// </summary>
    public bool Stop(long untilTicks)
    {
        closing = stopping = true;
        if (!writer.Stop(untilTicks))
        {
            return false;
        }

        Files.Close();
        return true;
    }
}
