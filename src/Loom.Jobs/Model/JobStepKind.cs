using System.Text.Json.Serialization;

namespace Loom.Jobs;

/// <summary>The calls of <see cref="JobContext"/> that a job records.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<JobStepKind>))]
public enum JobStepKind
{
    /// <summary><c>StepAsync</c>.</summary>
    Step = 0,

    /// <summary><c>DelayAsync</c>.</summary>
    Sleep = 1,

    /// <summary><c>WaitForSignalAsync</c>, or a signal that has come before its wait.</summary>
    Signal = 2,

    /// <summary><c>CallChildAsync</c>.</summary>
    Child = 3,
}
