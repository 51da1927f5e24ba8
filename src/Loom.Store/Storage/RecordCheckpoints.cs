using System.Runtime.CompilerServices;
using FASTER.core;
using Loom.Raft;
using Loom.Raft.Platform;
using Loom.Store.Model;
using Loom.Store.Mvcc;

namespace Loom.Store.Storage;

/// <summary>
/// Checkpoints of a store, one at a time: FASTER's log-only fold-over up to where the applier stands, everything of it
/// flushed, then our checkpoint file, which alone makes it count.
/// </summary>
/// <remarks>
/// Order (H4, H15): fence → pages written → files flushed → directory flushed → checkpoint file → older checkpoint
/// files and files of records deleted that only they needed.
/// FASTER's own commit is kept in memory (<see cref="FasterCommits"/>), and it deletes nothing
/// (<see cref="RecordDevice.RemoveSegment"/>), so whatever fails here leaves the checkpoint before whole.
/// </remarks>
/// <param name="store">Recovered, if it is to be.</param>
/// <param name="device">Its log.</param>
/// <param name="commits">What it commits to.</param>
/// <param name="errors">The store's.</param>
/// <param name="session">Its own, with which it drives FASTER.</param>
/// <param name="target">Where the checkpoint files go.</param>
/// <param name="fenceMilliseconds">How long FASTER may take to begin one.</param>
internal sealed class RecordCheckpoints(
    FasterKV<StoredKey, SpanByte> store,
    RecordDevice device,
    FasterCommits commits,
    RecordErrors errors,
    RecordSession session,
    CheckpointTarget target,
    int fenceMilliseconds
)
{
    // The fence looks without a pause. A longer gap is one in which the whole process stood.
    private const int MostBetweenLooks = 100;

    private readonly RecordThreads thread = new("loom-records-checkpoint", 1, errors);
    private int underWay;
    private StrongBox<LogExtent> durable = new();
    private volatile bool closed;

    /// <summary>From the applier's <see cref="Begin"/> until it has succeeded or failed.</summary>
    public bool IsUnderWay => Volatile.Read(ref underWay) != 0;

    /// <summary>The addresses of the newest checkpoint: everything below its end is on the disk for good.</summary>
    public LogExtent Durable
    {
        get => Volatile.Read(ref durable).Value;
        set => Volatile.Write(ref durable, new(value));
    }

    /// <summary>Called after each, from its thread; must only signal.</summary>
    public Action? Ended { get; set; }

    /// <summary>The applier's thread, between two entries. False: one is under way.</summary>
    public bool Begin(RecordSession writer, long begin, Func<StoredState> state, Action<Exception?> completed)
    {
        if (Interlocked.Exchange(ref underWay, 1) != 0)
        {
            return false;
        }

        long version = store.SystemState.Version;
        if (!store.TryInitiateHybridLogCheckpoint(out Guid token, CheckpointType.FoldOver))
        {
            throw Error(new InvalidOperationException("FASTER refuses to begin a checkpoint while none is under way"));
        }

        Fence(writer, version);
        thread.Post(() => Finish(version, () => Write(commits.Take(token, begin), state), completed));
        return true;
    }

    /// <summary>Waits until none is under way. False: it takes longer.</summary>
    public bool Await(long untilTicks)
    {
        while (Volatile.Read(ref underWay) != 0)
        {
            if (Environment.TickCount64 >= untilTicks)
            {
                return false;
            }

            Thread.Sleep(1);
        }

        return true;
    }

    /// <summary>False: it hangs in the disk, and everything stays open that it may use.</summary>
    public bool Close(long untilTicks)
    {
        closed = true;
        if (!thread.Stop(untilTicks))
        {
            return false;
        }

        if (!errors.Any)
        {
            session.Dispose();
        }

        return true;
    }

    /// <summary>
    /// H8: TryInitiate returns while appends still belong to the checkpoint. It ends for good when FASTER has taken the
    /// address of its end; until then the applier appends nothing.
    /// </summary>
    private void Fence(RecordSession writer, long version)
    {
        long waited = 0,
            last = Environment.TickCount64;
        while (!IsCut(store.SystemState, version))
        {
            writer.Refresh();

            // Time in which the process was stopped does not count.
            long now = Environment.TickCount64;
            waited += Math.Min(now - last, MostBetweenLooks);
            last = now;
            if (waited > fenceMilliseconds)
            {
                throw Error(new TimeoutException($"FASTER did not begin a checkpoint in {fenceMilliseconds} ms"));
            }

            Thread.Yield();
        }
    }

    private static bool IsCut(SystemState state, long version) =>
        state.Version > version && state.Phase is Phase.WAIT_FLUSH or Phase.PERSISTENCE_CALLBACK or Phase.REST;

    private void Write(byte[] log, Func<StoredState> state)
    {
        device.Files.Flush();

        // Whatever a write reported to FASTER, only now it is known that all of them reached the disk.
        errors.ThrowIfAny();
        Durable = LogExtent.Of(device.FileName, target.Write(state(), log, device));
    }

    private void Finish(long version, Action write, Action<Exception?> completed)
    {
        Exception? failure = null;
        try
        {
            AwaitPages(version);
            write();
        }
        catch (NoSpaceException e)
        {
            // Only the checkpoint file asks for space that was not taken before. The one before it is in force as it
            // was, and so is the store.
            failure = new RaftException(
                RaftErrorCode.NoSpace,
                $"There is no space for a checkpoint: {e.Message}",
                inner: e
            );
        }
        // Whatever it was, there is no checkpoint, and the replica ends.
        catch (Exception e)
        {
            failure = e;
            errors.Report(e);
        }

        Volatile.Write(ref underWay, 0);
        completed(failure);
        Ended?.Invoke();
    }

    /// <summary>
    /// Drives FASTER's phases: in an idle store no other session does. It has no limit of its own: the caller that
    /// asked for the checkpoint knows how long a disk may take (N3).
    /// </summary>
    private void AwaitPages(long version)
    {
        while (store.SystemState is var state && !(state.Version > version && state.Phase == Phase.REST))
        {
            session.Refresh();
            errors.ThrowIfAny();
            if (closed)
            {
                throw Refusals.Closed();
            }

            Thread.Sleep(1);
        }
    }

    private Exception Error(Exception exception)
    {
        errors.Report(exception);
        return exception;
    }
}
