using System.Globalization;
using Loom.Core.Model;

namespace Loom.Client.Connections;

/// <summary>
/// Holds the newest revision and the newest log position that a client has seen. A server that lacks that position
/// shows that the cluster has lost writes, which ends the client (rule H1).
/// </summary>
internal sealed class ClientHistory : StoreHistory
{
    private readonly Lock gate = new();
    private volatile string? position;
    private long index = -1;

    public SeenRevision Seen { get; } = new();

    /// <summary>
    /// The newest position in the Raft log that any response has reported, or null if none has. Each call sends it, and
    /// a server serves the call only if it has that log entry (rule H1).
    /// </summary>
    public string? Position => position;

    /// <summary>
    /// Records the Raft log position that a server has sent with a response, if it is newer than
    /// <see cref="Position"/>.
    /// </summary>
    /// <param name="told">The position, which starts with its cluster and ends with the index of its entry. It is null
    /// or empty if the server sent none.</param>
    public void Reach(string? told)
    {
        if (
            told is null
            || !long.TryParse(
                told.AsSpan(told.LastIndexOf('.') + 1),
                NumberStyles.HexNumber,
                CultureInfo.InvariantCulture,
                out long reached
            )
        )
        {
            return;
        }

        lock (gate)
        {
            // A client that no cluster has served yet may move to another one, and a late response may still come from
            // the first. The revisions of the two must not mix.
            if (position is not null && !ClusterOf(told).SequenceEqual(ClusterOf(position)))
            {
                End($"Two clusters have responded to this client, {ClusterOf(position)} and {ClusterOf(told)}");
            }
            else if (reached > index)
            {
                position = told;
                index = reached;
            }
        }
    }

    private static ReadOnlySpan<char> ClusterOf(string position) =>
        position.AsSpan(0, Math.Max(0, position.IndexOf('.', StringComparison.Ordinal)));
}
