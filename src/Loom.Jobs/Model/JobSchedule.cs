namespace Loom.Jobs;

/// <summary>A recurring job, as the queue has stored it.</summary>
public sealed record JobSchedule
{
    /// <summary>The name of the schedule in its queue. The ids of its jobs are <c>NAME@TIME</c>.</summary>
    public required string Name { get; init; }

    /// <summary>The cron expression that says when the schedule falls due.</summary>
    public required string Cron { get; init; }

    /// <summary>The next time for which no job was enqueued yet.</summary>
    public DateTimeOffset NextRunAt { get; init; }

    /// <summary>The payload of each of its jobs, as bytes.</summary>
    public ReadOnlyMemory<byte> Payload { get; init; }

    /// <summary>The time zone, what to do about missed times, and the options of the jobs.</summary>
    public required JobScheduleOptions Options { get; init; }

    /// <summary>The id of the job that the schedule enqueued last, or null if it has enqueued none.</summary>
    public string? LastJobId { get; init; }

    /// <summary>
    /// Whether the schedule is paused, and so enqueues nothing. A change of the schedule keeps the pause.
    /// </summary>
    public bool IsPaused { get; init; }

    /// <summary>Compares all properties, and the payloads by their contents.</summary>
    public bool Equals(JobSchedule? other) =>
        other is not null
        && (Name, Cron, NextRunAt, Options, LastJobId, IsPaused)
            == (other.Name, other.Cron, other.NextRunAt, other.Options, other.LastJobId, other.IsPaused)
        && Payload.Span.SequenceEqual(other.Payload.Span);

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(Name, NextRunAt);
}
