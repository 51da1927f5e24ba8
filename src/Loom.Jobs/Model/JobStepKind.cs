using System.Text.Json.Serialization;

namespace Loom.Jobs;

/// <summary>The calls of <see cref="WorkflowContext"/> that a job records.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<JobStepKind>))]
public enum JobStepKind
{
    /// <summary>A step, which the workflow has run with <c>StepAsync</c>.</summary>
    Step = 0,

    /// <summary>A wait for a time, which the workflow has made with <c>DelayAsync</c>.</summary>
    Sleep = 1,

    /// <summary>A wait for a signal, which the workflow has made with <c>WaitForSignalAsync</c>.</summary>
    Signal = 2,

    /// <summary>A child job, which the workflow has started with <c>CallChildAsync</c>.</summary>
    Child = 3,

    /// <summary>The point at which the workflow has received the cancel of its job.</summary>
    Cancel = 4,

    /// <summary>A wait for a condition, which the workflow has made with <c>WaitUntilAsync</c>.</summary>
    Condition = 5,

    /// <summary>
    /// The point at which a race or a fan-out has stopped and undone the open steps of its other branches.
    /// </summary>
    Stop = 6,

    /// <summary>A clean-up that has failed or was refused. One that succeeds has only the entries of its calls.</summary>
    CleanUp = 7,
}
