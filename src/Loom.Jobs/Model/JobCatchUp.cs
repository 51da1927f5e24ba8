using System.Text.Json.Serialization;

namespace Loom.Jobs;

/// <summary>What a schedule does about the times that passed while no worker ran.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<JobCatchUp>))]
public enum JobCatchUp
{
    /// <summary>The schedule enqueues one job for all the due times that it has missed.</summary>
    Once = 0,

    /// <summary>Each missed time gets a job of its own.</summary>
    Each = 1,
}
