using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using Grpc.Core;
using Loom.AspNetCore.Calls.Admission;

namespace Loom.AspNetCore.Calls;

/// <summary>
/// A feature of a request that says how many copies of its response are in memory while it is sent, if that is not the
/// usual two.
/// </summary>
internal sealed record ResponseCopies(int Number);

/// <summary>
/// Limits the memory of responses that are being read from the store or sent to a client, because a few large ones
/// could take more memory than the machine has.
/// </summary>
/// <remarks>Small responses take nothing from the budget and never wait. A larger one waits for its turn, and is
/// refused when that takes too long. It releases its memory when the client has the response, or has gone. A quarter of
/// the memory is reserved for responses of a few values, so that they never wait for long ranges.</remarks>
/// <param name="bytes">The memory for all large responses together.</param>
/// <param name="timeout">How long a response waits for its turn.</param>
/// <param name="collect">Asks the garbage collector to free the memory of responses that were sent. If it is null, a
/// background collection is started.</param>
[SuppressMessage(
    "Design",
    "CA1001",
    Justification = "Nothing asks the semaphore for a wait handle, so it holds nothing. Calls that are aborted while the node stops still give their turn back."
)]
internal sealed class ResponseBudget(long bytes, TimeSpan timeout, Action? collect = null)
{
    /// <summary>The size up to which a response counts as small, and takes nothing from the budget.</summary>
    public const int SmallBytes = 64 << 10;

    /// <summary>
    /// The max size of a response for which a range is read first, and its memory is reserved afterwards
    /// (<see cref="TryHold"/>). That is safe, because only as many are read at a time as the thread pool has threads.
    /// </summary>
    public const int PageBytes = 256 << 10;

    /// <summary>
    /// The size from which a read runs on a thread of its own, so that it does not hold a pool thread that all calls
    /// share.
    /// </summary>
    private const int LongReadBytes = 1 << 20;

    /// <summary>
    /// How many times a response is in memory while it is sent: once as key-value pairs, and once as bytes for the
    /// connection.
    /// </summary>
    private const int Copies = 2;

    /// <summary>
    /// The bytes of sent responses, half of the budget, after which a garbage collection is requested. By itself the
    /// collector lets as much garbage pile up as was alive at its last run, which may have included the largest
    /// response. Serving that many bytes takes seconds of a core, and collecting them a tenth of that.
    /// </summary>
    private readonly long mostGarbage = bytes / 2;

    private readonly SemaphoreSlim readers = new(Math.Max(2, Environment.ProcessorCount));
    private readonly Lock gate = new();
    private readonly MemoryBudget values = new(bytes / 4, share: bytes / 8);

    // Two shares do not fit into this memory, so at most one response at a time is larger than it is counted as.
    private readonly MemoryBudget ranges = new(bytes - (bytes / 4), share: bytes / 2);
    private long garbage;

    /// <inheritdoc cref="ApiLimits.LargestResponseBytes"/>
    public long LargestBytes { get; init; } = long.MaxValue;

    /// <summary>
    /// The same as <see cref="PageBytes"/> for Loom.Client, whose queries come in steps of up to three quarters of this.
    /// </summary>
    public long AtOnceBytes => Math.Min(LongReadBytes, LargestBytes / Copies);

    public long Taken => values.Taken + ranges.Taken;

    /// <summary>
    /// Waits for memory, and then reads a large response. The memory is held until the response was sent.
    /// </summary>
    /// <param name="context">The call that the response is for.</param>
    /// <param name="needed">The estimated size of the response in bytes.</param>
    /// <param name="read">Reads the response, unless it is larger than the given number of bytes. Writes may have made
    /// it larger meanwhile, and it is then tried again with more memory.</param>
    public Task<T> ReadAsync<T>(ServerCallContext context, long needed, Func<long, ValueTask<T>> read) =>
        HoldAsync(
            context,
            needed,
            bytes => ReadInTurnAsync(bytes, read, context.CancellationToken),
            untilCallEnds: true
        );

    /// <summary>
    /// Reads a large range as <see cref="ReadAsync{T}"/> does, but returns a <see cref="ShortPage"/> if this server can
    /// never hold all that the query's limit allows.
    /// </summary>
    public Task<RangeResult> ReadRangeAsync(
        ServerCallContext context,
        RangeQuery query,
        long needed,
        Func<RangeQuery, long, ValueTask<RangeResult>> read
    )
    {
        ShortPage page = new(query, LargestBytes / CopiesOf(context.GetHttpContext()), needed);
        return ReadAsync(context, page.NeededBytes, bytes => page.ReadAsync(bytes, read));
    }

    /// <summary>
    /// Waits for <paramref name="needed"/> bytes of memory, and then runs a write that has a large response, passing it
    /// the granted bytes. Unlike <see cref="ReadAsync{T}"/> it does not count towards the limit on concurrent reads,
    /// because it waits for other members, for seconds if there is no quorum.
    /// </summary>
    public Task<T> WriteAsync<T>(ServerCallContext context, long needed, Func<long, ValueTask<T>> write) =>
        HoldAsync(context, needed, bytes => write(bytes).AsTask(), untilCallEnds: true);

