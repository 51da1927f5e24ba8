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

/// <summary>A member with a quorum has said that its history takes the place of the observer's (H2).</summary>
internal sealed record NextHistory(Lineage Lineage, Configuration Members);

/// <summary>Finds an observer's source: a member of its own datacenter, else any other, else a seed.</summary>
internal sealed class SourceDialler(
    MemberId self,
    RaftNodeOptions options,
    ChannelSettings channels,
    FeedReceiver receiver,
    TlsFiles? tls,
    Func<long> now
)
{
    private readonly AddressDialler dialler = new(channels, tls, now);
    private readonly SeededRandom random = new(self.Value);
    private volatile Configuration? members;

    /// <summary>A source there has fallen silent. Its neighbours may be dead too, and each would take seconds to fail.</summary>
    private volatile string? silentDatacenter;
    private ulong clusterId;

    /// <summary>The cluster that the observer follows. 0: it has had no source.</summary>
    public ulong ClusterId => Volatile.Read(ref clusterId);

    /// <summary>The newest that a member has told, or that the observer has applied.</summary>
    public Configuration? Members
    {
        get => members;
        set => members = value;
    }

    /// <summary>The members of this source's datacenter come last, until one of them responds.</summary>
    public void Suspect(MemberId source) => silentDatacenter = Members?.Find(source)?.Datacenter;

    /// <summary>The source is in another datacenter, and the observer's own has a member.</summary>
    public bool IsAway(MemberId source) =>
        Members is { } known && known.Find(source)?.Datacenter != options.Datacenter && known.Members.Any(IsHome);

    /// <summary>A source that has confirmed that it is current. Null: none, and the problems say why.</summary>
    /// <param name="last">Members that come after the others of their datacenter, such as the leader.</param>
    /// <param name="failed">The source before. It comes after all members.</param>
    /// <param name="problems">Gets one sentence for each address that was tried.</param>
    /// <param name="offers">Gets each history that the observer could follow instead.</param>
    public SourceConnection? Dial(MemberId last, MemberId failed, List<string> problems, List<NextHistory> offers)
    {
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
                Subscribe(address, at, receiver.Received, offers)
            );
    }

    /// <summary>Whether this member completes a handshake now.</summary>
    public bool Responds(MemberId member)
    {
        IReadOnlyList<string> urls = Members?.Find(member)?.PeerUrls ?? [];
        using SourceConnection? found = First(urls, [], (address, at) => Greet(address, at, static (made, _) => made));
        return found is not null;
    }

    /// <summary>From now on the observer dials the members of this history first, and accepts no earlier one.</summary>
    public void Follow(NextHistory next)
    {
        receiver.Restart(next.Lineage);
        Volatile.Write(ref clusterId, next.Lineage.Cluster);
        Members = next.Members;
    }

    /// <summary>A member of the observer's own datacenter would feed it now.</summary>
    public bool ProbeHome()
    {
        IEnumerable<string> urls = Shuffled(Members?.Members ?? []).Where(IsHome).SelectMany(member => member.PeerUrls);
        using SourceConnection? found = First(urls, [], (address, at) => Subscribe(address, at, long.MaxValue, []));
        return found is not null;
    }

    /// <summary>Asks a member, on a connection for this one request. It blocks its thread.</summary>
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

    /// <summary>Ends what is being dialled, from any thread. Nothing is dialled afterwards.</summary>
    public void Close() => dialler.Close();

    /// <summary>Observers must not all choose the same member, nor all dial in step.</summary>
    public long Draw(long bound)
    {
        lock (random)
        {
            return random.Below(bound);
        }
    }

    private T[] Shuffled<T>(IEnumerable<T> items) => [.. items.OrderBy(_ => Draw(long.MaxValue))];

    /// <summary>Each address of a name is tried by itself: a frozen member accepts a connection, too.</summary>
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

    private SourceConnection Subscribe(PeerAddress address, IPEndPoint at, long after, List<NextHistory> offers) =>
        Greet(address, at, (connection, theirs) =>
        {
            Lineage own = receiver.Lineage;
            Lineage? next = connection.Subscribe(
                new Subscription(after, options.MaxProposalBytes, own.Position, own.Ancestry)
            );
            if (next is not null)
            {
                offers.Add(new NextHistory(next, theirs.Current!));
                throw new WireException(HistoryEnd.Why(own.Cluster, next.Cluster));
            }

            if (theirs.Current?.Find(theirs.From)?.Datacenter == silentDatacenter)
            {
                silentDatacenter = null;
            }

            // An observer without a state takes the first cluster that has a quorum.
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
            TokenHash = InitialConfiguration.TokenHash(options.ClusterToken),
            ClusterId = ClusterId,
            From = self,

            // Observers need no name, and the doctor must still say which one it means.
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

        if (response.Verdict != HelloVerdict.Accepted || theirs.Current is null || theirs.From.IsNone)
        {
            throw new WireException(response.Reason);
        }
    }
}
