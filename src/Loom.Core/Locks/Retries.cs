namespace Loom.Store.Locks;

/// <summary>Repeats a call that may be done twice. Pauses go by the system's clock, so a test's clock need not move.</summary>
internal static class Retries
{
    private const int Tries = 6;
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(50);

    /// <summary>A few tries, for about two seconds: the length of a change of leader.</summary>
    public static ValueTask<T> RunAsync<T>(Func<ValueTask<T>> attempt, CancellationToken cancellationToken) =>
        RunAsync(
            attempt,
            static (error, tries) => tries < Tries && error.MayRetryIfIdempotent ? Doubled(FirstPause, tries) : null,
            cancellationToken
        );

    /// <param name="attempt">One try.</param>
    /// <param name="pauseAfter">Gets an error and the number of tries so far. Null: the caller gets that error.</param>
    /// <param name="cancellationToken">Ends a pause.</param>
    public static async ValueTask<T> RunAsync<T>(
        Func<ValueTask<T>> attempt,
        Func<LoomException, int, TimeSpan?> pauseAfter,
        CancellationToken cancellationToken
    )
    {
        for (int tries = 1; ; tries++)
        {
            try
            {
                return await attempt().ConfigureAwait(false);
            }
            catch (LoomException exception)
            {
                if (pauseAfter(exception, tries) is not { } pause)
                {
                    throw;
                }

                await Task.Delay(pause, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    /// <summary>A pause that doubles with each try, up to a hundred times the first.</summary>
    public static TimeSpan Doubled(TimeSpan first, int tries) => first * Math.Min(100, Math.Pow(2, tries - 1));
}
