using System.Globalization;
using Loom.Core.Diagnostics;
using Loom.Platform;
using Microsoft.Extensions.Logging;

namespace Loom.Core.Subscriptions;

/// <summary>
/// Keeps a subscription's progress while this process is elected to run it: it decides where to continue, records each
/// batch that is delivered, and decides when to save that in the store.
/// </summary>
/// <remarks>
/// The target and the store share no transaction, so a crash may come between their writes. Therefore each batch is
/// saved as offered before the target gets it (<see cref="SubscriptionState"/>). The next term compares the target's
/// position with the saved ones, and so knows whether the batch was applied, or whether a new copy is needed.
/// </remarks>
internal sealed class SubscriptionLedger(SubscriptionProcess process, LockHandle lead)
{
    // A quiet subscription saves its progress if the store has moved this far. Fewer revisions may be only the saves of
    // other subscriptions, which would then keep each other writing.
    private const long NotableRevisions = 100;
    private const int MaxMarks = 1024;
    private const int MaxErrorLength = 800;

    private static readonly TimeSpan QuietPause = TimeSpan.FromMinutes(1);

    // Revisions carry no time. Each mark says that the store had reached a revision at a time, which dates older
    // changes.
    private readonly List<(DateTimeOffset At, long Revision)> marks = [];
    private SubscriptionState state = null!;
    private SubscriptionState? saved;
    private bool givesWay;

    public SubscriptionProgress Done => state.Done;

    /// <summary>Whether any process has offered the target a batch of this subscription.</summary>
    public bool HasFed => state.Version > 0;

    /// <summary>Whether the target has its rows from another version of the subscription, and so needs a copy.</summary>
    public bool HasOtherVersion => HasFed && state.Version != process.Version;

    private DateTimeOffset Now => process.Store.Time.GetUtcNow();

    /// <summary>
    /// Reads the subscription's saved progress from the store. If it cannot continue from there, it starts over with a
    /// full copy of the map.
    /// </summary>
    public async Task LoadAsync(CancellationToken ct)
    {
        Revision present = await process.Store.ReadBarrierAsync(ct).ConfigureAwait(false);
        KeyValue? stored = await process
            .Store.GetAsync(process.Keys.State, ReadConsistency.AtLeast(present), ct)
            .ConfigureAwait(false);
        saved = stored is null ? null : SubscriptionState.Read(stored.Value);
        if (saved is null)
        {
            state = new(lead.FencingToken.Epoch, new(present.Number, null), Now);
            StartCopy("The subscription is new, or was deleted.", present);
            return;
        }

        state = saved with { MaxLag = process.Options.MaxLag };
        marks.Add((saved.BehindSince ?? saved.SavedAt, present.Number));
        if (saved.Epoch != lead.FencingToken.Epoch)
        {
            StartCopy("The cluster was restored or recovered, and may have lost changes that the target has.", present);
        }
    }

    /// <summary>
    /// Throws if a higher version of the subscription has fed the target, and may still run. If old and new processes
    /// took turns, each turn would cost a copy. A process that runs stands again within its max restart delay. So if no
    /// newer one has led for twice that time, the release was rolled back, and this process continues.
    /// </summary>
    public void GiveWayToNewerVersion()
    {
        if (process.Version >= state.Version)
        {
            state = state with { GivenWaySince = null };
            return;
        }

        state = state with { GivenWaySince = state.GivenWaySince ?? Now };
        if ((Now - state.GivenWaySince) / 2 < process.Options.MaxRestartDelay)
        {
            givesWay = true;
            throw new SubscriptionException(
                $"Version {state.Version} of the subscription {process.Keys} has fed the target, so this process with version {process.Version} gives way and has delivered nothing. It takes over by itself, with a new copy, if no higher version leads for twice MaxRestartDelay, as after a rollback."
            );
        }
    }

