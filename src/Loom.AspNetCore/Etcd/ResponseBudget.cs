using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using Grpc.Core;
using Loom.AspNetCore.Etcd.Translation;

namespace Loom.AspNetCore.Etcd;

/// <summary>How often a response is in memory while it leaves, where that is not the usual.</summary>
internal sealed record ResponseCopies(int Number);

/// <summary>
/// The memory for responses that are read or on their way to a client. Small responses take nothing of it and never wait. A
/// larger one waits for its turn, and is refused when that takes too long. It gives its part back when the client has
/// the response, or has gone. A quarter of the memory is for responses of a few values, so they never wait for long ranges.
/// </summary>
/// <param name="bytes">For all large responses together.</param>
/// <param name="timeout">How long one waits for its turn.</param>
/// <param name="collect">Lets the garbage collector return what responses held that have left. Null: a collection in the
/// background.</param>
[SuppressMessage(
    "Design",
    "CA1001",
    Justification = "Nothing asks the semaphore for a wait handle, so it holds nothing. Calls that are aborted while the node stops still give their turn back."
)]
internal sealed class ResponseBudget(long bytes, TimeSpan timeout, Action? collect = null)
{
    /// <summary>A response that holds no more than this is small.</summary>
    public const int SmallBytes = 64 << 10;

    /// <summary>
    /// A range of up to so many bytes is read first, and asks for its memory afterwards (<see cref="TryHold"/>). Only as
    /// many are read at a time as the pool has threads.
    /// </summary>
    public const int PageBytes = 256 << 10;

    /// <summary>From this size on a read has a thread of its own, because all calls share the pool's threads.</summary>
    private const int LongReadBytes = 1 << 20;

    /// <summary>A response is there twice while it leaves: as pairs, and as bytes for the connection.</summary>
    private const int Copies = 2;

    /// <summary>
    /// The collector has no reason of its own to hurry: it lets as much garbage come together as lived when it last
    /// looked, and that may have been the largest response. So it is asked whenever responses have left that held half of
    /// the room. To serve those takes seconds of a core, and to collect them a tenth of that.
    /// </summary>
    private readonly long mostGarbage = bytes / 2;

    private readonly SemaphoreSlim readers = new(Math.Max(2, Environment.ProcessorCount));
    private readonly Lock gate = new();
    private readonly ResponseMemory values = new(bytes / 4, share: bytes / 8);

    // Two shares do not fit, so at most one response at a time is larger than what it is counted as.
    private readonly ResponseMemory ranges = new(bytes - (bytes / 4), share: bytes / 2);
    private long garbage;

    public long Taken => values.Taken + ranges.Taken;

    /// <summary>Reads a response that is not small.</summary>
    /// <param name="context">Its call.</param>
    /// <param name="needed">What it holds in memory, about.</param>
    /// <param name="read">Reads it, if it holds no more than so many bytes: what is written meanwhile may make it
    /// larger.</param>
    public Task<T> ReadAsync<T>(ServerCallContext context, long needed, Func<long, ValueTask<T>> read) =>
        HoldAsync(
            context,
            needed,
            bytes => ReadInTurnAsync(bytes, read, context.CancellationToken),
            untilCallEnds: true
        );

    /// <summary>
    /// The same of a write with such a response. It waits for other members, for seconds where there is no quorum, so it
    /// takes no reader's turn.
    /// </summary>
    public Task<T> WriteAsync<T>(ServerCallContext context, long needed, Func<long, ValueTask<T>> write) =>
        HoldAsync(context, needed, bytes => write(bytes).AsTask(), untilCallEnds: true);

    /// <summary>For one message of a stream. <paramref name="send"/> reads and sends it, and the memory is free afterwards.</summary>
    public Task<T> HoldWhileAsync<T>(ServerCallContext context, long needed, Func<long, Task<T>> send) =>
        HoldAsync(context, needed, send, untilCallEnds: false);

    /// <summary>For a response that is in memory already, and so must not wait. False: there is no room now.</summary>
    public bool TryHold(HttpResponse response, long needed)
    {
        if (needed <= SmallBytes)
        {
            return true;
        }

        long held = CopiesOf(response.HttpContext) * needed;
        ResponseMemory.Lease? lease = Request(response.HttpContext, held);
        if (lease is not { Granted.Task.IsCompleted: true })
        {
            lease?.Dispose();
            return false;
        }

        // A page seldom outlives a collection of the youngest objects.
        HoldUntilSent(response, lease, needed <= PageBytes ? 0 : held);
        return true;
    }

    private static int CopiesOf(HttpContext call) => call.Features.Get<ResponseCopies>()?.Number ?? Copies;

    /// <summary>By default the largest value is among the responses that take no more than a 64th.</summary>
    private ResponseMemory.Lease? Request(HttpContext call, long needed) =>
        (needed <= bytes / 64 ? values : ranges).Request(call.Connection.Id ?? "", needed);

    private void HoldUntilSent(HttpResponse response, ResponseMemory.Lease lease, long held) =>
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
        while (true)
        {
            ResponseMemory.Lease? lease = Request(call, copies * needed) ?? throw Full(copies * needed);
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

    private async Task WaitAsync(ResponseMemory.Lease lease, long needed, CancellationToken cancellationToken)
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

    private RpcException Full(long needed) =>
        EtcdError.From(
            new LoomException(
                LoomErrorCode.Overloaded,
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"the response needs {needed:N0} bytes of memory, and other large responses take the {bytes:N0} that there are for them. Nothing was read. Read it in pages, with a limit, try again, or raise --response-memory-bytes."
                )
            )
        );
}
