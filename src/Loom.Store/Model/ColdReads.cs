using System.Diagnostics.CodeAnalysis;

namespace Loom.Store.Model;

/// <summary>Keeps an asynchronous read from blocking its caller's thread on the disk (rule N3).</summary>
/// <remarks>
/// The read runs synchronously as long as its records are in memory or in the kernel's cache. At the first record that
/// needs the disk (a cold record), the record store throws, and the whole read starts again on a thread of the store.
/// So the engine needs only one read path, which is synchronous, and a hot read pays nothing for cold ones.
/// </remarks>
internal static class ColdReads
{
    [ThreadStatic]
    private static bool mustNotWait;

    /// <summary>
    /// Runs a read on the caller's thread, and repeats it on a thread of the store if it needs the disk.
    /// </summary>
    /// <param name="state">The argument for <paramref name="read"/>.</param>
    /// <param name="read">The read. It must have no side effects, because it may run twice.</param>
    /// <param name="cancellationToken">Cancels the wait for the disk.</param>
    public static ValueTask<T> RunAsync<TState, T>(
        TState state,
        Func<TState, T> read,
        CancellationToken cancellationToken
    )
    {
        Action<Action> post;
        mustNotWait = true;
        try
        {
            return new(read(state));
        }
        catch (ColdRecordException cold)
        {
            post = cold.Post;
        }
        finally
        {
            mustNotWait = false;
        }

        return new(RepeatAsync(post, state, read, cancellationToken));
    }

    /// <summary>
    /// Aborts the current read if it runs on the caller's thread inside <c>RunAsync</c>, which then repeats it.
    /// A record store calls this before it waits for the disk, and the meter of a read when that has become long.
    /// </summary>
    /// <param name="post">Queues the repeated read on a thread that may block.</param>
    public static void ThrowIfAsynchronous(Action<Action> post)
    {
        if (mustNotWait)
        {
            throw new ColdRecordException(post);
        }
    }

    [SuppressMessage("Design", "CA1031", Justification = "The caller gets the error.")]
    private static Task<T> RepeatAsync<TState, T>(
        Action<Action> post,
        TState state,
        Func<TState, T> read,
        CancellationToken cancellationToken
    )
    {
        TaskCompletionSource<T> done = new(TaskCreationOptions.RunContinuationsAsynchronously);
        post(() =>
        {
            try
            {
                cancellationToken.ThrowIfCancellationRequested();
                done.SetResult(read(state));
            }
            catch (OperationCanceledException)
            {
                done.SetCanceled(cancellationToken);
            }
            catch (Exception exception)
            {
                done.SetException(exception);
            }
        });
        return done.Task.WaitAsync(cancellationToken);
    }

    private sealed class ColdRecordException(Action<Action> post) : Exception
    {
        public Action<Action> Post => post;
    }
}
