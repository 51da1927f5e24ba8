using Loom.Store.Model;
using Loom.Store.Reads;

namespace Loom.EntityFrameworkCore.Model;

/// <summary>Runs the synchronous work of a statement, without holding a thread of the pool for long.</summary>
internal static class MeteredWork
{
    /// <summary>Runs work on the caller's thread. If it needs the disk or takes long, it starts again on another.</summary>
    /// <param name="meter">The meter that the work calls.</param>
    /// <param name="work">The work. It may run several times, so it must have no effects.</param>
    /// <param name="isLong">Whether the same work has taken long before.</param>
    public static async ValueTask<T> RunAsync<T>(QueryMeter meter, Func<T> work, bool isLong = false)
    {
        if (!isLong)
        {
            try
            {
                return await ColdReads.RunAsync((meter, work), RunShort, meter.Token).ConfigureAwait(false);
            }
            catch (LongWorkException)
            {
                meter.Dispose();
            }
        }

        return await RunLongAsync(meter, work).ConfigureAwait(false);
    }

    /// <summary>
    /// Runs work as <see cref="RunAsync"/> does, and starts it again after a wait if the memory of all queries is used up. A
    /// write must not wait so, because other writes wait for it.
    /// </summary>
    public static async ValueTask<T> RunInTurnAsync<T>(QueryMeter meter, Func<T> work, bool isLong)
    {
        meter.BeginRepeatable();
        try
        {
            while (true)
            {
                long lacked;
                try
                {
                    return await RunAsync(meter, work, isLong).ConfigureAwait(false);
                }
                catch (MemoryWaitException shortage)
                {
                    lacked = shortage.Bytes;
                }

                isLong |= meter.WasLong;
                await meter.WaitForMemoryAsync(lacked).ConfigureAwait(false);
            }
        }
        finally
        {
            meter.EndRepeatable();
        }
    }

    /// <summary>Runs work once, on a thread for long reads.</summary>
    public static Task<T> RunLongAsync<T>(QueryMeter meter, Func<T> work)
    {
        TaskCompletionSource<T> done = new(TaskCreationOptions.RunContinuationsAsynchronously);
        LongReads.Post(() =>
        {
            try
            {
                meter.BeginLong();
                meter.Token.ThrowIfCancellationRequested();
                done.SetResult(Run(work));
            }
            catch (Exception error)
            {
                done.SetException(error);
            }
        });
        return done.Task;
    }

    private static T RunShort<T>((QueryMeter Meter, Func<T> Work) call)
    {
        call.Meter.Dispose();
        call.Meter.BeginShort();
        return Run(call.Work);
    }

    private static T Run<T>(Func<T> work)
    {
        try
        {
            return work();
        }
        catch (Exception error) when (DbErrors.OfComputation(error) is { } refusal)
        {
            throw refusal;
        }
    }
}
