using System.Globalization;
using Loom.Store.Model;

namespace Loom.Client.Connections;

/// <summary>
/// All that a client has seen of one history. Each call belongs to the history in which it began, so a late response
/// changes nothing in the next one.
/// </summary>
/// <param name="number">How many histories the client has left before.</param>
/// <param name="cluster">The cluster of this one. 0: that of the client's first server.</param>
internal sealed class ClientHistory(int number = 0, ulong cluster = 0) : StoreHistory(number)
{
    private readonly Lock gate = new();
    private volatile string? position;
    private long index = -1;

    public ulong Cluster => cluster;

    public SeenRevision Seen { get; } = new();

    /// <summary>The newest one in any response. A server serves the client only if it has that entry (H1). Null: none.</summary>
    public string? Position => position;

    /// <param name="told">It ends with the index of its entry. Null or empty: the server has told none.</param>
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
                (position, index) = (told, reached);
            }
        }
    }
}
