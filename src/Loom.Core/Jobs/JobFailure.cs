namespace Loom;

/// <summary>An attempt that failed, or that was lost with its worker.</summary>
/// <param name="Attempt">Its number, from 1. After a retry of a dead or cancelled job, the numbers begin again.</param>
/// <param name="EndedAt">When it failed. For a lost attempt: when another worker noticed the loss.</param>
/// <param name="Worker">The worker that ran it.</param>
/// <param name="Error">The first line of the error, in at most 200 characters.</param>
public sealed record JobFailure(int Attempt, DateTimeOffset EndedAt, string Worker, string Error);
