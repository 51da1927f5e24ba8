using System.Globalization;
using Loom.Platform;
using Loom.Store.Diagnostics;
using Microsoft.Extensions.Logging;

namespace Loom.Store.Subscriptions;

/// <summary>
/// Keeps the state of a subscription during one term: it decides where to continue, records each step, and decides when
/// to save.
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
    private const int MaxErrorLength = 400;

    private static readonly TimeSpan QuietPause = TimeSpan.FromMinutes(1);

    // Revisions carry no time. Each mark says that the store had reached a revision at a time, which dates older
    // changes.
    private readonly List<(DateTimeOffset At, long Revision)> marks = [];
    private SubscriptionState state = null!;
    private SubscriptionState? saved;

    public SubscriptionProgress Done => state.Done;

    private DateTimeOffset Now => process.Store.Time.GetUtcNow();

    /// <summary>
    /// Reads what the last term has left. A subscription that cannot continue from there gets a new copy.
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

    /// <summary>Compares the position of the target with the stored ones, and decides where to continue.</summary>
    public async Task ReconcileAsync(string? target, CancellationToken ct)
    {
        bool isKept = target != LoomSubscription.PositionNotKept;
        SubscriptionProgress done = state.Offered is { } offered && offered.Position == target ? offered : Done;
        state = state with { Done = done, Offered = null };
        string? reason =
            done is { CopyReason: not null, CopiedThrough: null } ? done.CopyReason
            : isKept && done.Position != target
                ? "The target has another position than the store expects. One of them was set back to an older copy, or the target is new."
            : !isKept && process.History.HasEnded ? process.History.Reason + "."
            : null;
        if (reason is not null)
        {
            state = state with { Done = done with { Position = isKept ? target : null } };
            await StartCopyAsync(reason, ct).ConfigureAwait(false);
        }
    }

    /// <summary>Gives up the present progress, so that the next batch starts a copy of the newest revision.</summary>
    public async Task StartCopyAsync(string reason, CancellationToken ct)
    {
        StartCopy(reason, await process.Store.ReadBarrierAsync(ct).ConfigureAwait(false));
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

    /// <summary>Notes that the change of this revision is the oldest one that waits for the target.</summary>
    public void FallBehind(Revision oldest)
    {
        marks.RemoveAll(mark => mark.Revision < oldest.Number);
        state = state with { BehindSince = marks.Count > 0 ? marks[0].At : Now };
    }

    /// <summary>
    /// Saves the next batch as offered, together with the success of the one before. Returns its position.
    /// </summary>
    public async Task<string> OfferAsync(SubscriptionProgress next)
    {
        string position = string.Create(CultureInfo.InvariantCulture, $"{next.Revision}-{RandomId.Next():x16}");
        state = state with { Offered = next with { Position = position } };
        await SaveAsync().ConfigureAwait(false);
        if (next.CopyReason is not null)
        {
            process.History = lead.RenewedLease.History;
        }

        return position;
    }

    /// <summary>Notes that the target has applied the offered batch. The next save stores that.</summary>
    public void Confirm() => state = state with { Done = state.Offered!, Offered = null, Error = null };

    /// <summary>Notes that the map has had no change for the target through this revision.</summary>
    public void Pass(Revision through) =>
        state = state with { Done = Done with { Revision = Math.Max(Done.Revision, through.Number) } };

    /// <summary>
    /// Notes that no change is waiting. It saves the state if more than the revision has changed, and mere progress
    /// only now and then.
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
    /// Saves what the term has reached, and the error that ends it. If the save fails, the next term finds the position
    /// by itself.
    /// </summary>
    public async Task CloseAsync(Exception? error)
    {
        if (error is not null)
        {
            // Only Loom's own messages are stored. Those of a database may quote data, and the log has them.
            string text = error is LoomException or WrongPositionException ? error.Message : error.GetType().Name;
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
        }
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
    /// Writes the state under the fence. A stop of the host does not cancel the write, so that a batch that has just
    /// succeeded is not delivered again.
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
