using System.Text.Json.Serialization;

namespace Loom;

/// <summary>One line of a job's timeline: a step, a wait or a child. A step appears when it has ended, or has run for 250 ms.</summary>
/// <param name="Name">As the handler has given it.</param>
/// <param name="Kind">Which call has made it.</param>
/// <param name="State">Waiting, Running (only a step), Done, Dead if it has failed for good, or Cancelled if its job has ended before.</param>
public sealed record JobStep(string Name, JobStepKind Kind, JobState State)
{
    private readonly ByBytes result;

    /// <summary>How often the step has run to an end. 0 for a wait and for a child.</summary>
    public int Attempts { get; init; }

    /// <summary>When the first attempt or the wait began.</summary>
    public DateTimeOffset StartedAt { get; init; }

    /// <summary>When it was done, or failed for good. Null: it waits.</summary>
    public DateTimeOffset? EndedAt { get; init; }

    /// <summary>The end of a sleep, the deadline of a signal, or the next attempt of a step or of its undo.</summary>
    public DateTimeOffset? DueAt { get; init; }

    /// <summary>The worker that has written it last. Null: a signal that a caller has sent.</summary>
    public string? Worker { get; init; }

    /// <summary>Why its last attempt has failed, or that of its undo. Null: none has.</summary>
    public string? Error { get; init; }

    /// <summary>The result of a step or a child, or the value of a signal.</summary>
    public ReadOnlyMemory<byte> Result
    {
        get => result.Bytes;
        init => result = new(value);
    }

    /// <summary>The queue of a child. Its id is that of its parent, then <c>/:</c>, then its name.</summary>
    public string? Queue { get; init; }

    /// <summary>Where its undo stands.</summary>
    public JobUndoState Undo { get; init; }

    /// <summary>When its undo has succeeded, or failed for good.</summary>
    public DateTimeOffset? UndoneAt { get; init; }

    /// <summary>Makes two steps equal whose results have the same bytes.</summary>
    private readonly record struct ByBytes(ReadOnlyMemory<byte> Bytes)
    {
        public bool Equals(ByBytes other) => Bytes.Span.SequenceEqual(other.Bytes.Span);

        public override int GetHashCode() => Bytes.Length;
    }
}

/// <summary>The calls of <see cref="JobClaim"/> that a job records.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<JobStepKind>))]
public enum JobStepKind
{
    /// <summary><c>StepAsync</c>.</summary>
    Step = 0,

    /// <summary><c>SleepAsync</c>.</summary>
    Sleep = 1,

    /// <summary><c>WaitForSignalAsync</c>, or a signal that has come before its wait.</summary>
    Signal = 2,

    /// <summary><c>CallAsync</c>.</summary>
    Child = 3,
}

/// <summary>Where the undo of a step or a child stands.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<JobUndoState>))]
public enum JobUndoState
{
    /// <summary>There is nothing to undo.</summary>
    None = 0,

    /// <summary>The undo runs if the job fails for good, passes its deadline or is cancelled.</summary>
    Possible = 1,

    /// <summary>The undo has begun. It has run for 250 ms, or waits for its next attempt or for the child.</summary>
    Running = 2,

    /// <summary>The undo has failed for good. A retry of the job repeats it.</summary>
    Failed = 3,

    /// <summary>The undo has succeeded.</summary>
    Done = 4,
}
