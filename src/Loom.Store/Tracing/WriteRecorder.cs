using Loom.Store.Tracing;

namespace Loom.Administration;

/// <summary>
/// Holds the writes that were made since <see cref="ILoomDiagnostics.RecordWrites"/>. It takes the first 1,000 and ignores the
/// rest. Only the innermost of nested recorders gets a write. Safe from any thread.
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
    /// The reports of the writes that have ended so far, in that order, failed writes too. It waits until each member has
    /// the write on its disk or does not respond. It waits about five seconds at most, and works after
    /// <see cref="Dispose"/> too.
    /// </summary>
    /// <param name="cancellationToken">Stops the waiting.</param>
    public async Task<IReadOnlyList<WriteReport>> ReportsAsync(CancellationToken cancellationToken = default)
    {
        ObservedWrite[] writes = recording?.Writes ?? [];
        await Task.WhenAll(writes.Select(write => write.Settled)).WaitAsync(cancellationToken).ConfigureAwait(false);
        return [.. writes.Select(WriteAnalysis.Report)];
    }

    /// <summary>Ends the recording.</summary>
    public void Dispose() => recordings?.End(recording!);
}
