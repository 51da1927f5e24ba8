using System.Text.Json;

namespace Loom.Jobs;

/// <summary>What a workflow's own code needs to know of its job. A replay in a test has this without a store.</summary>
/// <param name="Id">The job's id.</param>
/// <param name="Keys">The keys of the job's queue.</param>
/// <param name="Record">The job's record.</param>
/// <param name="Payload">The job's payload, whatever its size.</param>
/// <param name="Json">The JSON options of the store.</param>
/// <param name="Held">The worker's claim on the job, or null if a test replays an exported journal.</param>
internal sealed record ReplayedJob(
    string Id,
    JobKeys Keys,
    JobRecord Record,
    ReadOnlyMemory<byte> Payload,
    JsonSerializerOptions? Json,
    HeldJob? Held
)
{
    public DateTimeOffset Now => Held?.Store.Time.GetUtcNow() ?? Record.CreatedAt;

    /// <summary>The attempt inside which the calling code runs, or null if it runs in no step of this job.</summary>
    public StepAttempt? Attempt => StepAttempt.Of(Keys.Queue, Id);

    public static ReplayedJob Of(JobContext job) =>
        new(job.Id, job.Held.Keys, job.Held.Record, job.Payload, job.Held.Store.JsonOptions, job.Held);
}
