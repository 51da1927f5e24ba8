using Loom.Core.Model;
using Loom.Core.Runtime;

namespace Loom.Core.Records;

/// <summary>Runs one call of <c>UpdateInStepsAsync</c>: it commits step after step, until the update is done.</summary>
/// <remarks>
/// Each record is changed once, because the steps follow the order of the keys, and no step is applied twice. Without a
/// name (<see cref="LoomUpdate.Idempotent"/>), a step whose outcome is unknown therefore ends the call. With a name, the stored state tells whether that step
/// was applied (<see cref="NamedUpdate"/>), so the call goes on.
/// </remarks>
internal sealed class SteppedUpdate<TKey, TValue>
{
    /// <summary>How often in a row an update without a name repeats a step after a transient error.</summary>
    private const int MaxRetries = 6;

    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(50);

    private readonly Writer writer;
    private readonly MapIndexes map;
    private readonly QueryTargets targets;
    private readonly UpdateStep<TKey, TValue> step;
    private readonly NamedUpdate? named;
    private readonly IProgress<long>? progress;
    private readonly RangeSteps steps;
    private UpdateState state;

    // How many transient errors have come since the last step that was applied.
    private int failures;

    public SteppedUpdate(QueryModel query, Func<TKey, TValue, TValue> update, string? name, IProgress<long>? progress)
    {
        if (query.Source.At.Number > 0)
        {
            throw UpdateErrors.OlderRevision();
        }

        this.progress = progress;
        map = query.Map.Indexes;
        writer = query.Source.Writer with { Timeout = map.Timeout };
        steps = new(Store);
        targets = new(query, "UpdateInStepsAsync");
        step = new((MapLayout<TKey, TValue>)query.Map, targets, update);
        state = new(targets.Hash());
        named = name is null ? null : new(writer, map.Keys, name, state.Query);
    }

    private ILoomStore Store => writer.Store;

    /// <summary>Runs the update to its end, and returns how many records it has changed.</summary>
    public async Task<long> RunAsync(CancellationToken ct)
    {
        writer.ThrowIfInTransaction();
        try
        {
            await RunUntilDoneAsync(ct).ConfigureAwait(false);
            return state.Changed;
        }
        catch (OperationCanceledException stop) when (ct.IsCancellationRequested)
        {
            // The text of a step's own cancellation says that nothing was applied.
            throw UpdateErrors.Cancelled(map.Name, named?.Name, state, stop, ct);
        }
        catch (Exception error) when (IsFailure(error))
        {
            if (named is not null)
            {
                string cause = UpdateErrors.Cause(map.Name, step.FailedId, error);
                await named.NoteErrorAsync(state.Total, cause, ct).ConfigureAwait(false);
            }

            if (state.Changed == 0 && step.FailedId is null && error is not OutcomeUnknownException)
            {
                throw;
            }

            throw UpdateErrors.Stopped(map.Name, named?.Name, state, step.FailedId, error);
        }
    }

    /// <summary>Returns false for the misuse of a name, a store or a table, whose message says it all.</summary>
    private bool IsFailure(Exception error) =>
        error is LoomException { Code: LoomErrorCode.TableWriteRefused }
            ? state.Changed > 0
            : error is not InvalidOperationException || step.FailedId is not null;

    private async Task RunUntilDoneAsync(CancellationToken ct)
    {
        while (!state.IsDone)
        {
            try
            {
                await ContinueAsync(ct).ConfigureAwait(false);
            }
            catch (LoomException error) when (MayRetry(error))
            {
                step.FailedId = null;
                failures++;
                await Task.Delay(Retries.Doubled(FirstPause, failures), ct).ConfigureAwait(false);
            }
        }
    }

    private bool MayRetry(LoomException error) =>
        named is null ? error.IsTransient && failures < MaxRetries : error.MayRetryIfIdempotent;

