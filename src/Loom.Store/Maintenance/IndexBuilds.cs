using Loom.Core.Diagnostics;
using Loom.Core.Model;
using Loom.Core.Runtime;
using Loom.Raft;
using Loom.Raft.Model;
using Loom.Store.Apply;
using Loom.Store.Commands;
using Loom.Store.Model;
using Loom.Store.Mvcc;
using Loom.Store.State;
using Microsoft.Extensions.Logging;

namespace Loom.Store.Maintenance;

/// <summary>Builds new indexes and deletes the fill keys of dropped ones, while this member leads (rule X7).</summary>
/// <remarks>
/// It computes the values of the next records, and proposes one small step at a time. Apply stores them, and keeps the progress
/// in the catalog, so the next leader continues where this one has stopped.
/// </remarks>
/// <param name="node">The replica's Raft node.</param>
/// <param name="machine">The replica's state machine.</param>
/// <param name="room">Knows how full the store is.</param>
/// <param name="propose">Proposes a command, with the checks of space and of damaged values that any write gets.</param>
/// <param name="log">Is told when a build ends or cannot go on.</param>
/// <param name="stop">Is cancelled when the store closes.</param>
internal sealed class IndexBuilds(
    IRaftNode node,
    LoomStateMachine machine,
    HistoryRoom room,
    Func<Command, CancellationToken, ValueTask<ProposalResult>> propose,
    ILogger log,
    CancellationToken stop
)
{
    private const string NoRoom =
        "The data takes nine tenths of the quota, or of the leader's memory for keys, and the rest is kept for the application's writes. Delete data, give the members more memory, or run: loom config set quota SIZE.";

    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(500);

    private readonly Lock gate = new();
    private readonly BulkPace pace = new(node.AskPaceAsync);
    private bool isRunning;

    // The last catalog that was found to need no work.
    private volatile Catalog finished = Catalog.Empty;

    /// <summary>A task that completes when no step is under way.</summary>
    public Task UnderWay { get; private set; } = Task.CompletedTask;

    private Catalog Current => machine.Index.Secondary.Published;

    /// <summary>Starts the work in the background, if there may be any. Any thread may call it.</summary>
    public void Wake()
    {
        lock (gate)
        {
            if (isRunning || Current == finished || stop.IsCancellationRequested)
            {
                return;
            }

            isRunning = true;

            // The work belongs to no caller, so it must not carry the trace of one.
            using (ExecutionContext.SuppressFlow())
            {
                UnderWay = Task.Run(RunAsync, CancellationToken.None);
            }
        }
    }

    private async Task RunAsync()
    {
        BuildScans scans = new(machine);
        while (NextRound() is { } work)
        {
            scans.KeepOnly(Array.FindAll(work, static index => index is { IsDropped: false, Problem: [] }));
            bool hasAdvanced = work.Length == 0;
            foreach (CatalogIndex index in work)
            {
                hasAdvanced |= await TryStepAsync(index, scans).ConfigureAwait(false);
            }

            await Task.Delay(hasAdvanced ? TimeSpan.Zero : RetryAfter, stop)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Returns the indexes that need a step, or null if this task must end.</summary>
    private CatalogIndex[]? NextRound()
    {
        RaftNodeStatus raft = node.Status;
        bool leads = raft is { NoQuorum: false, Failure: null } && raft.Leader == raft.MemberId;
        Catalog catalog = Current;
        CatalogIndex[] work = Array.FindAll(catalog.All, static index => index.IsDropped || !index.IsBuilt);
        lock (gate)
        {
            // A change that comes after this test finds the task ended, and starts another.
            finished = work.Length == 0 ? catalog : Catalog.Empty;
            isRunning = leads && Current != finished && !stop.IsCancellationRequested;
            return isRunning ? work : null;
        }
    }

    /// <summary>Takes a step, unless a replica must catch up first. Returns false if the next try needs a pause.</summary>
    private async Task<bool> TryStepAsync(CatalogIndex index, BuildScans scans)
    {
        try
        {
            stop.ThrowIfCancellationRequested();
            if (!index.IsDropped)
            {
                return await TryBuildAsync(index, index.Problem.Length > 0 ? 1 : BuildSteps.MaxRecords, scans)
                    .ConfigureAwait(false);
            }

            if (await pace.TryWaitAsync(stop).ConfigureAwait(false))
            {
                await ProposeAsync(new(IndexAction.Sweep, index.Map.Name, default)).ConfigureAwait(false);
            }

            return true;
        }
        catch (Exception exception)
            when (exception is LoomException or RaftException or RecordGoneException or OperationCanceledException)
        {
            log.LogDebug(StoreEvents.MaintenanceRetried, exception, "A step for an index will be tried again");
            return false;
        }
    }

    private async Task<bool> TryBuildAsync(CatalogIndex index, int records, BuildScans scans)
    {
        if (!room.HasSpareRoom())
        {
            await ReportAsync(index, NoRoom).ConfigureAwait(false);
            return false;
        }

        // A last step does not wait, so the index of a small map is built even while that of a large one is held.
        bool isLarge = BuildSteps.MayLeaveRecords(index, machine.Current.View, records);
        if (isLarge && !await pace.TryWaitAsync(stop).ConfigureAwait(false))
        {
            return true;
        }

        IndexOperation step;
        try
        {
            step = await StepOfAsync(index, records, isLarge && records == BuildSteps.MaxRecords ? scans : null)
                .ConfigureAwait(false);
            await ProposeAsync(step).ConfigureAwait(false);
        }
        catch (LoomException refusal) when (NeedsOperator(refusal.Code) && records > 1)
        {
            return await TryBuildAsync(index, records / 4, scans).ConfigureAwait(false);
        }
        catch (LoomException refusal) when (NeedsOperator(refusal.Code))
        {
            await ReportAsync(index, refusal.Text).ConfigureAwait(false);
            return false;
        }

        if (step.Records.Covers(index.Unbuilt))
        {
            LogEnd(index);
        }

        return true;
    }

    private async ValueTask<IndexOperation> StepOfAsync(CatalogIndex index, int records, BuildScans? scans)
    {
        if (node.Status.FeatureLevel < FeatureLevel.Third)
        {
            return BuildSteps.WithoutValues(index, machine.Current.View, records);
        }

        BuildScan? scan = scans is null ? null : await scans.AheadOfAsync(index, stop).ConfigureAwait(false);
        return await ColdReads.RunAsync(machine.Current, WithValues, stop).ConfigureAwait(false);

        IndexOperation WithValues(StateGeneration state)
        {
            ReadView view = state.View;
            try
            {
                return BuildSteps.WithValues(index, view, records, scan);
            }
            catch (RecordGoneException gone) when (state.CompactRevision <= view.Revision)
            {
                // No compaction explains that, so another try would not help.
                throw RecordCodec.Malformed(gone.At, "is missing");
            }
        }
    }

    private void LogEnd(CatalogIndex index)
    {
        string map = PrintableKey.Escape(index.Map.Name);
        long unknown = index.Entries!.Count(MapKeys.UnknownValue.Span, machine.Current.Revision);
        if (unknown == 0)
        {
            log.LogInformation(
                StoreEvents.IndexBuilt,
                "The index {Index} of the map {Map} is built.",
                index.Definition.Name,
                map
            );
            return;
        }

        log.LogError(
            StoreEvents.IndexNotBuilt,
            "The build of the index {Index} of the map {Map} has ended, but no query can use it, because it has no value for {Count} records. The command loom map indexes names some of them, and says how to correct them.",
            index.Definition.Name,
            map,
            unknown
        );
    }

    private static bool NeedsOperator(LoomErrorCode code) =>
        Refusals.AsksForLess(code)
        || code is LoomErrorCode.NoSpace or LoomErrorCode.Corruption or LoomErrorCode.TooManyIndexes;

    /// <summary>Logs once why a build has stopped, and stores that where queries and the doctor find it.</summary>
    private async Task ReportAsync(CatalogIndex index, string reason)
    {
        if (index.Problem.Length > 0)
        {
            return;
        }

        string problem =
            $"{reason} The build then goes on by itself, at the first record from \"{PrintableKey.Escape(index.Unbuilt.Start)}\".";
        await ProposeAsync(IndexOperation.Problem(index.Map, index.Id, problem)).ConfigureAwait(false);
        log.LogError(
            StoreEvents.IndexNotBuilt,
            "The index {Index} of the map {Map} cannot be built: {Message}",
            index.Definition.Name,
            PrintableKey.Escape(index.Map.Name),
            problem
        );
    }

    private ValueTask<ProposalResult> ProposeAsync(IndexOperation step) =>
        propose(new TransactionCommand(new([], [step], [])), stop);
}
