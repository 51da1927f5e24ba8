using System.Text.Json.Serialization;

namespace Loom.Jobs;

/// <summary>The calls of <see cref="WorkflowContext"/> that a job records.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<JobStepKind>))]
public enum JobStepKind
{
    /// <summary><c>StepAsync</c>.</summary>
    Step = 0,

    /// <summary><c>DelayAsync</c>.</summary>
    Sleep = 1,

    /// <summary><c>WaitForSignalAsync</c>.</summary>
    Signal = 2,

    /// <summary><c>CallChildAsync</c>.</summary>
    Child = 3,

    /// <summary>The place at which the workflow has got the cancel of its job.</summary>
    Cancel = 4,
}
