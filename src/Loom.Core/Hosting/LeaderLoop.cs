using System.Runtime.ExceptionServices;
using System.Text;
using Loom.Core.Diagnostics;
using Microsoft.Extensions.Logging;

namespace Loom.Core.Hosting;

/// <summary>
/// Runs work in only one process at a time: it stands for election, does the work while it is the leader, and then
/// stands again. An exception of the work is logged, and followed by a backoff. Leader services and subscriptions run
/// in this loop.
/// </summary>
internal sealed class LeaderLoop(
    ILoomStore store,
    string name,
    LeaderServiceOptions options,
    ILoggerFactory? logs,
    Func<LockHandle, CancellationToken, Task> work
)
{
    private static readonly TimeSpan Complaint = TimeSpan.FromSeconds(10);

    private readonly ILogger? log = logs?.CreateLogger("Loom.Store.LeaderService");

    /// <summary>
    /// Whether the election belongs to one of Loom's own features, so that its name may start with <c>loom/</c>.
    /// </summary>
    public bool IsLoomsOwn { get; init; }

    /// <summary>
    /// Whether the loop ends with an error that no retry helps against: the store is closed, or its user lacks a right.
    /// A caller without a host may have no log, and would otherwise wait for ever.
    /// </summary>
    public bool ThrowsLastingErrors { get; init; }

    /// <summary>
    /// Stands for election and runs the work as the leader, again and again, until the token is cancelled.
    /// </summary>
    public async Task RunAsync(CancellationToken stoppingToken)
    {
        TimeSpan pause = options.RestartDelay;
        while (!stoppingToken.IsCancellationRequested)
        {
            try
            {
                bool sound = await CampaignAsync(stoppingToken).ConfigureAwait(false);
                pause = sound ? options.RestartDelay : Longer(pause);
                await Task.Delay(pause, stoppingToken).ConfigureAwait(false);
            }
            catch (OperationCanceledException) when (stoppingToken.IsCancellationRequested)
            {
                break;
            }
        }
    }

    private TimeSpan Longer(TimeSpan pause) =>
        pause * 2 < options.MaxRestartDelay ? pause * 2 : options.MaxRestartDelay;

    /// <summary>Waits to be elected, and then runs the work once, for as long as this process is the leader.</summary>
    /// <returns>Whether the backoff starts over: the term has ended without an error, or has lasted longer than the
    /// maximum restart delay.</returns>
    private async Task<bool> CampaignAsync(CancellationToken stopping)
    {
        try
        {
            Candidate self = Candidate.Of(await store.GetInfoAsync(stopping).ConfigureAwait(false));
            LoomElection election = new(
                store,
                name,
                new LoomLockOptions
                {
                    TimeToLive = options.TimeToLive,
                    LoggerFactory = logs,
                    IsLoomsOwn = IsLoomsOwn,
                }
            );
            await using LockHandle lead = await election
                .CampaignAsync(Encoding.UTF8.GetBytes(self.ToString()), stopping)
                .ConfigureAwait(false);
            return await LeadAsync(lead, self, stopping).ConfigureAwait(false);
        }
        catch (Exception exception) when (exception is LoomException or ObjectDisposedException && !EndsLoop(exception))
        {
            log?.LogWarning(
                StoreEvents.CampaignFailed,
                "Standing for {Name} failed, and is tried again: {Message}",
                name,
                exception.Message
            );
            return false;
        }
    }

    private async Task<bool> LeadAsync(LockHandle lead, Candidate self, CancellationToken stopping)
    {
        using CancellationTokenSource ending = CancellationTokenSource.CreateLinkedTokenSource(
            stopping,
            lead.LostToken
        );
        Task giving =
            options.PreferredDatacenter is { } preferred && preferred != self.Datacenter
                ? await BeginGivingWayAsync(preferred, ending).ConfigureAwait(false)
                : Task.CompletedTask;

        // A candidate from the preferred datacenter may be in the queue already. Then the work is not even begun.
        if (ending.IsCancellationRequested)
        {
            await giving.ConfigureAwait(false);
            return true;
        }

        log?.LogInformation(StoreEvents.ServiceLeads, "This process leads {Name} ({Token}).", name, lead.FencingToken);
        long began = Environment.TickCount64;
        Exception? error = await WorkAsync(lead, ending.Token).ConfigureAwait(false);
        bool ended = ending.IsCancellationRequested;
        await ending.CancelAsync().ConfigureAwait(false);
        await giving.ConfigureAwait(false);
        if (error is null or FenceLostException || (error is OperationCanceledException && ended))
        {
            log?.LogInformation(
                StoreEvents.ServiceLeadEnded,
                "This process does not lead {Name} any more: {Why}.",
                name,
                lead.LostReason
                    ?? (
                        stopping.IsCancellationRequested
                            ? "the host stops"
                            : error?.Message ?? (ended ? "it gives way" : "the service returned")
                    )
            );
            return true;
        }

        if (error is LoomException && EndsLoop(error))
        {
            ExceptionDispatchInfo.Throw(error);
        }

        log?.LogError(
            StoreEvents.ServiceFailed,
            error,
            "The service of {Name} failed. Another process may lead next; this one stands again after a pause.",
            name
        );
        return Environment.TickCount64 - began > options.MaxRestartDelay.TotalMilliseconds;
    }

    /// <summary>Runs the work that only the leader may do, and returns the exception that it threw, or null.</summary>
    private async Task<Exception?> WorkAsync(LockHandle lead, CancellationToken ending)
    {
        try
        {
            Task running = work(lead, ending);
            await ComplainAsync(running, ending).ConfigureAwait(false);
            await running.ConfigureAwait(false);
            return null;
        }
        // Whatever the work throws ends its term, not the host.
        catch (Exception exception)
        {
            return exception;
        }
    }

    private bool EndsLoop(Exception exception) =>
        ThrowsLastingErrors
        && exception
            is ObjectDisposedException
                or LoomException
                {
                    Code: LoomErrorCode.PermissionDenied
                        or LoomErrorCode.AuthenticationRequired
                        or LoomErrorCode.AuthenticationFailed
                }
                or LoomException { HasStoreEnded: true };

    /// <summary>
    /// Waits for the leader's work to end, and logs a warning every 10 seconds while it goes on after the leadership
    /// has ended. Such work holds up only this process, because the fence refuses its writes.
    /// </summary>
    private async Task ComplainAsync(Task running, CancellationToken ending)
    {
        try
        {
            await running.WaitAsync(ending).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (ending.IsCancellationRequested) { }

        while (
            await Task.WhenAny(running, Task.Delay(Complaint, CancellationToken.None)).ConfigureAwait(false) != running
        )
        {
            log?.LogWarning(
                StoreEvents.ServiceOutlivesLead,
                "The service of {Name} still runs, though its leadership has ended: let it return when its token is cancelled.",
                name
            );
        }
    }

    /// <summary>
    /// Reads the election's candidates, and returns a task that cancels <paramref name="ending"/>, so that this leader
    /// resigns, as soon as one is from the preferred datacenter. If there is one already, <paramref name="ending"/> is
    /// cancelled when this method returns. Never throws.
    /// </summary>
    private async ValueTask<Task> BeginGivingWayAsync(string datacenter, CancellationTokenSource ending)
    {
        byte[] prefix = Encoding.UTF8.GetBytes(name + "/");
        RangeResult line;
        try
        {
            line = await store
                .RangeAsync(KeyRange.Prefix(prefix), ReadConsistency.Local, ending.Token)
                .ConfigureAwait(false);
        }
        catch (Exception exception)
            when (exception is LoomException or ObjectDisposedException or OperationCanceledException)
        {
            // This member serves no reads, so its leadership is as good as lost.
            store.DroppedErrors.Note(exception, "read the candidates of an election");
            return Task.CompletedTask;
        }

        if (line.KeyValues.Any(pair => Candidate.IsFrom(pair.Value, datacenter)))
        {
            return ending.CancelAsync();
        }

        return FollowAsync(prefix, line.Revision.Next, datacenter, ending);
    }

    private async Task FollowAsync(byte[] prefix, Revision from, string datacenter, CancellationTokenSource ending)
    {
        try
        {
            await foreach (
                WatchBatch batch in store
                    .WatchAsync(
                        new WatchQuery(KeyRange.Prefix(prefix)) { From = from, IncludeDeletes = false },
                        ending.Token
                    )
                    .ConfigureAwait(false)
            )
            {
                if (batch.Events.Any(change => Candidate.IsFrom(change.KeyValue.Value, datacenter)))
                {
                    log?.LogInformation(
                        StoreEvents.ServiceGivesWay,
                        "This process gives {Name} over to a candidate in {Datacenter}.",
                        name,
                        datacenter
                    );
                    await ending.CancelAsync().ConfigureAwait(false);
                    return;
                }
            }
        }
        catch (OperationCanceledException) { }
        catch (Exception exception) when (exception is LoomException or ObjectDisposedException)
        {
            // This process goes on leading, because the datacenter is only a preference.
            log?.LogWarning(
                StoreEvents.QueueNotFollowed,
                "The line of {Name} cannot be followed: {Message}",
                name,
                exception.Message
            );
        }
    }

    /// <summary>The value that a candidate publishes: its name and its datacenter, as in <c>east1@east</c>.</summary>
    private sealed record Candidate(string Name, string Datacenter)
    {
        public static Candidate Of(StoreInfo info) => new(info.MemberName ?? Environment.MachineName, info.Datacenter);

        public static bool IsFrom(ReadOnlyMemory<byte> said, string datacenter) =>
            said.Span.EndsWith(Encoding.UTF8.GetBytes("@" + datacenter));

        public override string ToString() => $"{Name}@{Datacenter}";
    }
}
