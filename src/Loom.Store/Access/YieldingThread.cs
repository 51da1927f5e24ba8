using System.Runtime.ExceptionServices;
using Loom.Platform;

namespace Loom.Store.Access;

/// <summary>
/// Runs CPU-bound work on a thread of low priority, which yields the processor to all other threads of the process.
/// </summary>
/// <remarks>
/// Linux has thread priorities, but .NET does not set them there. A thread may lower its own priority without any
/// privilege, even in a container, but can never raise it again. So each piece of work gets its own thread, which ends
/// with it.
/// </remarks>
internal static class YieldingThread
{
    /// <summary>
    /// The nice value. The thread gets about a tenth of what an ordinary one gets if both want the same core, and all
    /// of a free core.
    /// </summary>
    private const int Yield = 10;

    /// <summary>
    /// Runs the work on a new thread of low priority, and blocks the calling thread until it has finished.
    /// </summary>
    /// <remarks>
    /// Only the calling thread may continue afterwards. A new thread inherits the priority of the thread that starts
    /// it, and handing work to the pool may start a pool thread, which would stay slow for ever. For the same reason
    /// the work must not wake, wait for or start anything.
    /// </remarks>
    public static T Run<T>(Func<T> work)
    {
        T result = default!;
        ExceptionDispatchInfo? error = null;
        Thread thread = new(() =>
        {
            try
            {
                // If the system refuses, the work runs at the ordinary priority.
                if (NativeCalls.IsLinux)
                {
                    _ = NativeCalls.Nice(Yield);
                }

                result = work();
            }
            // The exception is thrown again on the calling thread.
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
