using Microsoft.Extensions.Logging;

namespace Loom.Client.Connections;

/// <summary>
/// The ids of the client's log events (docs/reference/logging.md). Do not change an id, because users filter by it.
/// </summary>
internal static class ClientEvents
{
    public static readonly EventId ServerChosen = new(7001, nameof(ServerChosen));
    public static readonly EventId NoServer = new(7002, nameof(NoServer));
    public static readonly EventId NewHistory = new(7040, nameof(NewHistory));
}
