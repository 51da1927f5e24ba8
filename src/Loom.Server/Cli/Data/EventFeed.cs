using Loom.AspNetCore.Etcd.Translation;
using Loom.Client.Calls;
using Loom.Client.Translation;
using Loom.Platform;
using Loom.Server.Cli.Client;
using Loom.Server.Errors;
using Loom.Store.Model;

namespace Loom.Server.Cli.Data;

/// <summary>A watch of Loom.Client for a command: it tells the user of each stream, and gives up after a time without one.</summary>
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

    /// <summary>How long it looks for another member.</summary>
    public TimeSpan RetryFor { get; init; } = CommandClient.DefaultRetryFor;

    /// <summary>Hears of each stream that begins or breaks.</summary>
    public Action<string> Note { get; init; } = static _ => { };

    /// <summary>Every event before this revision has been returned; 0: it is not known yet.</summary>
    public long Next { get; private set; } = query.From.Number;

    /// <summary>The next events. None, at least once a second: only <see cref="Next"/> may have moved.</summary>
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
        catch (WatchCompactedException gone) when (gone.Code == LoomErrorCode.Compacted)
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

            (isOpen, wasOpen, failure, Next) = (true, true, null, step.Next);
            return ClientTranslation.Batch(news).Events;
        }

        if (isOpen)
        {
            Note($"note: the watch at {endpoint} has ended; looking for a member to continue it");
            (isOpen, lostAt) = (false, MonotonicClock.Nanoseconds);
        }
        else
        {
            failure = step.Error;
            ThrowIfLost();
        }

        return [];
    }

    /// <summary>A first attempt at the next member gets the time of a call, however short the time to look for one is.</summary>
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
