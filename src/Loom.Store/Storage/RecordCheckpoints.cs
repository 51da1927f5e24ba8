using System.Runtime.CompilerServices;
using FASTER.core;
using Loom.Core.Model;
using Loom.Raft;
using Loom.Raft.Platform;
using Loom.Store.Mvcc;

namespace Loom.Store.Storage;

/// <summary>
/// Takes the checkpoints of a record store, one at a time. FASTER writes its log out up to the applier's position (a
/// log-only fold-over checkpoint). Then the files are flushed, and our checkpoint file is written. The checkpoint
/// counts only once that file exists.
/// </summary>
/// <remarks>
/// <para>The steps must keep this order (decision 0010): fix the end address (the fence), write the pages, flush the
/// record files, flush the directory, write the checkpoint file, and last delete older checkpoint files and the record
/// files that only they needed.</para>
/// <para>FASTER's own commit stays in memory (<see cref="FasterCommits"/>), and FASTER deletes nothing
/// (<see cref="RecordDevice.RemoveSegment"/>). So a failure at any step leaves the previous checkpoint intact.</para>
/// </remarks>
/// <param name="store">The FASTER store. If it needs a recovery, that must be finished.</param>
/// <param name="device">The files of the store's log.</param>
/// <param name="commits">The checkpoint manager to which FASTER commits.</param>
/// <param name="errors">Receives the failures that end the store.</param>
/// <param name="session">A session for this class alone, with which it drives FASTER through its phases.</param>
/// <param name="target">Writes the checkpoint files.</param>
/// <param name="fenceMilliseconds">How long FASTER may take to start a checkpoint.</param>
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
    // In milliseconds. The fence polls without a pause, so a longer gap means that the whole process was paused.
    private const int MostBetweenLooks = 100;

    private readonly RecordThreads thread = new("loom-records-checkpoint", 1, errors);
    private int underWay;
    private StrongBox<LogExtent> durable = new();
    private volatile bool closed;

    /// <summary>
    /// True from the applier's call of <see cref="Begin"/> until that checkpoint has succeeded or failed.
    /// </summary>
    public bool IsUnderWay => Volatile.Read(ref underWay) != 0;

    /// <summary>The addresses of the newest checkpoint. Everything below its end is durable.</summary>
    public LogExtent Durable
    {
        get => Volatile.Read(ref durable).Value;
        set => Volatile.Write(ref durable, new(value));
    }

    /// <summary>Is called on the checkpoint thread after each checkpoint. It must only signal.</summary>
    public Action? Ended { get; set; }

    /// <summary>
    /// Starts a checkpoint, and returns once its end address is fixed. The applier's thread calls it between two
    /// entries.
    /// </summary>
    /// <returns>False if a checkpoint is already under way.</returns>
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

    /// <summary>Waits until no checkpoint is under way. Returns false if one still is at the deadline.</summary>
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

    /// <summary>
    /// Stops the checkpoint thread. Returns false if the thread hangs in the disk, and then all that it may use stays
    /// open.
    /// </summary>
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
    /// Blocks the applier until FASTER has fixed the checkpoint's end address. <c>TryInitiateHybridLogCheckpoint</c>
    /// returns earlier, and records that were appended in between would become part of the checkpoint (decision 0010).
    /// </summary>
    private void Fence(RecordSession writer, long version)
    {
        long waited = 0,
            last = Environment.TickCount64;
        while (!IsCut(store.SystemState, version))
        {
            writer.Refresh();

            // Time in which the whole process was paused does not count.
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

        // The device reports even a failed write to FASTER as done. Only this check shows that all writes succeeded.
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
            // Only the checkpoint file needs space that was not reserved. The previous checkpoint is still valid, so
            // the store does not fail.
            failure = new RaftException(
                RaftErrorCode.NoSpace,
                $"There is no space for a checkpoint: {e.Message}",
                inner: e
            );
        }
        // Any other error leaves no checkpoint, and ends the replica.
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
    /// Drives FASTER through its phases until the pages are written, because in an idle store no other session does. It
    /// has no timeout of its own. The caller that asked for the checkpoint limits how long the disk may take (rule N3).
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
