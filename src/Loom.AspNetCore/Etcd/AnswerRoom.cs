using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using Grpc.Core;
using Loom.Server.Etcd.Translation;
using Loom.Store;

namespace Loom.Server.Etcd;

/// <summary>How often an answer is in memory while it leaves, where that is not the usual.</summary>
internal sealed record AnswerCopies(int Number);

/// <summary>
/// The memory for answers that are read or on their way to a client. Small answers take nothing of it and never wait. A
/// large one waits for its turn, first come, first served, and is refused when that takes too long. One that is larger
/// than the whole room goes alone. It gives its part back when the client has the answer, or has gone.
/// </summary>
/// <param name="bytes">For all large answers together.</param>
/// <param name="patience">How long one waits for its turn.</param>
/// <param name="collect">Lets the garbage collector return what answers held that have left. Null: a collection in the
/// background.</param>
[SuppressMessage(
    "Design",
    "CA1001",
    Justification = "Nothing asks the semaphore for a wait handle, so it holds nothing. Calls that are aborted while the node stops still give their turn back."
)]
internal sealed class AnswerRoom(long bytes, TimeSpan patience, Action? collect = null)
{
    /// <summary>An answer that holds no more than this is small.</summary>
    public const int SmallBytes = 64 << 10;

    /// <summary>From this size on a read has a thread of its own, because all calls share the pool's threads.</summary>
    private const int LongReadBytes = 1 << 20;

    /// <summary>An answer is there twice while it leaves: as pairs, and as bytes for the connection.</summary>
    private const int Copies = 2;

    private const int MostWaiting = 4096;

    /// <summary>
    /// The collector has no reason of its own to hurry: it lets as much garbage come together as lived when it last
    /// looked, and that may have been the largest answer. So it is asked whenever answers have left that held half of
    /// the room. To serve those takes seconds of a core, and to collect them a tenth of that.
    /// </summary>
    private readonly long mostGarbage = bytes / 2;

    private readonly SemaphoreSlim readers = new(Math.Max(2, Environment.ProcessorCount));
    private readonly Lock gate = new();
    private readonly LinkedList<Turn> line = [];
    private long taken;
    private long garbage;

    public long Taken => Volatile.Read(ref taken);

    /// <summary>Reads an answer that is not small.</summary>
    /// <param name="context">Its call.</param>
    /// <param name="needed">What it holds in memory, about.</param>
    /// <param name="read">Reads it, if it holds no more than so many bytes: what is written meanwhile may make it
    /// larger.</param>
    public Task<T> ReadAsync<T>(ServerCallContext context, long needed, Func<long, ValueTask<T>> read) =>
        HoldAsync(context, needed, bytes => ReadInTurnAsync(bytes, read, context.CancellationToken));

    /// <summary>
    /// The same of a write that answers so. It waits for other members, for seconds where there is no quorum, so it
    /// takes no reader's turn.
    /// </summary>
    public Task<T> WriteAsync<T>(ServerCallContext context, long needed, Func<long, ValueTask<T>> write) =>
        HoldAsync(context, needed, bytes => write(bytes).AsTask());

    /// <summary>For an answer that is in memory already, and so must not wait. False: there is no room now.</summary>
    public bool TryHold(HttpResponse response, long needed)
    {
        if (needed <= SmallBytes)
        {
            return true;
        }

        Place place = new(this);
        response.OnCompleted(static place => ((Place)place).LeaveAsync(), place);
        return place.TryTake(Copies * needed);
    }

    private bool TryTake(long needed)
    {
        lock (gate)
        {
            bool isFree = line.Count == 0 && Fits(needed);
            taken += isFree ? needed : 0;
            return isFree;
        }
    }

    private async Task<T> HoldAsync<T>(ServerCallContext context, long needed, Func<long, Task<T>> make)
    {
        Place place = new(this);
        HttpContext call = context.GetHttpContext();
        int copies = call.Features.Get<AnswerCopies>()?.Number ?? Copies;
        call.Response.OnCompleted(static place => ((Place)place).LeaveAsync(), place);
        while (true)
        {
            await place.TakeAsync(copies * needed, context.CancellationToken).ConfigureAwait(false);
            try
            {
                return await make(needed).ConfigureAwait(false);
            }
            catch (AnswerTooLargeException larger)
            {
                needed = Math.Max(larger.Bytes, 2 * needed);
            }
        }
    }

