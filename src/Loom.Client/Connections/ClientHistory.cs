using System.Globalization;
using Loom.Core.Model;

namespace Loom.Client.Connections;

/// <summary>
/// Holds the newest revision and the newest log position that a client has seen in one history, which is the time until
/// the cluster is restored or loses writes.
/// </summary>
/// <remarks>A history is one unbroken sequence of revisions. A new one starts when the cluster is restored or has lost
/// writes, and the same revisions may then mean other data. Each call belongs to the history in which it started, so a
/// late response changes nothing in the next one.</remarks>
/// <param name="number">How many histories the client has left before this one.</param>
/// <param name="cluster">The id of this history's cluster, or 0 for the cluster of the client's first server.</param>
internal sealed class ClientHistory(int number = 0, ulong cluster = 0) : StoreHistory(number)
{
    private readonly Lock gate = new();
    private volatile string? position;
    private long index = -1;

    public ulong Cluster => cluster;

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
    /// <param name="told">The position, which ends with the index of its entry. It is null or empty if the server sent
    /// none.</param>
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
            if (reached > index)
            {
                position = told;
                index = reached;
            }
        }
    }
}
