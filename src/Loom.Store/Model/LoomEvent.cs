using Microsoft.Extensions.Logging;

namespace Loom.Store;

/// <summary>
/// Something notable that a member saw or did, such as an election, a lost member or an alarm. It names no keys and no
/// values.
/// </summary>
/// <param name="Time">When it happened, in UTC, by the clock of that member.</param>
/// <param name="Member">The name of the member that recorded it.</param>
/// <param name="Datacenter">The datacenter of that member.</param>
/// <param name="Level">Information, Warning, Error or Critical.</param>
/// <param name="Id">Its id in docs/reference/logging.md. Ids stay the same in later versions.</param>
/// <param name="Name">The name of that id, such as <c>LeaderElected</c>.</param>
/// <param name="Text">One line for people, of at most 440 bytes. It may change in later versions.</param>
public sealed record LoomEvent(
    DateTimeOffset Time,
    string Member,
    string Datacenter,
    LogLevel Level,
    int Id,
    string Name,
    string Text
);
