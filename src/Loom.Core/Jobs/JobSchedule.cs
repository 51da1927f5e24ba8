namespace Loom;

/// <summary>A recurring job.</summary>
/// <param name="Name">Its name in the queue. The ids of its jobs are <c>NAME@TIME</c>.</param>
/// <param name="Cron">When it falls due.</param>
/// <param name="Next">The next time for which no job was enqueued yet.</param>
/// <param name="Payload">The payload of each of its jobs.</param>
/// <param name="Options">Time zone, catching up, priority and attempts.</param>
public sealed record JobSchedule(
    string Name,
    string Cron,
    DateTimeOffset Next,
    ReadOnlyMemory<byte> Payload,
    JobScheduleOptions Options
)
{
    /// <summary>The id of the job that it enqueued last. Null: none yet.</summary>
    public string? LastJob { get; init; }

    /// <summary>It enqueues nothing. A change of the schedule keeps this.</summary>
    public bool IsPaused { get; init; }

    /// <summary>The same schedule: the bytes of the payload count, not where they are.</summary>
    public bool Equals(JobSchedule? other) =>
        other is not null
        && (Name, Cron, Next, Options, LastJob, IsPaused)
            == (other.Name, other.Cron, other.Next, other.Options, other.LastJob, other.IsPaused)
        && Payload.Span.SequenceEqual(other.Payload.Span);

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(Name, Next);
}