    /// <summary>
    /// Compares the last batch that the subscriber's system has applied (<paramref name="target"/>) with the saved
    /// progress. The subscription continues from that batch, or else starts over with a full copy of the map.
    /// </summary>
    public async Task ReconcileAsync(string? target, CancellationToken ct)
    {
        bool isKept = target != LoomSubscription.PositionNotKept;
        SubscriptionProgress done = state.Offered is { } offered && offered.Position == target ? offered : Done;
        state = state with { Done = done, Offered = null };
        bool isCopyDue = done is { CopyReason: not null, CopiedThrough: null };
        string? reason =
            isCopyDue && !done.KeepsRevision ? done.CopyReason
            : isKept && done.Position != target
                ? "The target has another position than the store expects. One of them was set back to an older copy, or the target is new."
            : null;
        if (reason is not null)
        {
            state = state with { Done = done with { Position = isKept ? target : null } };
            await StartCopyAsync(reason, ct).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Starts the copy that another version of the subscription needs, unless a copy is about to begin anyway. It shows
    /// the revision that the target has reached, so a deployment makes the target miss no change.
    /// </summary>
    public void StartCopyForVersion()
    {
        if (!HasOtherVersion || Done is { CopyReason: not null, CopiedThrough: null })
        {
            return;
        }

        string reason = $"The version of the subscription has changed from {state.Version} to {process.Version}.";
        StartCopy(reason, new Revision(Done.Revision));
        state = state with { Done = Done with { KeepsRevision = true } };
        LogCopy(reason);
    }

    /// <summary>
    /// Gives up the subscription's progress, so that its next batch starts a full copy of the map at the newest
    /// revision.
    /// </summary>
    public async Task StartCopyAsync(string reason, CancellationToken ct)
    {
        StartCopy(reason, await process.Store.ReadBarrierAsync(ct).ConfigureAwait(false));
        LogCopy(reason);
    }

    /// <summary>
    /// Notes the revision of the oldest change that the subscriber has not got yet, to record since when the
    /// subscription lags.
    /// </summary>
    public void FallBehind(Revision oldest)
    {
        marks.RemoveAll(mark => mark.Revision < oldest.Number);
        state = state with { BehindSince = marks.Count > 0 ? marks[0].At : Now };
    }

    /// <summary>
    /// Saves that the subscriber is about to get a batch, together with the success of the batch before. Returns the
    /// text by which the subscriber will identify the new batch.
    /// </summary>
    public async Task<string> OfferAsync(SubscriptionProgress next)
    {
        string position = string.Create(CultureInfo.InvariantCulture, $"{next.Revision}-{RandomId.Next():x16}");
        state = state with
        {
            Offered = next with { Position = position },
            Version = process.Version,
            GivenWaySince = null,
        };
        await SaveAsync().ConfigureAwait(false);
        return position;
    }

    /// <summary>
    /// Notes that the subscriber has applied the batch that it was given last. The next save of the subscription's
    /// state stores that.
    /// </summary>
    public void Confirm() => state = state with { Done = state.Offered!, Offered = null, Error = null };

    /// <summary>
    /// Moves the subscription's progress up to a revision, through which its map has had no change to deliver.
    /// </summary>
    public void Pass(Revision through) =>
        state = state with { Done = Done with { Revision = Math.Max(Done.Revision, through.Number) } };

    /// <summary>
    /// Notes that the subscription has delivered all changes. It saves the state if more than the revision has changed,
    /// and a newer revision alone only now and then.
    /// </summary>
    public Task RestAsync()
    {
        state = state with { BehindSince = null, Error = null };
        TimeSpan age = Now - state.SavedAt;
        bool isDue =
            saved is null
            || state with { Done = Done with { Revision = saved.Done.Revision } } != saved
            || age >= SubscriptionState.Heartbeat
            || (age >= QuietPause && Done.Revision - saved.Done.Revision >= NotableRevisions);
        return isDue ? SaveAsync() : Task.CompletedTask;
    }

    /// <summary>
    /// Saves the subscription's progress when this process stops running it, with the error that has stopped it, if
    /// any. If the save fails, the next leader finds the position by itself.
    /// </summary>
    public async Task CloseAsync(Exception? error)
    {
        // A process that only gives way must not hide from the doctor why the newer one has failed.
        bool keepsError = givesWay && state.Error is not null;
        if (error is not null && !keepsError)
        {
            // Only Loom's own messages are stored. Those of a database may quote data, and the log has them.
            string text = error is LoomException or SubscriptionException ? error.Message : error.GetType().Name;
            state = state with
            {
                Error = text[..Math.Min(text.Length, MaxErrorLength)],
                BehindSince = state.BehindSince ?? Now,
            };
        }

        try
        {
            await (state == saved ? Task.CompletedTask : SaveAsync()).ConfigureAwait(false);
        }
        catch (Exception unsaved)
            when (unsaved is LoomException or OperationCanceledException or ObjectDisposedException)
        {
            // The stored state is still right: at worst the last batch is offered again.
            process.Store.DroppedErrors.Note(unsaved, "save the state of a subscription");
        }
    }

    private void LogCopy(string reason)
    {
        if (saved is null)
        {
            process.Log?.LogInformation(
                StoreEvents.SubscriptionBegins,
                "The subscription {Subscription} is new, and begins with a copy of revision {Revision}.",
                process.Keys,
                Done.Revision
            );
            return;
        }

        process.Log?.LogWarning(
            StoreEvents.SubscriptionCopies,
            "The subscription {Subscription} begins with a copy of revision {Revision}. {Reason}",
            process.Keys,
            Done.Revision,
            reason
        );
    }

    private void StartCopy(string reason, Revision at) =>
        state = state with
        {
            Epoch = lead.FencingToken.Epoch,
            Done = new(at.Number, Done.Position) { CopyReason = reason },
            Offered = null,
            CopiedAt = Now,
            BehindSince = state.BehindSince ?? Now,
            MaxLag = process.Options.MaxLag,
        };

    /// <summary>
    /// Writes the subscription's state to the store, but only if this process is still its leader. A stop of the host
    /// does not cancel the write, so that a batch that has just succeeded is not delivered again.
    /// </summary>
    private async Task SaveAsync()
    {
        DateTimeOffset now = Now;
        state = state with { SavedAt = now };
        Revision at = await lead
            .Fenced.PutAsync(process.Keys.State, state.Write(), LeaseId.None, lead.LostToken)
            .ConfigureAwait(false);
        saved = state;
        if (marks.Count == MaxMarks)
        {
            // Half as many marks still cover the whole time.
            int index = 0;
            marks.RemoveAll(_ => index++ % 2 == 1);
        }

        marks.Add((now, at.Number));
    }
}
