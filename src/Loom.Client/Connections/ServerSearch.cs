using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Google.Protobuf;
using Grpc.Core;
using Loom.Client.Options;
using Loom.Platform.Tls;

namespace Loom.Client.Connections;

/// <summary>
/// Runs one search for a server to call. It greets (pings) the addresses in order, and gives each only a short head
/// start before it greets the next, so that a dead server delays the search little. The first ready server wins. If
/// none is ready, any server that has responded is taken.
/// </summary>
/// <param name="settings">The settings of the client.</param>
/// <param name="cluster">The id of the cluster that the server must be in, or 0 for any.</param>
/// <param name="last">An address to try after the other addresses of the same host name.</param>
/// <param name="datacenter">If it is not null, only a ready server in this datacenter counts.</param>
internal sealed class ServerSearch(ClientSettings settings, ulong cluster, EndPoint? last, string? datacenter)
    : IDisposable
{
    private const string PeerPortHint = " If that is a peer port, name the client port instead, by default 2379.";

    private static readonly TimeSpan GreetingTimeout = TimeSpan.FromSeconds(3);

    private readonly ConcurrentQueue<(LoomErrorCode Code, string Text, Exception? Cause)> failures = new();

    // A first greeting is slow in a process that has just started. That must not undo the order of the endpoints.
    private readonly TimeSpan headStart = TimeSpan.FromMilliseconds(
        settings.IsForCommand && last is null ? Math.Min(2_000, settings.RequestTimeout.TotalMilliseconds) : 200
    );

    // On the command line, the user's timeout decides how long a node may take to respond.
    private readonly TimeSpan greetingTimeout =
        settings.IsForCommand && last is null ? settings.RequestTimeout : GreetingTimeout;

    private readonly FoundCopies copies = new(settings.Endpoints);
    private ServerConnection? successor;

    /// <summary>
    /// The encoded identity of the client's cluster and of those from which it was restored. A server tells from it
    /// whether its own cluster succeeds the client's. If it is empty, no other cluster can.
    /// </summary>
    public ByteString Ancestry { get; init; } = ByteString.Empty;

    /// <summary>
    /// True if no server has served the client yet, so that the client may still move from the first cluster that it
    /// has met to any other that is ready, except to a restored copy.
    /// </summary>
    public bool IsUnbound { get; init; }

    /// <summary>
    /// The error that explains why no server was found. NoQuorum means that a later search may succeed. Any other code
    /// means that every address has responded, and that waiting will not help. The inner exception is that of the first
    /// address that failed, unless a restored copy has responded.
    /// </summary>
    public LoomException Failure =>
        new(
            failures.Select(one => one.Code).Distinct().ToArray() is [var only] ? only : LoomErrorCode.NoQuorum,
            $"The client has found no server. {string.Join(" ", failures.Select(one => one.Text).Distinct().Take(8))}",
            WriteOutcome.NotApplied,
            failures.Select(one => one.Cause).OfType<OnlyCopyException>().FirstOrDefault()
                ?? failures.FirstOrDefault().Cause
        );

    /// <summary>
    /// Returns a ready server of a cluster that succeeds the client's, as a restored one does, if the search has met
    /// one, or else null. The caller then owns the connection (rule H2).
    /// </summary>
    public ServerConnection? TakeSuccessor() => Interlocked.Exchange(ref successor, null);

    public void Dispose()
    {
        TakeSuccessor()?.Dispose();
        copies.Dispose();
    }

    /// <summary>
    /// Returns a connection to the best server found, or null if none was found before the search ended or was
    /// cancelled. It never throws.
    /// </summary>
    public async Task<ServerConnection?> RunAsync(IReadOnlyList<Uri> urls, CancellationToken token)
    {
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(token, copies.Decided);
        ServerConnection? found = await RaceAsync(urls, ResolveAsync, limit.Token).ConfigureAwait(false);
        if (found is { Hello.ClusterId: not 0 } || copies.Take() is not { } copy)
        {
            return found;
        }

        found?.Dispose();
        return copy;
    }

    /// <summary>
    /// Pings all addresses at once, and returns a ready server of a cluster that succeeds the client's, as a restored
    /// one does. Returns null if there is none.
    /// </summary>
    public async Task<ServerConnection?> FindSuccessorAsync(
        IEnumerable<Uri> urls,
        TimeSpan timeout,
        CancellationToken token
    )
    {
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(token);
        limit.CancelAfter(timeout);
        foreach (
            ServerConnection? other in await Task.WhenAll(urls.Select(url => ResolveAsync(url, limit.Token)))
                .ConfigureAwait(false)
        )
        {
            other?.Dispose();
        }

        return TakeSuccessor();
    }

    private async Task<ServerConnection?> RaceAsync<T>(
        IReadOnlyList<T> candidates,
        Func<T, CancellationToken, Task<ServerConnection?>> greet,
        CancellationToken token
    )
    {
        using CancellationTokenSource race = CancellationTokenSource.CreateLinkedTokenSource(token);
        List<Task<ServerConnection?>> running = [];
        ServerConnection? best = null;
        for (int next = 0; next < candidates.Count || running.Count > 0; )
        {
            if (race.IsCancellationRequested || best?.Health == ServerHealth.Ready)
            {
                next = candidates.Count;
                await race.CancelAsync().ConfigureAwait(false);
            }
            else if (next < candidates.Count)
            {
                running.Add(greet(candidates[next++], race.Token));
            }

            bool wasFound = best is not null;
            Task any = running.Count > 0 ? Task.WhenAny(running) : Task.CompletedTask;
            await any.WaitAsync(next < candidates.Count ? headStart : Timeout.InfiniteTimeSpan, CancellationToken.None)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            foreach (Task<ServerConnection?> done in running.FindAll(static one => one.IsCompleted))
            {
                running.Remove(done);
                ServerConnection? found = await done.ConfigureAwait(false);
                if (best is null || found?.Health > best.Health)
                {
                    (best, found) = (found, best);
                }

                found?.Dispose();
            }

            if (best is not null && !wasFound)
            {
                // A server that responds must not wait long for one that may be better.
                race.CancelAfter(GreetingTimeout);
            }
        }

        return best;
    }

    /// <summary>
    /// Resolves a URL, pings its IP addresses as separate servers, and returns a connection to the best one, or null.
    /// Falling back only when a connection fails would not do, because the operating system of a frozen server still
    /// accepts connections.
    /// </summary>
    private async Task<ServerConnection?> ResolveAsync(Uri url, CancellationToken token)
    {
        if (SocketUrl.Of(url) is { } socket)
        {
            return await GreetAsync(url, socket.EndPoint, token).ConfigureAwait(false);
        }

        IPAddress[] addresses;
        try
        {
            addresses = await Dns.GetHostAddressesAsync(url.IdnHost, token)
                .WaitAsync(greetingTimeout, token)
                .ConfigureAwait(false);
        }
        catch (Exception exception)
            when (exception is SocketException or ArgumentException or TimeoutException or OperationCanceledException)
        {
            return Fail(url, $"has no address ({exception.Message}). Check the name.");
        }

        Random.Shared.Shuffle(addresses);
        return await RaceAsync(
                [.. addresses.OrderBy(address => address.Equals((last as IPEndPoint)?.Address))],
                (address, race) => GreetAsync(url, new IPEndPoint(address, url.Port), race),
                token
            )
            .ConfigureAwait(false);
    }

    private async Task<ServerConnection?> GreetAsync(Uri url, EndPoint address, CancellationToken token)
    {
        using CancellationTokenSource timeout = CancellationTokenSource.CreateLinkedTokenSource(token);
        timeout.CancelAfter(greetingTimeout);
        ServerConnection? server = null;
        try
        {
            server = new ServerConnection(url, address, settings.HandshakeWith(url))
            {
                MayBeEtcd = settings.IsForCommand,
            };
            await server.GreetAsync(Ancestry, timeout.Token).ConfigureAwait(false);
            if (Succeeds(server.Hello) && Interlocked.CompareExchange(ref successor, server, null) is null)
            {
                // The search goes on: a ready server of the client's own cluster comes first.
                return null;
            }

            if (cluster == 0 && server.Hello.CopyOf != 0)
            {
                // The search goes on, because a server of any other cluster comes first.
                copies.Add(server);
                return Fail(
                    url,
                    $"is in a restored copy of the cluster {server.Hello.CopyOf:x}. To use the copy, list only its endpoints.",
                    cause: new OnlyCopyException()
                );
            }

            if (Fits(server))
            {
                return server;
            }
        }
        catch (RpcException failure) when (failure.StatusCode == StatusCode.Unimplemented)
        {
            Fail(
                url,
                "does not serve Loom.Client. With etcd, use a client of etcd.",
                LoomErrorCode.FeatureNotSupported
            );
        }
        catch (RpcException failure) when (failure.StatusCode is StatusCode.PermissionDenied)
        {
            Fail(url, $"refuses this client: {failure.Status.Detail.TrimEnd('.')}.", LoomErrorCode.PermissionDenied);
        }
        catch (Exception exception) when (exception is RpcException or TlsFileException or NotSupportedException)
        {
            string why = timeout.IsCancellationRequested ? "it did not respond in time" : ReasonOf(exception);
            Fail(
                url,
                $"cannot be reached: {why.TrimEnd('.')}.{(HasHungUp(exception) ? PeerPortHint : "")}",
                cause: timeout.IsCancellationRequested ? new TimeoutException(why) : exception
            );
        }

        server?.Dispose();
        return null;
    }

    /// <summary>Returns whether the port accepted the connection, and then closed it without a response.</summary>
    private static bool HasHungUp(Exception exception) =>
        (exception as RpcException)?.Status.DebugException?.GetBaseException()
            is IOException
                or SocketException { SocketErrorCode: SocketError.ConnectionReset or SocketError.Shutdown };

    private static string ReasonOf(Exception exception) =>
        exception is RpcException { Status: var status }
            ? status.DebugException?.GetBaseException().Message ?? status.Detail
            : exception.Message;

    private bool Succeeds(Protos.HelloResponse hello) =>
        hello.Ready
        && cluster != 0
        && hello.ClusterId != cluster
        && (hello.Continues || (IsUnbound && hello.CopyOf == 0));

    private bool Fits(ServerConnection server)
    {
        if (server.Hello.ClusterId == 0 && (cluster != 0 || !settings.IsForCommand))
        {
            Fail(server.Url, "is in no cluster yet.");
            return false;
        }

        if (cluster != 0 && server.Hello.ClusterId != cluster)
        {
            (string why, LoomErrorCode code) = server.Hello switch
            {
                { Continues: true } => ("is in the restored cluster, and is not ready yet.", LoomErrorCode.NoQuorum),
                { WhyNot: { Length: > 0 } reason } => (
                    $"is in another cluster: {reason}.",
                    LoomErrorCode.ClusterMismatch
                ),
                _ => ("is in another cluster than the client's first server.", LoomErrorCode.ClusterMismatch),
            };
            Fail(server.Url, why, code);
            return false;
        }

        return datacenter is null || (server.Hello.Ready && server.Hello.Datacenter == datacenter);
    }

    private ServerConnection? Fail(
        Uri url,
        string why,
        LoomErrorCode code = LoomErrorCode.NoQuorum,
        Exception? cause = null
    )
    {
        string name = SocketUrl.Of(url)?.ToString() ?? $"{url.Scheme}://{url.Authority}";
        failures.Enqueue((code, $"{name} {why}", cause));
        return null;
    }
}
