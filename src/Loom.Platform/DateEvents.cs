using Microsoft.Extensions.Logging;

namespace Loom.Platform;

/// <summary>Log events that members, observers and clients share (docs/reference/logging.md). Users filter by id: keep ids.</summary>
internal static class DateEvents
{
    public static readonly EventId DateWrong = new(2064, nameof(DateWrong));
    public static readonly EventId DateRight = new(2065, nameof(DateRight));
}
