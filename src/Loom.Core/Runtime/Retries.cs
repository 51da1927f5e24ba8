namespace Loom.Core.Runtime;

/// <summary>
/// Retries an idempotent call with backoff. The pauses go by the system's clock, so a test's clock need not move.
/// </summary>
internal static class Retries
{
    private const int Tries = 6;
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(50);

    /// <summary>
    /// Runs a call, and retries it after transient errors for about two seconds, which is how long a change of leader
    /// takes.
    /// </summary>
    public static ValueTask<T> RunAsync<T>(Func<ValueTask<T>> attempt, CancellationToken cancellationToken) =>
        RunAsync(
            attempt,
            static (error, tries) => tries < Tries && error.MayRetryIfIdempotent ? Doubled(FirstPause, tries) : null,
            cancellationToken
        );

    /// <summary>Runs a call, and retries it for as long as <paramref name="pauseAfter"/> returns a pause.</summary>
    /// <param name="attempt">One try.</param>
    /// <param name="pauseAfter">Gets an error and the number of tries so far. Returns the pause before the next try, or
    /// null to throw that error.</param>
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

    /// <summary>
    /// Returns the pause of an exponential backoff, which doubles with each try, up to a hundred times the first.
    /// </summary>
    public static TimeSpan Doubled(TimeSpan first, int tries) => first * Math.Min(100, Math.Pow(2, tries - 1));
}
