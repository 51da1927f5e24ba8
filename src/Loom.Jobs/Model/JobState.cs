using System.Text.Json.Serialization;

namespace Loom.Jobs;

/// <summary>The state of a job, or of an entry in its timeline.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<JobState>))]
public enum JobState
{
    /// <summary>The job waits for a time, a signal, a child or a worker.</summary>
    Waiting = 0,

    /// <summary>A worker holds the job's claim.</summary>
    Running = 1,

    /// <summary>
    /// A worker has completed the job. The store deletes it after <see cref="JobWorkerOptions.DoneRetention"/>.
    /// </summary>
    Done = 2,

    /// <summary>
    /// The job or one of its undos has failed for good. The store deletes the job after
    /// <see cref="JobWorkerOptions.DeadRetention"/>, unless it has steps that still need their undo.
    /// </summary>
    Dead = 3,

    /// <summary>
    /// The job was cancelled. The store deletes it after <see cref="JobWorkerOptions.DeadRetention"/>.
    /// </summary>
    Cancelled = 4,

    /// <summary>
    /// The last worker could not run the job, because its workflow has a bug or cannot read its data.
    /// <see cref="JobInfo.Error"/> says why. The job has not ended, and nothing is undone. Each process that starts tries
    /// it once, so it continues when you deploy a fix. A job with <see cref="JobInfo.IsOutcomeUnknown"/> is parked too,
    /// but waits for a person.
    /// </summary>
    Parked = 5,
}
