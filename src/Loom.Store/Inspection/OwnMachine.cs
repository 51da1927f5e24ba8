using System.Runtime.InteropServices;
using Loom.Platform;
using Loom.Raft.Platform;

namespace Loom.Store.Inspection;

/// <summary>Asks the operating system about this member's disk and process.</summary>
internal sealed class OwnMachine(LoomOptions options)
{
    private readonly string directory = Path.GetFullPath(options.DataDirectory);
    private readonly Lock gate = new();
    private Task<(DiskReport?, string?)>? reading;

    /// <summary>
    /// Returns the report on the data directory's file system, or the reason why there is none, within a time limit.
    /// </summary>
    public async Task<(DiskReport? Facts, string? Problem)> DiskAsync(TimeSpan limit, CancellationToken stop)
    {
        Task<(DiskReport?, string?)> read;
        lock (gate)
        {
            // A hanging file system blocks the thread that asks. So all calls share one pending read.
            read = reading = reading is { IsCompleted: false } ? reading : Task.Run(ReadDisk, CancellationToken.None);
        }

        try
        {
            return await read.WaitAsync(limit, stop).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            return (null, $"the file system of {directory} did not answer in time");
        }
    }

    public ProcessReport Process() =>
        new()
        {
            System = $"{RuntimeInformation.OSDescription}, {RuntimeInformation.RuntimeIdentifier}",
            Runtime = RuntimeInformation.FrameworkDescription,
            Processors = Environment.ProcessorCount,
            ResidentBytes = Environment.WorkingSet,
            MemoryLimitBytes = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes,
            RecordMemoryBytes = options.EffectiveRecordMemoryBytes,
            OpenFiles = NativeCalls.IsLinux ? FileDescriptors.CountOpen() : null,
            FileLimit = FileDescriptors.Limit,
        };

    private (DiskReport?, string?) ReadDisk()
    {
        try
        {
            DriveInfo drive = new(directory);
            DiskReport facts = new()
            {
                Directory = directory,
                FileSystem = drive.DriveFormat,
                FreeBytes = drive.AvailableFreeSpace,
                TotalBytes = drive.TotalSize,
                FreeInodes = Posix.FreeInodes(directory),
                MinFreeBytes = options.MinFreeDiskBytes,
            };
            return (facts, null);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException or ArgumentException)
        {
            return (null, $"the file system of {directory} cannot be examined: {exception.Message}");
        }
    }
}
