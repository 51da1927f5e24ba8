namespace Loom.Jobs;

/// <summary>
/// One entry in the timeline of a job: a step, a wait or a child. A step with an undo appears when it starts. Any other
/// step appears when it has ended, or has run for 250 ms.
/// </summary>
public sealed record JobStep
{
    private readonly ByBytes result;

    /// <summary>
    /// The name that the workflow has given. For a signal it is the kind, the key if there is one, and the number of the
    /// wait, such as <c>approve#1</c> or <c>parcel/a#1</c>.
    /// </summary>
    public required string Name { get; init; }

    /// <summary>
    /// Whether this entry is a step, a delay, a wait for a signal, a child, or the cancel of the job.
    /// </summary>
    public required JobStepKind Kind { get; init; }

    /// <summary>
    /// The state of the entry. Only a step can be Running. Dead means that it has failed for good, and Cancelled that
    /// its job ended first.
    /// </summary>
    public required JobState State { get; init; }

    /// <summary>How many attempts of the step have ended. It is 0 for a wait and for a child.</summary>
    public int Attempts { get; init; }

    /// <summary>When the first attempt or the wait started.</summary>
    public DateTimeOffset StartedAt { get; init; }

    /// <summary>When the entry was done or failed for good, or null if it is still open.</summary>
    public DateTimeOffset? EndedAt { get; init; }

    /// <summary>
    /// When a delay ends, a wait for a signal times out, or the next attempt of a step or of its undo is due.
    /// </summary>
    public DateTimeOffset? DueAt { get; init; }

    /// <summary>
    /// The name of the worker that wrote the entry last.
    /// </summary>
    public string? Worker { get; init; }

    /// <summary>Why the last attempt of the step or of its undo failed, or null if none has.</summary>
    public string? Error { get; init; }

    /// <summary>The result of a step or a child, or the value of a signal.</summary>
    public ReadOnlyMemory<byte> Result
    {
        get => result.Bytes;
        init => result = new(value);
    }

    /// <summary>
    /// The queue of the child, or null if the entry is no child. The id of a child is its parent's id, then <c>/:</c>,
    /// then its name.
    /// </summary>
    public string? ChildQueue { get; init; }

    /// <summary>Whether the entry has an undo (compensation), and how far that has come.</summary>
    public JobUndoState UndoState { get; init; }

    /// <summary>When the undo succeeded or failed for good, or null if it has done neither.</summary>
    public DateTimeOffset? UndoneAt { get; init; }

    /// <summary>
    /// Wraps a result, so that two <see cref="JobStep"/> records are equal if their results have the same bytes.
    /// </summary>
    private readonly record struct ByBytes(ReadOnlyMemory<byte> Bytes)
    {
        public bool Equals(ByBytes other) => Bytes.Span.SequenceEqual(other.Bytes.Span);

        public override int GetHashCode() => Bytes.Length;
    }
}
