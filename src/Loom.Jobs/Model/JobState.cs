using System.Text.Json.Serialization;

namespace Loom.Jobs;

/// <summary>Where a job stands.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<JobState>))]
public enum JobState
{
    /// <summary>The job waits for a time, a signal, a child or a worker.</summary>
    Waiting = 0,

    /// <summary>A worker holds the job's claim.</summary>
    Running = 1,

    /// <summary>A worker completed the job. The store forgets it after <see cref="JobWorkerOptions.DoneRetention"/>.</summary>
    Done = 2,

    /// <summary>The job has failed for good, or its undo has. Unless steps await their undo, the store forgets it after <see cref="JobWorkerOptions.DeadRetention"/>.</summary>
    Dead = 3,

    /// <summary>The job was cancelled. The store forgets it after <see cref="JobWorkerOptions.DeadRetention"/>.</summary>
    Cancelled = 4,
}
