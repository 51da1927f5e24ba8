using FASTER.core;
using Loom.Raft.Platform;
using Microsoft.Win32.SafeHandles;

namespace Loom.Store.Storage;

/// <summary>
/// The storage device for FASTER's log, which writes the files <c>hlog.log.0</c>, <c>hlog.log.1</c> and so on from a
/// dedicated thread (rule N3). FASTER's own managed device completes on the thread pool, where callers that wait for a
/// completion may have taken every thread. FASTER reads from the device only when it recovers.
/// </summary>
/// <remarks>
/// <para>A failed or short write is reported to <see cref="RecordErrors"/>, and then reported to FASTER as done, so
/// that the threads inside FASTER return. That is safe, because after the report the store neither serves nor accepts
/// anything.</para>
/// <para>Writes are not flushed one by one. A checkpoint flushes the files before it refers to them
/// (<see cref="RecordFiles.Flush"/>), and files that were written long before it are flushed one at a time. FASTER
/// deletes no file, because the files that the previous checkpoint needs must stay until the next one is durable
/// (<see cref="RecordFiles.DeleteBelow"/>, decision 0010).</para>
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

    /// <summary>The files that hold FASTER's log of records.</summary>
    public RecordFiles Files { get; }

    /// <summary>The disk space that is reserved beyond the end of the log.</summary>
    public RecordReserve Reserve { get; }

    /// <summary>
    /// For tests: is called with the address and length of each write, and may throw to simulate a disk error.
    /// </summary>
    internal Action<long, int>? BeforeWrite { get; set; }

    /// <summary>Is called with the log address and the memory address of each page that FASTER reads.</summary>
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
            // After any error the page is lost, so the replica ends.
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
    /// Returns zeros in place of the page that FASTER's recovery asks for, because FASTER would trust each length in a
    /// damaged page. FASTER needs no record, since <see cref="RecordAddresses"/> finds them. The store fills the pages
    /// afterwards.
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
                // Wait for space. Nothing is lost, because the page stays in memory until it is written. This happens
                // only if the space was not reserved: for a delete of millions of keys, or on a file system that cannot
                // reserve.
                Thread.Sleep(SpaceRetryMilliseconds);
            }
        }
    }

    /// <summary>
    /// Queues work on the thread that writes the record files, so that no page is written to them while it runs.
    /// </summary>
    public void Post(Action work) => writer.Post(work);

    /// <summary>Deletes nothing, because the previous checkpoint may still need the file.</summary>
    public override void RemoveSegment(int segment) { }

    public override void RemoveSegmentAsync(int segment, AsyncCallback callback, IAsyncResult result)
    {
        RemoveSegment(segment);
        callback(result);
    }

    public override long GetFileSize(int segment) => segmentSize;

    public override void Dispose() => Stop(Environment.TickCount64);

    /// <summary>
    /// Finishes the queued writes, and accepts no more. Returns false if a write still hangs in the disk at the
    /// deadline.
    /// </summary>
    public bool StopWriting(long untilTicks)
    {
        closing = true;
        return writer.Stop(untilTicks);
    }

    /// <summary>
    /// Finishes the queued work, and closes the files. Returns false if the thread hangs in the disk, and then all that
    /// it may use stays open.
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
