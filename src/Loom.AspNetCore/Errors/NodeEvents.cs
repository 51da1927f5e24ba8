namespace Loom.AspNetCore.Errors;

/// <summary>
/// The ids of the node's log events (docs/reference/logging.md). Do not change an id, because users filter by it.
/// </summary>
internal static class NodeEvents
{
    public static readonly EventId LoginRefused = new(5001, nameof(LoginRefused));
    public static readonly EventId TracesDropped = new(5201, nameof(TracesDropped));
    public static readonly EventId TracesSent = new(5202, nameof(TracesSent));
    public static readonly EventId TooManyConnections = new(5002, nameof(TooManyConnections));
    public static readonly EventId ClientRefused = new(5003, nameof(ClientRefused));
    public static readonly EventId EndpointOpen = new(5004, nameof(EndpointOpen));
    public static readonly EventId LocalLogin = new(5011, nameof(LocalLogin));
    public static readonly EventId ShareUsedUp = new(5015, nameof(ShareUsedUp));
    public static readonly EventId PageAction = new(5101, nameof(PageAction));
}
