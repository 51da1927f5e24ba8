using System.Reflection;
using System.Text.Json;

namespace Loom.Jobs;

/// <summary>
/// Checks in a test whether a new version of a workflow can continue a real job, before you deploy that version.
/// </summary>
public static class WorkflowReplay
{
    /// <summary>
    /// Replays the journal of a job against a workflow, as a worker would. It needs no store, and runs no step and no
    /// undo. A child has a journal of its own.
    /// </summary>
    /// <param name="journal">The text from <see cref="JobQueue.ExportJournalAsync"/> or <c>loom jobs export</c>.</param>
    /// <param name="workflow">A new object of the workflow's class, whose <see cref="JobVersionAttribute"/> applies.</param>
    /// <param name="jsonOptions">The JSON options of your store, if you have set any.</param>
    /// <exception cref="InvalidOperationException">
    /// The workflow would park the job, or lacks an undo that the job may need. The message says why.
    /// </exception>
    /// <exception cref="ArgumentException">The text is not an exported journal.</exception>
    public static async Task VerifyAsync<TJob>(
        string journal,
        IWorkflow<TJob> workflow,
        JsonSerializerOptions? jsonOptions = null
    )
    {
        ArgumentNullException.ThrowIfNull(workflow);
        (ReplayedJob job, StepEntries entries) = Parse(journal, jsonOptions);
        int version = workflow.GetType().GetCustomAttribute<JobVersionAttribute>()?.Version ?? 1;
        Replay replay = new(context => workflow.RunAsync(context.GetPayload<TJob>(), context), version, job, entries);
        await BlockedWorkflow
            .WatchAsync(Task.Run(() => replay.Advance(limit: null)), () => replay)
            .ConfigureAwait(false);
        Exception? fault = replay.Outdated() ?? replay.Fault ?? replay.Departure();
        if ((fault?.Message ?? MissingUndo(replay)) is { } problem)
        {
            throw new InvalidOperationException(
                $"{workflow.GetType().Name} cannot continue the job {job.Id}. {problem}",
                fault?.InnerException
            );
        }
    }

    private static string? MissingUndo(Replay replay) =>
        replay.Entries.All.Find(entry =>
            entry is { Kind: JobStepKind.Step, AwaitsUndo: true } && replay.Find(entry)?.Undo is null
        )
            is { } step
            ? $"It has no undo for the {step.Subject}. Keep that step with its undo under !job.IsVersionAtLeast."
            : null;

    private static (ReplayedJob, StepEntries) Parse(string journal, JsonSerializerOptions? options)
    {
        try
        {
            if (
                JsonSerializer.Deserialize(journal, JobJson.Default.ExportedJob)
                is not { Queue: not null, Id: not null, Entries: not null } job
            )
            {
                throw new JsonException("It names no job.");
            }

            StepEntries entries = new();
            foreach (ExportedEntry entry in job.Entries)
            {
                entries.Add(StepRecord.Read(entry.Key, entry.Value, revision: 1));
            }

            return (
                new(job.Id, new JobKeys(job.Queue), JobRecord.Read(job.Record), job.Payload, options, null),
                entries
            );
        }
        catch (Exception unreadable) when (unreadable is JsonException or LoomException)
        {
            throw new ArgumentException(
                "The text is not a journal. Pass what ExportJournalAsync has returned, and not the name of a file.",
                nameof(journal),
                unreadable
            );
        }
    }
}