    private async Task<T> ReadInTurnAsync<T>(
        long needed,
        Func<long, ValueTask<T>> read,
        CancellationToken cancellationToken
    )
    {
        if (!await readers.WaitAsync(patience, cancellationToken).ConfigureAwait(false))
        {
            throw Full(needed);
        }

        try
        {
            return needed < LongReadBytes
                ? await read(needed).ConfigureAwait(false)
                : await Task
                    .Factory.StartNew(
                        () => read(needed).AsTask(),
                        CancellationToken.None,
                        TaskCreationOptions.LongRunning,
                        TaskScheduler.Default
                    )
                    .Unwrap()
                    .ConfigureAwait(false);
        }
        finally
        {
            readers.Release();
        }
    }

    private async Task TakeAsync(long needed, CancellationToken cancellationToken)
    {
        Turn turn;
        lock (gate)
        {
            if (TryTake(needed))
            {
                return;
            }

            turn = line.Count < MostWaiting ? new Turn(needed) : throw Full(needed);
            line.AddLast(turn);
        }

        try
        {
            await turn.Came.Task.WaitAsync(patience, cancellationToken).ConfigureAwait(false);
        }
        catch (TimeoutException) when (TryLeaveLine(turn))
        {
            throw Full(needed);
        }
        catch (OperationCanceledException) when (TryLeaveLine(turn))
        {
            throw;
        }
        catch (Exception exception) when (exception is TimeoutException or OperationCanceledException)
        {
            // Its turn came at the last moment, and it has its part.
        }
    }

    private bool TryLeaveLine(Turn turn)
    {
        lock (gate)
        {
            bool waited = line.Remove(turn);

            // It may have been the first, and too large for what is free.
            Admit();
            return waited;
        }
    }

    private void Admit()
    {
        while (line.First is { Value: var first } && Fits(first.Needed))
        {
            line.RemoveFirst();
            taken += first.Needed;
            first.Came.SetResult();
        }
    }

    private bool Fits(long needed) => taken == 0 || taken + needed <= bytes;

    private void CollectAfter(long left)
    {
        lock (gate)
        {
            garbage += left;
            if (garbage < mostGarbage)
            {
                return;
            }

            garbage = 0;
        }

        if (collect is null)
        {
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Forced, blocking: false);
        }
        else
        {
            collect();
        }
    }

    private RpcException Full(long needed) =>
        EtcdError.From(
            new LoomException(
                LoomErrorCode.Overloaded,
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"LOOM1008: the answer needs {needed:N0} bytes of memory, and other large answers take the {bytes:N0} that there are for them. Nothing was read. Read it in pages, with a limit, try again, or raise --answer-memory-bytes."
                )
            )
        );

    private sealed record Turn(long Needed)
    {
        public TaskCompletionSource Came { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }

    /// <summary>What one answer holds of the room.</summary>
    private sealed class Place(AnswerRoom room)
    {
        private long held;
        private bool hasLeft;

        /// <summary>In place of what it held before.</summary>
        public async Task TakeAsync(long needed, CancellationToken cancellationToken)
        {
            Set(0);
            await room.TakeAsync(needed, cancellationToken).ConfigureAwait(false);
            Set(needed);
        }

        public bool TryTake(long needed)
        {
            bool isTaken = room.TryTake(needed);
            Set(isTaken ? needed : 0);
            return isTaken;
        }

        /// <summary>The client has the answer, or has gone.</summary>
        public Task LeaveAsync()
        {
            hasLeft = true;
            room.CollectAfter(Set(0));
            return Task.CompletedTask;
        }

        /// <summary>Returns what it held before.</summary>
        private long Set(long now)
        {
            lock (room.gate)
            {
                long before = held;
                room.taken -= hasLeft ? held + now : held;
                held = hasLeft ? 0 : now;
                room.Admit();
                return before;
            }
        }
    }
}
