using Microsoft.Extensions.Logging;

namespace Loom.Client.Connections;

/// <summary>Log events of the client (docs/reference/logging.md). Users filter by id: keep ids.</summary>
internal static class ClientEvents
{
    public static readonly EventId ServerChosen = new(7001, nameof(ServerChosen));
    public static readonly EventId NoServer = new(7002, nameof(NoServer));
    public static readonly EventId NewHistory = new(7040, nameof(NewHistory));
}