    /// <summary>
    /// Reserves <paramref name="needed"/> bytes for one message of a streaming response while <paramref name="send"/>
    /// reads and sends that message, and releases the memory afterwards.
    /// </summary>
    public Task<T> HoldWhileAsync<T>(ServerCallContext context, long needed, Func<long, Task<T>> send) =>
        HoldAsync(context, needed, send, untilCallEnds: false);

    /// <summary>
    /// Takes memory for a response that was read already, and so must not wait. The memory is held until the response
    /// was sent. Returns false if the budget has no room now.
    /// </summary>
    public bool TryHold(HttpResponse response, long needed)
    {
        if (needed <= SmallBytes)
        {
            return true;
        }

        long held = CopiesOf(response.HttpContext) * needed;
        MemoryBudget.Lease? lease = Request(response.HttpContext, held);
        if (lease is not { Granted.Task.IsCompleted: true })
        {
            lease?.Dispose();
            return false;
        }

        // A page does not count towards the next forced collection, because it seldom survives generation 0.
        HoldUntilSent(response, lease, needed <= PageBytes ? 0 : held);
        return true;
    }

    private static int CopiesOf(HttpContext call) => call.Features.Get<ResponseCopies>()?.Number ?? Copies;

    /// <summary>
    /// Requests memory for a response. One that needs at most a 64th of the budget uses the pool that is reserved for a
    /// few values, and a larger one uses the pool for long ranges. With the default limits, a response of the largest
    /// value still uses the reserved pool.
    /// </summary>
    private MemoryBudget.Lease? Request(HttpContext call, long needed) =>
        (needed <= bytes / 64 ? values : ranges).Request(Holder.Of(call), needed);

    private void HoldUntilSent(HttpResponse response, MemoryBudget.Lease lease, long held) =>
        response.OnCompleted(() =>
        {
            lease.Dispose();
            CollectAfter(held);
            return Task.CompletedTask;
        });

    private async Task<T> HoldAsync<T>(
        ServerCallContext context,
        long needed,
        Func<long, Task<T>> make,
        bool untilCallEnds
    )
    {
        HttpContext call = context.GetHttpContext();
        int copies = CopiesOf(call);
        long largest = LargestBytes / copies;
        while (true)
        {
            // The size is not known for old revisions, so only the read itself can show that a response is too large.
            needed = Math.Min(needed, largest);
            MemoryBudget.Lease? lease = Request(call, copies * needed) ?? throw Full(copies * needed);
            try
            {
                await WaitAsync(lease, copies * needed, context.CancellationToken);
                T result = await make(needed);
                if (untilCallEnds)
                {
                    HoldUntilSent(call.Response, lease, copies * needed);
                    lease = null;
                }
                else
                {
                    CollectAfter(copies * needed);
                }

                return result;
            }
            catch (ResponseTooLargeException) when (needed == largest)
            {
                throw new LoomException(
                    LoomErrorCode.ResponseTooLarge,
                    $"The response has more than {largest >> 20} MiB, which the memory of this server cannot hold. Nothing was applied. Read in pages, with a limit, in the order of the keys and outside of a transaction."
                );
            }
            catch (ResponseTooLargeException larger)
            {
                needed = Math.Max(larger.Bytes, 2 * needed);
            }
            finally
            {
                lease?.Dispose();
            }
        }
    }

    private async Task<T> ReadInTurnAsync<T>(
        long needed,
        Func<long, ValueTask<T>> read,
        CancellationToken cancellationToken
    )
    {
        if (!await readers.WaitAsync(timeout, cancellationToken))
        {
            throw Full(needed);
        }

        try
        {
            return needed < LongReadBytes
                ? await read(needed)
                : await Task
                    .Factory.StartNew(
                        () => read(needed).AsTask(),
                        CancellationToken.None,
                        TaskCreationOptions.LongRunning,
                        TaskScheduler.Default
                    )
                    .Unwrap();
        }
        finally
        {
            readers.Release();
        }
    }

    private async Task WaitAsync(MemoryBudget.Lease lease, long needed, CancellationToken cancellationToken)
    {
        try
        {
            await lease.Granted.Task.WaitAsync(timeout, cancellationToken);
        }
        catch (TimeoutException)
        {
            throw Full(needed);
        }
    }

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

    private CallRefusedException Full(long needed) =>
        GrpcErrors.From(
            new LoomException(
                LoomErrorCode.Overloaded,
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"the response needs {needed:N0} bytes of memory, and other large responses take the {bytes:N0} that there are for them. Nothing was read. Read it in pages, with a limit, try again, or raise --response-memory-bytes."
                )
            )
        );
}
