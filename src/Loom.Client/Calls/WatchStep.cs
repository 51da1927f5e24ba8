using Loom.Client.Connections;
using Loom.Client.Protos;

namespace Loom.Client.Calls;

/// <summary>A message of a watch, or the end of one of its streams.</summary>
/// <param name="Server">Where the stream is.</param>
/// <param name="Next">Each event before this revision has come, with this step.</param>
/// <param name="News">It has no event that came before. Null: the stream has ended.</param>
/// <param name="Error">Why it has ended.</param>
internal readonly record struct WatchStep(
    ServerConnection Server,
    long Next,
    WatchNews? News,
    LoomException? Error = null
);
