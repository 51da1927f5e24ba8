using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace Loom.Core.Diagnostics;

/// <summary>
/// Takes the errors that code does not pass on, because its work is optional or is retried later. Most of them only
/// say that the cluster is unreachable or that the store closes. But the same <c>catch</c> would also hide a bug, such
/// as a request that every server refuses. Such an error is logged, and fails the test in which it happens.
/// </summary>
internal sealed class DroppedErrors(ILogger log)
{
    /// <summary>The words by which a test finds the event in the output of another process.</summary>
    public const string Mark = "This is probably a bug in Loom";

    private const long QuietMilliseconds = 60_000;

    // A loop may meet the same bug in each round. The keys are constants of the source, so their number is bounded.
    private readonly ConcurrentDictionary<string, long> quietUntil = new(StringComparer.Ordinal);

    /// <summary>Tells Loom's own tests of each bug in this process, with the work that has failed.</summary>
    public static event Action<string, Exception>? BugFound;

    /// <summary>Logs an error if it points to a bug, at most once a minute for each kind of work.</summary>
    /// <param name="error">The error that the caller does not pass on.</param>
    /// <param name="work">A constant that completes "Loom could not", such as "revoke a lease".</param>
    public void Note(Exception error, string work)
    {
        if (!IsBug(error))
        {
            return;
        }

        BugFound?.Invoke(work, error);
        long now = Environment.TickCount64;
        if (now >= quietUntil.GetValueOrDefault(work))
        {
            quietUntil[work] = now + QuietMilliseconds;
            log.LogError(
                StoreEvents.ErrorDropped,
                error,
                "Loom could not {Work}, and continues without that. " + Mark + ", so please report it",
                work
            );
        }
    }

    /// <summary>Waits for a task, and passes its error to <see cref="Note"/>. It never throws.</summary>
    public async Task AwaitAsync(Task task, string work)
    {
        try
        {
            await task.ConfigureAwait(false);
        }
        catch (Exception error)
        {
            Note(error, work);
        }
    }

    /// <summary>
    /// Returns whether no outage, limit, right or other caller explains an error. Loom builds these requests itself, so
    /// a malformed one is its own fault. So are the exceptions with which .NET reports a programming mistake.
    /// </summary>
    private static bool IsBug(Exception error) =>
        error switch
        {
            LoomException refusal => refusal.Code
                is LoomErrorCode.InvalidRequest
                    or LoomErrorCode.EmptyKey
                    or LoomErrorCode.ValueProvided
                    or LoomErrorCode.LeaseProvided
                    or LoomErrorCode.DuplicateKey
                    or LoomErrorCode.InvalidSort
                    or LoomErrorCode.FeatureNotSupported,
            OperationCanceledException or ObjectDisposedException or TimeoutException => false,
            IOException or UnauthorizedAccessException or OutOfMemoryException => false,
            _ => error is SystemException or System.Diagnostics.UnreachableException or System.Text.Json.JsonException,
        };
}
