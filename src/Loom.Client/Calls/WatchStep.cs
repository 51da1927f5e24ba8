using Loom.Client.Connections;
using Loom.Client.Protos;

namespace Loom.Client.Calls;

/// <summary>
/// One item of <see cref="ResumingWatch.FollowAsync"/>: a message of the watch, or the news that its gRPC stream to one
/// server has ended.
/// </summary>
/// <param name="Server">The server of the stream.</param>
/// <param name="Next">The revision at which the watch continues. With this step, all earlier events were
/// delivered.</param>
/// <param name="News">The message, without the events that were delivered before. It is null if the stream has
/// ended.</param>
/// <param name="Error">The reason why the stream has ended, or null for a message.</param>
internal readonly record struct WatchStep(
    ServerConnection Server,
    long Next,
    WatchNews? News,
    LoomException? Error = null
);
