using Loom.Platform;
using Loom.Raft.Log;
using Loom.Raft.Platform;
using Loom.Raft.Replica;

namespace Loom.Raft.Host;

/// <summary>
/// The thread that writes and flushes the log, one batch at a time, so that the loop never waits for the disk
/// (rule N1). The loop hands it a batch, and the completion comes back through the inbox.
/// </summary>
/// <remarks>
/// A second thread prepares spare segments, so that filling them with zeros does not delay a flush (rule L2).
/// </remarks>
internal sealed class LogWriterThread
{
    /// <summary>The nanoseconds between two attempts to write a batch for which there was no space (rule S6).</summary>
    private const long SpaceRetry = 100_000_000;

    private readonly DurableLog log;
    private readonly HostContext context;
    private readonly Signal work = new();
    private readonly Signal ahead = new();
    private readonly Thread writer;
    private readonly Thread preparer;
    private LogBatch? next;
    private volatile bool stopping;

    public LogWriterThread(HostContext context, DurableLog log)
    {
        this.log = log;
        this.context = context;
        writer = context.NewThread("loom log", Write);
        preparer = context.NewThread("loom log ahead", Prepare);
    }

    /// <summary>
    /// While this is true, the log writer writes nothing, and so no entry is acknowledged. Any thread may set it.
    /// </summary>
    public bool IsHeld
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    public void WakePreparer() => ahead.Set();

    public void Start()
    {
        writer.Start();
        preparer.Start();
    }

    /// <summary>
    /// Hands a batch to the thread. The loop calls it, and only after the previous batch has completed.
    /// </summary>
    public void Give(LogBatch batch)
    {
        Volatile.Write(ref next, batch);
        work.Set();
    }

    /// <summary>
    /// Lets the current batch finish, and ends both threads. Returns false if they did not end in time.
    /// </summary>
    public bool Stop(TimeSpan limit)
    {
        stopping = true;
        if (writer.ThreadState.HasFlag(ThreadState.Unstarted))
        {
            return true;
        }
        work.Set();
        ahead.Set();
        long until = MonotonicClock.Nanoseconds + limit.Ticks * 100;
        return writer.Join(limit) && preparer.Join((int)Math.Max(0, (until - MonotonicClock.Nanoseconds) / 1_000_000));
    }

    private void Write()
    {
        while (true)
        {
            LogBatch? batch = Interlocked.Exchange(ref next, null);
            if (batch is null)
            {
                if (stopping)
                {
                    return;
                }
                _ = work.Wait(1_000_000_000);
                continue;
            }
            Exception? error = null;
            try
            {
                WaitWhileHeld();
                WriteWhenThereIsSpace(batch);
                Flush(batch);
            }
            catch (IOException e)
            {
                // The first error ends this member (rule L1). The replica reports it, and the write is not retried.
                error = e;
            }
            context.Runner.Bring(new LogBatchCompleted(batch.Sequence, error));
            if (log.NeedsAhead)
            {
                ahead.Set();
            }
        }
    }

    private void WaitWhileHeld()
    {
        while (IsHeld)
        {
            if (stopping)
            {
                throw new IOException("the files of the data directory are gone");
            }
            _ = work.Wait(SpaceRetry);
        }
    }

    private void Flush(LogBatch batch)
    {
        if (!context.Metrics.MeasuresFlush)
        {
            batch.Flush();
            return;
        }
        long began = MonotonicClock.Nanoseconds;
        batch.Flush();
        context.Metrics.Flushed(MonotonicClock.Nanoseconds - began);
    }

    /// <summary>
    /// Writes a batch, and retries while the disk is full. Nothing is written or acknowledged meanwhile, so a full disk
    /// only pauses the member. If the member closes first, the batch never enters the log.
    /// </summary>
    private void WriteWhenThereIsSpace(LogBatch batch)
    {
        bool paused = false;
        while (true)
        {
            try
            {
                batch.Write();
                if (paused)
                {
                    context.Runner.Bring(new LogPaused(null));
                }
                return;
            }
            catch (NoSpaceException e) when (!stopping)
            {
                if (!paused)
                {
                    context.Runner.Bring(new LogPaused(e.Message));
                }
                paused = true;
                _ = work.Wait(SpaceRetry);
            }
        }
    }

    private void Prepare()
    {
        while (!stopping)
        {
            if (log.PrepareAhead())
            {
                continue;
            }
            // Sleep without the signal while space is short. Each batch would wake this thread, and none of them frees
            // space.
            if (log.IsShortOfSpace)
            {
                Thread.Sleep((int)(SpaceRetry / 1_000_000));
            }
            else
            {
                _ = ahead.Wait(10_000_000_000);
            }
        }
    }
}
