namespace Loom.Jobs;

/// <summary>One attempt of a job that failed, or that was lost with its worker.</summary>
public sealed record JobFailure
{
    /// <summary>
    /// The number of the attempt, from 1. The numbers start again when a dead or cancelled job is retried.
    /// </summary>
    public int Attempt { get; init; }

    /// <summary>When the attempt failed, or when another worker noticed its loss.</summary>
    public DateTimeOffset EndedAt { get; init; }

    /// <summary>The name of the worker that ran the attempt.</summary>
    public required string Worker { get; init; }

    /// <summary>The first line of the error, cut to 200 characters.</summary>
    public required string Error { get; init; }
}
