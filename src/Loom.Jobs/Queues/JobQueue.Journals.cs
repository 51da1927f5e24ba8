using System.Text.Json;

namespace Loom.Jobs;

public sealed partial class JobQueue
{
    /// <summary>
    /// Returns the journal of a workflow's job as JSON, so that a test can replay it against new code with
    /// <see cref="WorkflowReplay.VerifyAsync"/>. It has the job's payload, inputs, results and signals, so protect it
    /// like that data.
    /// </summary>
    /// <param name="id">The id of the job, which may be in any state.</param>
    /// <param name="cancellationToken">Cancels the reads.</param>
    /// <returns>The journal, or null if the queue has no such job.</returns>
    public async Task<string?> ExportJournalAsync(string id, CancellationToken cancellationToken = default)
    {
        JobKeys.CheckId(id, nameof(id));
        for (int tries = 0; tries < MaxTries; tries++)
        {
            (StoredJob? job, _, _) = await Reads.JobAsync(id, [], cancellationToken).ConfigureAwait(false);
            if (job?.Record is not { IsOnlyId: false } record)
            {
                return null;
            }

            StepEntries entries = new();
            await Reads.StepsAsync(record, entries, cancellationToken).ConfigureAwait(false);

            // If the job has started again meanwhile, the entries may belong to another payload.
            (StoredJob? after, OperationResult[] large, _) = await Reads
                .JobAsync(id, [Keys.DataOf(record).Get(JobWrites.Payload)], cancellationToken)
                .ConfigureAwait(false);
            if (after?.Record.Nonce == record.Nonce && after.Record.Restarts == record.Restarts)
            {
                ReadOnlyMemory<byte> payload = record.HasPayload
                    ? JobReads.PairOf(large[0])?.Value ?? default
                    : record.Payload;
                ExportedEntry[] steps = [.. entries.All.Select(entry => new ExportedEntry(entry.Key, entry.ToBytes()))];
                return JsonSerializer.Serialize(
                    new(Name, id, record.ToBytes(), payload.ToArray(), steps),
                    JobJson.Default.ExportedJob
                );
            }
        }

        throw JobErrors.KeepsChanging($"The job {id}", MaxTries);
    }
}
