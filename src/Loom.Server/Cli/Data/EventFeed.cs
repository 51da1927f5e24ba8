using Loom.Client.Calls;
using Loom.Client.Translation;
using Loom.Core.Model;
using Loom.Etcd.Translation;
using Loom.Platform;
using Loom.Server.Cli.Client;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Data;

/// <summary>
/// Reads a watch of Loom.Client for a command. It tells the user when a stream starts or breaks, and gives up if it has
/// had no stream for too long.
/// </summary>
internal sealed class EventFeed(CommandClient members, WatchQuery query) : IAsyncDisposable
{
    private static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(1);

    private readonly CancellationTokenSource ended = new();
    private IAsyncEnumerator<WatchStep>? steps;
    private Task<bool>? more;
    private bool isOpen;
    private bool wasOpen;
    private long lostAt;
    private LoomException? failure;

    /// <summary>How long the feed looks for another member after its stream has broken.</summary>
    public TimeSpan RetryFor { get; init; } = CommandClient.DefaultRetryFor;

    /// <summary>Receives a note for the user each time a stream starts or breaks.</summary>
    public Action<string> Note { get; init; } = static _ => { };

    /// <summary>
    /// The next revision to deliver: every event before it has been returned. It is 0 until the start revision is
    /// known.
    /// </summary>
    public long Next { get; private set; } = query.From.Number;

    /// <summary>
    /// Returns the next events. It returns at least once a second, with an empty list if there are none. Even then,
    /// <see cref="Next"/> may have advanced.
    /// </summary>
    /// <exception cref="HistoryGoneException">Events were compacted before they were read.</exception>
    /// <exception cref="CommandException">The watch is refused, or no member was found in time.</exception>
    public async Task<IReadOnlyList<WatchEvent>> ReadAsync(CancellationToken cancellationToken)
    {
        try
        {
            steps ??= await BeginAsync(cancellationToken);
            more ??= steps.MoveNextAsync().AsTask();
            await more.WaitAsync(LongestWait, cancellationToken);
            more = null;
            return Take(steps.Current);
        }
        catch (TimeoutException)
        {
            ThrowIfLost();
            return [];
        }
        catch (WatchCompactedException gone)
        {
            throw new HistoryGoneException(Next, gone.CompactRevision.Number);
        }
        catch (LoomException error)
        {
            throw AsRefusal(members.Translate(error));
        }
        catch (CommandException error)
        {
            throw AsRefusal(error);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await ended.CancelAsync();
        await (more ?? Task.CompletedTask).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await (steps?.DisposeAsync() ?? ValueTask.CompletedTask);
        ended.Dispose();
    }

    private static CommandException AsRefusal(CommandException error) =>
        error.Code switch
        {
            "LOOM1066" => Refused(EtcdError.PermissionDenied, error.Code),
            "LOOM1050" => Refused(EtcdError.UserEmpty, error.Code),
            _ => error,
        };

    private static CommandException Refused(string reason, string? code) =>
        new(ExitCode.Failure, $"the watch is refused: {reason}", code is null ? null : ErrorText.Hint(code), code);

    private async Task<IAsyncEnumerator<WatchStep>> BeginAsync(CancellationToken cancellationToken)
    {
        if (query.Range.IsEmpty())
        {
            throw Refused(EtcdError.EmptyWatchRange, null);
        }

        LoomClient store = await members.KeepTryingAsync(cancellationToken);
        if (Next == 0)
        {
            Next = (await store.GetInfoAsync(cancellationToken)).Revision.Next.Number;
        }

        ResumingWatch watch = members.Watch(query with { From = new Revision(Next) });
        lostAt = MonotonicClock.Nanoseconds;
        return watch.FollowAsync(ended.Token).GetAsyncEnumerator(CancellationToken.None);
    }

    private IReadOnlyList<WatchEvent> Take(WatchStep step)
    {
        string endpoint = members.Use(step.Server);
        if (step.News is { } news)
        {
            if (!isOpen)
            {
                Note($"note: watching from revision {Next} at {endpoint}");
            }

            isOpen = true;
            wasOpen = true;
            failure = null;
            Next = step.Next;
            return ClientTranslation.Batch(news).Events;
        }

        if (isOpen)
        {
            Note($"note: the watch at {endpoint} has ended; looking for a member to continue it");
            isOpen = false;
            lostAt = MonotonicClock.Nanoseconds;
        }
        else
        {
            failure = step.Error;
            ThrowIfLost();
        }

        return [];
    }

    /// <summary>
    /// Throws if the watch has had no stream to any member for too long. The first attempt at the next member always
    /// gets the timeout of a call, even if <see cref="RetryFor"/> is shorter.
    /// </summary>
    private void ThrowIfLost()
    {
        TimeSpan lostFor = MonotonicClock.Since(lostAt);
        LoomException? why = members.NoServer ?? failure;
        if (
            !isOpen
            && lostFor >= (wasOpen ? RetryFor : members.Timeout)
            && (why is not null || lostFor >= members.Timeout)
        )
        {
            throw members.Translate(why ?? new LoomException(LoomErrorCode.DeadlineExceeded, "No stream has begun."));
        }
    }
}
