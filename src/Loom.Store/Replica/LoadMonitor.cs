using System.Diagnostics;
using Loom.Core.Diagnostics;
using Loom.Store.Mvcc;
using Microsoft.Extensions.Logging;
using static System.FormattableString;

namespace Loom.Store.Replica;

/// <summary>Logs the progress of a store that opens, and ends the load of its records if the opening is cancelled.</summary>
internal sealed class LoadMonitor : IDisposable
{
    /// <summary>A load of this many records is slow. Fewer take well under a second.</summary>
    public const long ManyRecords = 100_000;

    private static readonly TimeSpan LogInterval = TimeSpan.FromSeconds(5);

    private readonly OpenProgress progress;
    private readonly ILogger log;
    private readonly CancellationToken cancellationToken;
    private readonly Timer timer;
    private readonly long began = Stopwatch.GetTimestamp();
    private volatile bool hasLogged;
    private volatile bool hasEnded;
    private long loadedRecords;

    public LoadMonitor(OpenProgress progress, ILogger log, CancellationToken cancellationToken)
    {
        this.progress = progress;
        this.log = log;
        this.cancellationToken = cancellationToken;
        timer = new Timer(_ => LogProgress(), null, LogInterval, LogInterval);
    }

    /// <summary>Returns a rebuild that passes all records on to <paramref name="rebuild"/>, and counts them.</summary>
    public IRecordRebuild Follow(IRecordRebuild rebuild)
    {
        // A member that joins its cluster opens its records later, when the caller's token no longer counts.
        if (hasEnded)
        {
            return rebuild;
        }

        long all = rebuild.ExpectedRecords;
        Volatile.Write(ref loadedRecords, 0);
        progress.Begin(() =>
            Invariant($"It has loaded {Math.Min(all, Volatile.Read(ref loadedRecords)):N0} of {all:N0} records")
        );
        if (all >= ManyRecords)
        {
            progress.NoteSlow();
            LogProgress();
        }

        return new CountedRebuild(this, rebuild);
    }

    /// <summary>Logs that the store is open, if the log has said that it is not.</summary>
    public void NoteOpen()
    {
        Dispose();
        if (hasLogged)
        {
            double seconds = Stopwatch.GetElapsedTime(began).TotalSeconds;
            log.LogInformation(StoreEvents.Loaded, "The store is open, after {Seconds:0.0} s.", seconds);
        }
    }

    public void Dispose()
    {
        hasEnded = true;
        timer.Dispose();
    }

    private void LogProgress()
    {
        if (!hasEnded)
        {
            hasLogged = true;
            log.LogInformation(StoreEvents.Loading, "{Progress}", progress.Text);
        }
    }

    /// <summary>A cancellation is safe at any record, because a load changes no file until it has succeeded.</summary>
    private sealed class CountedRebuild(LoadMonitor monitor, IRecordRebuild rebuild) : IRecordRebuild
    {
        public long ExpectedRecords => rebuild.ExpectedRecords;

        public bool WantsPreview => rebuild.WantsPreview;

        public void Preview(RecordKey at, in RecordHeader header)
        {
            monitor.cancellationToken.ThrowIfCancellationRequested();
            rebuild.Preview(at, header);
        }

        public void Add(RecordKey at, in RecordHeader header, RecordMark mark)
        {
            monitor.cancellationToken.ThrowIfCancellationRequested();
            rebuild.Add(at, header, mark);
            monitor.loadedRecords++;
        }

        public void Finish()
        {
            long all = ExpectedRecords;
            monitor.progress.Begin(IndexStep(all));
            rebuild.Finish();
        }

        private static Func<string> IndexStep(long all) =>
            () => Invariant($"It builds the indexes of {all:N0} records");
    }
}
