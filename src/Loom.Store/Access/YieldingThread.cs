using System.Runtime.ExceptionServices;
using Loom.Platform;

namespace Loom.Store.Access;

/// <summary>
/// Runs work that only computes, on a thread that yields the processor to all others of the process. Linux knows
/// priorities of threads, but .NET sets none there. A thread may lower its own without any privilege, also in a
/// container, and never raise it again: so each piece of work has a thread of its own, which ends with it.
/// </summary>
internal static class YieldingThread
{
    /// <summary>
    /// About a tenth of what an ordinary thread gets where both want the same core. All of it where the core is free.
    /// </summary>
    private const int Yield = 10;

    /// <summary>
    /// The caller's thread waits. It must be the one that goes on: a thread inherits the priority of the one that
    /// starts it, and work that is handed to the pool may start one there, which would stay slow for ever.
    /// For the same reason the work itself may wake, wait for and start nothing.
    /// </summary>
    public static T Run<T>(Func<T> work)
    {
        T result = default!;
        ExceptionDispatchInfo? error = null;
        Thread thread = new(() =>
        {
            try
            {
                // Refused, it is an ordinary thread.
                if (NativeCalls.IsLinux)
                {
                    _ = NativeCalls.Nice(Yield);
                }

                result = work();
            }
            // The caller's to check: it is thrown there.
            catch (Exception exception)
            {
                error = ExceptionDispatchInfo.Capture(exception);
            }
        })
        {
            IsBackground = true,
            Name = "loom password",
        };
        thread.Start();
        thread.Join();
        error?.Throw();
        return result;
    }
}
