using Microsoft.Extensions.Logging;

namespace Loom.Platform;

/// <summary>
/// The ids of the log events about the date, which members, observers and clients share (docs/reference/logging.md).
/// Users filter by these ids, so never change one.
/// </summary>
internal static class DateEvents
{
    public static readonly EventId DateWrong = new(2064, nameof(DateWrong));
    public static readonly EventId DateRight = new(2065, nameof(DateRight));
}
