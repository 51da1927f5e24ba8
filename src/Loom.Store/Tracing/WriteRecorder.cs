using Loom.Store.Tracing;

namespace Loom.Administration;

/// <summary>
/// Collects the timings of the writes that your code makes after <see cref="ILoomDiagnostics.RecordWrites"/>. It keeps
/// the first 1,000 writes and ignores the rest. If recorders are nested, only the innermost gets a write. It is
/// thread-safe.
/// </summary>
public sealed class WriteRecorder : IDisposable
{
    private const int MaxWrites = 1000;

    private readonly Recordings? recordings;
    private readonly Recordings.Recording? recording;

    internal WriteRecorder(Recordings? recordings)
    {
        this.recordings = recordings;
        recording = recordings?.Begin(MaxWrites);
    }

    /// <summary>
    /// Returns a report for each recorded write that has ended, including failed writes, in the order of their ends. It
    /// waits up to about five seconds until each member has the writes on disk. You can call it after
    /// <see cref="Dispose"/> too.
    /// </summary>
    /// <param name="cancellationToken">Stops the waiting.</param>
    public async Task<IReadOnlyList<WriteReport>> GetReportsAsync(CancellationToken cancellationToken = default)
    {
        ObservedWrite[] writes = recording?.Writes ?? [];
        await Task.WhenAll(writes.Select(write => write.Settled)).WaitAsync(cancellationToken).ConfigureAwait(false);
        return [.. writes.Select(WriteAnalysis.Report)];
    }

    /// <summary>Ends the recording.</summary>
    public void Dispose() => recordings?.End(recording!);
}
