using System.Text.Json.Serialization;

namespace Loom.Jobs;

/// <summary>The state of the undo (compensation) of a step or a child.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<JobUndoState>))]
public enum JobUndoState
{
    /// <summary>There is nothing to undo.</summary>
    None = 0,

    /// <summary>The undo runs if the job fails for good, passes its deadline or is cancelled.</summary>
    Possible = 1,

    /// <summary>The undo has started. It has run for 250 ms, or waits for its next attempt or for the child.</summary>
    Running = 2,

    /// <summary>The undo has failed for good. A retry of the job repeats it.</summary>
    Failed = 3,

    /// <summary>The undo has succeeded.</summary>
    Done = 4,
}
