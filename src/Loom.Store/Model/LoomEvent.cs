using Microsoft.Extensions.Logging;

namespace Loom.Administration;

/// <summary>
/// Something notable that a member saw or did, such as an election, a lost member or an alarm. It names no keys and no
/// values.
/// </summary>
public sealed record LoomEvent
{
    /// <summary>When the event happened, in UTC, by the clock of the member that recorded it.</summary>
    public required DateTimeOffset Time { get; init; }

    /// <summary>The name of the member that recorded the event.</summary>
    public required string Member { get; init; }

    /// <summary>The datacenter of the member that recorded the event.</summary>
    public required string Datacenter { get; init; }

    /// <summary>How serious the event is: Information, Warning, Error or Critical.</summary>
    public required LogLevel Level { get; init; }

    /// <summary>
    /// The kind of event, as the event id that it also has in the log. Ids stay the same in later versions.
    /// </summary>
    public required int Id { get; init; }

    /// <summary>The name that belongs to <see cref="Id"/>, such as <c>LeaderElected</c>.</summary>
    public required string Name { get; init; }

    /// <summary>
    /// A description of the event in one line for people, of at most 440 bytes. It may change in later versions.
    /// </summary>
    public required string Text { get; init; }
}
