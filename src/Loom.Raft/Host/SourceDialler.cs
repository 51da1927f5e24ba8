using System.Net;
using System.Net.Sockets;
using Loom.Platform.Tls;
using Loom.Raft.Consensus;
using Loom.Raft.Model;
using Loom.Raft.Observers;
using Loom.Raft.Options;
using Loom.Raft.Rpc;
using Loom.Raft.Transport;

namespace Loom.Raft.Host;

/// <summary>
/// Finds the member that feeds an observer, its source. It prefers a member in the observer's own datacenter, then any
/// other member, and then a seed.
/// </summary>
internal sealed class SourceDialler(
    MemberId self,
    RaftNodeOptions options,
    ChannelSettings channels,
    FeedReceiver receiver,
    Func<long> lastWriteIndex,
    TlsFiles? tls,
    Func<long> now
)
{
    private readonly AddressDialler dialler = new(channels, tls, now);
    private readonly SeededRandom random = new(self.Value);
    private volatile Configuration? members;

    /// <summary>
    /// The datacenter of a source that has gone silent. The other members there may be dead too, and each would take
    /// seconds to fail.
    /// </summary>
    private volatile string? silentDatacenter;
    private volatile string? loginProblem;
    private ulong clusterId;

    /// <summary>The id of the cluster that the observer follows, or 0 if it has had no source yet.</summary>
    public ulong ClusterId => Volatile.Read(ref clusterId);

    /// <summary>Why a member has rejected the observer's login since the last <see cref="Dial"/> began, or null.</summary>
    public string? LoginProblem => loginProblem;

    /// <summary>The newest configuration that a member has sent, or that the observer has applied.</summary>
    public Configuration? Members
    {
        get => members;
        set => members = value;
    }

    /// <summary>
    /// Notes that an observer's source has gone silent. The members in that source's datacenter are dialled last, until
    /// one of them responds.
    /// </summary>
    public void Suspect(MemberId source) => silentDatacenter = Members?.Find(source)?.Datacenter;

    /// <summary>
    /// Returns whether the source is in another datacenter, although the observer's own datacenter has a member.
    /// </summary>
    public bool IsAway(MemberId source) =>
        Members is { } known && known.Find(source)?.Datacenter != options.Datacenter && known.Members.Any(IsHome);

    /// <summary>
    /// Connects to a member that will feed this observer, and that has confirmed that it is up to date.
    /// </summary>
    /// <param name="last">A member to try only after the others in its datacenter, such as the leader.</param>
    /// <param name="failed">The previous source, which is tried after all other members.</param>
    /// <param name="problems">Receives one sentence for each address that failed.</param>
    /// <param name="successors">Receives the id of each cluster whose history has replaced the observer's, and has all
    /// of the observer's writes (rule H2).</param>
    /// <returns>The connection, or null if no source was found.</returns>
    public SourceConnection? Dial(MemberId last, MemberId failed, List<string> problems, List<ulong> successors)
    {
        loginProblem = null;
        if (Members is null)
        {
            _ = First(options.Seeds, problems, (address, at) => Greet(address, at, static (connection, _) =>
                {
                    connection.Dispose();
                    return connection;
                }));
        }

        IEnumerable<string> urls = Shuffled(Members?.Members ?? [])
            .OrderBy(member =>
                (member.Id == failed, member.Datacenter == silentDatacenter, !IsHome(member), member.Id == last)
            )
            .SelectMany(member => member.PeerUrls);
        return Members is null
            ? null
            : First(urls.Union(options.Seeds), problems, (address, at) =>
                Subscribe(address, at, receiver.Received, successors)
            );
    }

    /// <summary>Returns whether the member completes a handshake now.</summary>
    public bool Responds(MemberId member)
    {
        IReadOnlyList<string> urls = Members?.Find(member)?.PeerUrls ?? [];
        using SourceConnection? found = First(urls, [], (address, at) => Greet(address, at, static (made, _) => made));
        return found is not null;
    }

    /// <summary>Returns whether a member in the observer's own datacenter would feed it now.</summary>
    public bool ProbeHome()
    {
        IEnumerable<string> urls = Shuffled(Members?.Members ?? []).Where(IsHome).SelectMany(member => member.PeerUrls);
        using SourceConnection? found = First(urls, [], (address, at) => Subscribe(address, at, long.MaxValue, []));
        return found is not null;
    }

    /// <summary>
    /// Sends one request to a member, on a connection of its own, and blocks until the response comes.
    /// </summary>
    public RpcResponse Call(MemberId member, RpcRequest request)
    {
        List<string> problems = [];
        PeerHello hello = Hello() with { Channel = ChannelKind.ObserverRpc };
        return First(Members?.Find(member)?.PeerUrls ?? [], problems, (address, at) =>
            dialler.Greet(address, at, hello, Exchange)
        ) ?? RpcResponse.None($"cannot be reached: {string.Join(" ", problems)}");

        RpcResponse Exchange(BulkConnection connection, HelloResponse response)
        {
            using (connection)
            {
                return response.Verdict == HelloVerdict.Accepted
                    ? RpcConnection.Exchange(connection, request)
                    : throw new WireException(response.Reason);
            }
        }
    }

    /// <summary>Aborts the connections that are being made, and refuses new ones. Any thread may call it.</summary>
    public void Close() => dialler.Close();

    /// <summary>
    /// Returns a random number below the bound, so that observers do not all choose the same member, or dial at the
    /// same time.
    /// </summary>
    public long Draw(long bound)
    {
        lock (random)
        {
            return random.Below(bound);
        }
    }

    private T[] Shuffled<T>(IEnumerable<T> items) => [.. items.OrderBy(_ => Draw(long.MaxValue))];

    /// <summary>
    /// Returns the result of the first address for which <paramref name="dial"/> succeeds, or null. Each address of a
    /// name gets its own full attempt, because a frozen member still accepts connections.
    /// </summary>
    private TResult? First<TResult>(
        IEnumerable<string> urls,
        List<string> problems,
        Func<PeerAddress, IPEndPoint, TResult> dial
    )
        where TResult : class
    {
        foreach (PeerAddress address in urls.Select(PeerAddress.Parse))
        {
            foreach (IPEndPoint at in Shuffled(Try(address, () => dialler.Resolve(address)) ?? []))
            {
                if (Try(address, () => dial(address, at)) is { } connection)
                {
                    return connection;
                }
            }
        }

        return null;

        T? Try<T>(PeerAddress address, Func<T> step)
            where T : class
        {
            try
            {
                return step();
            }
            catch (Exception e) when (e is IOException or SocketException or ObjectDisposedException)
            {
                problems.Add($"{address}: {e.Message.TrimEnd('.')}.");
                return null;
            }
        }
    }

    private bool IsHome(Member member) => member.Datacenter == options.Datacenter;

    private SourceConnection Subscribe(PeerAddress address, IPEndPoint at, long after, List<ulong> successors) =>
        Greet(address, at, (connection, theirs) =>
        {
            Lineage own = receiver.Lineage;
            HistoryPosition lastWrite = own.PositionAt(lastWriteIndex()) ?? own.Position;
            if (!connection.Subscribe(new(after, options.MaxProposalBytes, own.Position, lastWrite, own.Ancestry)))
            {
                successors.Add(theirs.ClusterId);
                throw new WireException(
                    $"the history of its cluster {theirs.ClusterId:x} has replaced that of the observer"
                );
            }

            if (theirs.Current?.Find(theirs.From)?.Datacenter == silentDatacenter)
            {
                silentDatacenter = null;
            }

            // An observer without a state follows the first cluster that has a quorum.
            if (own.Cluster == 0 && after == 0)
            {
                Volatile.Write(ref clusterId, theirs.ClusterId);
                Members = theirs.Current;
            }

            return connection;
        });

    private SourceConnection Greet(
        PeerAddress address,
        IPEndPoint at,
        Func<SourceConnection, PeerHello, SourceConnection> then
    ) => dialler.Greet(address, at, Hello(), (connection, response) =>
        {
            Accept(response);
            return then(new SourceConnection(connection, channels), response.Self);
        });

    private PeerHello Hello() =>
        PeerHello.Untold(ChannelKind.Observer) with
        {
            Build = PeerBuild.Own,
            TokenHash = InitialConfiguration.TokenHash(options.ClusterToken),
            ClusterId = ClusterId,
            From = self,
            Login = options.Login,

            // Observers need no name, but the doctor must be able to say which one it means.
            Name = options.Name == RaftOptionTable.Name.Default ? Environment.MachineName : options.Name,
            Datacenter = options.Datacenter ?? "",
        };

    private void Accept(HelloResponse response)
    {
        PeerHello theirs = response.Self;
        if (theirs.Current is not null && (ClusterId == 0 || theirs.ClusterId == ClusterId))
        {
            Members = theirs.Current;
        }

        if (response.Verdict == HelloVerdict.Unauthenticated)
        {
            loginProblem = response.Reason;
        }

        if (response.Verdict != HelloVerdict.Accepted || theirs.Current is null || theirs.From.IsNone)
        {
            throw new WireException(response.Reason);
        }
    }
}