    /// <summary>Goes on from the present state, until the update is done or another caller has stopped running it.</summary>
    private async Task ContinueAsync(CancellationToken ct)
    {
        if (named is not null)
        {
            state = await named.ReadAsync(ct).ConfigureAwait(false);
        }

        if (state.IsDone)
        {
            progress?.Report(state.Changed);
            return;
        }

        await RunStepsAsync(ct).ConfigureAwait(false);
        if (!state.IsDone)
        {
            await named!.WaitForOtherAsync(other => progress?.Report(other.Changed), ct).ConfigureAwait(false);
        }
    }

    /// <summary>Commits steps until the update is done, or another caller has committed one first.</summary>
    private async Task RunStepsAsync(CancellationToken ct)
    {
        // The steps read locally. After this barrier they see each write that was acknowledged before the call.
        await Store.ReadBarrierAsync(ct).ConfigureAwait(false);
        await new IndexDefinitions(Store, map).RequireNoTableAsync(ct).ConfigureAwait(false);
        await map.Shape.CheckReadAsync(Store, hasRecord: false, ct).ConfigureAwait(false);
        step.RequiredIndexes = await WaitForIndexesAsync(ct).ConfigureAwait(false);
        (KeyRange range, long count) = await targets.FindAsync(state.Position, ct).ConfigureAwait(false);
        state = state with { Total = state.Checked + count };
        await steps.RunAsync(range, rest => CommitStepAsync(rest, ct), ct).ConfigureAwait(false);
    }

    /// <summary>
    /// Waits for the builds of unique indexes. That needs no timeout: the store advances, or
    /// reports why it cannot.
    /// </summary>
    /// <returns>The indexes on which the puts rely. Unlike other puts, they name only those that are built, because an
    /// index may need this very update before it can be built.</returns>
    private async Task<byte[]> WaitForIndexesAsync(CancellationToken ct)
    {
        IndexDefinitions definitions = new(Store, map);
        for (Backoff backoff = new(TimeSpan.MaxValue); ; await backoff.WaitAsync(ct).ConfigureAwait(false))
        {
            StoredIndex[] stored = await definitions.DefineForWriteAsync(ct).ConfigureAwait(false);
            IEnumerable<IndexLayout> needed = map.All.Where(own => own.Definition.IsUnique);
            if (!needed.Any(own => own.In(stored) is { IsBuilt: false, Problem: null }))
            {
                IEnumerable<IndexLayout> built = map.All.Where(own => own.In(stored) is { IsBuilt: true });
                return PackedParts.Write(built.Select(own => KeyText.Bytes(own.Id)));
            }
        }
    }

    /// <summary>Commits one step.</summary>
    /// <returns>The rest of the range. It is null at its end, and if another caller has committed a step first.</returns>
    private async Task<KeyRange?> CommitStepAsync(KeyRange rest, CancellationToken ct)
    {
        UpdateState? next = null;
        int runs = 0;
        try
        {
            await (writer.Loop with { IsFresh = true }).RunAsync(BuildAsync, ct).ConfigureAwait(false);
        }
        catch (LoomException refusal) when (Refusals.AsksForLess(refusal.Code) && steps.Limit == 1 && next is not null)
        {
            // The store's refusal does not name the record that is too large.
            step.FailedId = step.LastId;
            throw;
        }

        if (next is null)
        {
            return null;
        }

        state = next;
        failures = 0;
        named?.NoteCommitted(state);
        progress?.Report(state.Changed);
        return state.Position is { } id ? Scan.Behind(rest, map.Keys.Record(id), isDescending: false) : null;

        async ValueTask BuildAsync(LoomTransaction t)
        {
            next = null;
            step.FailedId = null;

            t.RequireFirstInGroup();
            if (named is not null && !await named.IsUnchangedAsync(t).ConfigureAwait(false))
            {
                return;
            }

            // A further run means that other writers want these records. Fewer records are less likely to change under it.
            if (!t.Reads.IsRehearsal && ++runs > 1)
            {
                steps.Shrink();
            }

            next = await step.BuildAsync(t, state, rest, steps.Limit, ct).ConfigureAwait(false);
            steps.LimitTo((int)(next.Checked - state.Checked));
            named?.Put(t, next);
        }
    }
}
