using Loom.Store.Jobs;

namespace Loom;

/// <summary>Chooses jobs for a list, or for a change in bulk. A job must match all that is set.</summary>
public sealed record JobFilter
{
    /// <summary>Default null: any state.</summary>
    public JobState? State { get; init; }

    /// <summary>The id begins with this text. Default null: any id.</summary>
    public string? IdPrefix { get; init; }

    /// <summary>Default null: any kind.</summary>
    public string? Kind { get; init; }

    /// <summary>The order key or the concurrency key is this one. Default null: any or none.</summary>
    public string? Key { get; init; }

    /// <summary>The last error contains this text, in any case. Default null: any or none.</summary>
    public string? Error { get; init; }

    /// <summary>The jobs in one state.</summary>
    public static implicit operator JobFilter(JobState state) => new() { State = state };

    /// <summary>The reader has chosen the ids.</summary>
    internal bool Matches(JobRecord job) =>
        (State ?? job.State) == job.State
        && (Kind ?? job.Kind) == job.Kind
        && (Key is null || Key == job.OrderKey || Key == job.ConcurrencyKey)
        && (Error is null || $"{job.UndoError}\n{job.Error}".Contains(Error, StringComparison.OrdinalIgnoreCase));
}
