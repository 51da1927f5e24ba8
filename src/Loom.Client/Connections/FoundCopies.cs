namespace Loom.Client.Connections;

/// <summary>
/// Holds the servers of restored copies that a client without a cluster meets in one search, and decides whether the
/// client is meant for one of them (rule H5). It is thread-safe.
/// </summary>
/// <remarks>
/// A client has no cluster token, so only its endpoints say which cluster it means. A copy that has just one of three
/// endpoints is probably a rehearsal at a retired address, even if the other two are down.
/// </remarks>
internal sealed class FoundCopies(IReadOnlyList<Uri> endpoints) : IDisposable
{
    // Once a copy has most endpoints, the original gets this long to respond at the others.
    private static readonly TimeSpan OriginalTimeout = TimeSpan.FromSeconds(1);

    private readonly List<ServerConnection> servers = [];
    private readonly CancellationTokenSource decided = new();

    /// <summary>Is cancelled when the search need not wait for further servers.</summary>
    public CancellationToken Decided => decided.Token;

    /// <summary>Takes over the connection to a server of a copy.</summary>
    public void Add(ServerConnection server)
    {
        lock (servers)
        {
            servers.Add(server);
            if (Meant() is not null)
            {
                decided.CancelAfter(OriginalTimeout);
            }
        }
    }

    /// <summary>Returns the best server of the copy that the endpoints mean, or null. The caller then owns it.</summary>
    public ServerConnection? Take()
    {
        lock (servers)
        {
            ServerConnection? meant = Meant();
            servers.RemoveAll(server => server == meant);
            return meant;
        }
    }

    public void Dispose()
    {
        servers.ForEach(server => server.Dispose());
        decided.Dispose();
    }

    private static bool IsAt(ServerConnection server, Uri endpoint) =>
        server.Url == endpoint
        || server.Members.Any(member =>
            Uri.TryCreate(member.ClientUrl, UriKind.Absolute, out Uri? url) && url == endpoint
        );

    // The original may be a copy itself, and then still comes before its own copies.
    private ServerConnection? Meant() =>
        servers
            .Where(server => !servers.Exists(other => other.Hello.ClusterId == server.Hello.CopyOf))
            .GroupBy(server => server.Hello.ClusterId)
            .FirstOrDefault(copy => 2 * endpoints.Count(url => copy.Any(server => IsAt(server, url))) > endpoints.Count)
            ?.MaxBy(server => server.Health);
}

/// <summary>The cause of a failed search in which a restored copy has responded, and was not taken.</summary>
internal sealed class OnlyCopyException() : Exception("Only a restored copy of the cluster has responded.");
