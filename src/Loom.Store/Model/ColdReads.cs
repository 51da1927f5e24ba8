using System.Diagnostics.CodeAnalysis;

namespace Loom.Store.Model;

/// <summary>
/// Keeps an asynchronous read from blocking its caller's thread (N3). The read runs at once, as long as its records are in
/// memory or in the kernel's cache. At the first record that needs the disk, it begins again on a thread of the store.
/// </summary>
/// <remarks>So the engine has one synchronous read path, and a hot read pays nothing for cold ones.</remarks>
internal static class ColdReads
{
    [ThreadStatic]
    private static bool mustNotWait;

    /// <param name="state">What the read needs.</param>
    /// <param name="read">Changes nothing, so it may run twice.</param>
    /// <param name="cancellationToken">Ends the wait for the disk.</param>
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

    /// <summary>A store of records calls this before its caller would wait for the disk.</summary>
    /// <param name="post">Runs work on a thread that may wait.</param>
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
