using System.Net;
using System.Net.Security;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Loom.Client.Options;
using Loom.Client.Protos;
using Loom.Platform;

namespace Loom.Client.Connections;

/// <summary>The gRPC channel to one address, and the health of the server there.</summary>
/// <remarks>
/// <para>A slow call and a frozen server look the same to a caller. To tell them apart, the connection pings while a
/// call waits and no byte arrives: a live server responds to the ping however slow the call is. The ping uses the
/// channel of the calls, because behind a load balancer another channel might reach another server.</para>
/// <para>Silence is counted in ticks of a 100 ms timer, so a pause of this process counts as only one tick.</para>
/// </remarks>
internal sealed class ServerConnection : IDisposable
{
    private const int PingAfterTicks = 2;

    // A watch waits all the time, so it causes pings less often. Otherwise they would become a load.
    private const int PingStreamsAfterTicks = 5;

    // A busy client pings even without silence, because responses to reads keep arriving while writes hang behind a
    // stalled disk or link.
    private const int RefreshBusyAfterTicks = 5;

    // An idle client pings too, so that it learns of new members and of a lost leader.
    private const int RefreshAfterTicks = 50;

    // A ping waits behind a large request. The server gets time to receive that at 256 KiB a second.
    private const int UploadBytesPerTick = 25 * 1024;

    private static readonly TimeSpan TickInterval = TimeSpan.FromMilliseconds(100);

    private readonly GrpcChannel channel;
    private readonly SslClientAuthenticationOptions tls;
    private readonly Lock gate = new();
    private readonly CancellationTokenSource left = new();
    private Timer? timer;
    private Action? changed;
    private Action<DateSample>? dated;
    private DateSample date;
    private CancellationTokenRegistration closing;
    private volatile ServerHealth health;
    private volatile bool wasHeard;
    private volatile bool isServerAlive;
    private PingTimeout? timeout;
    private long roundTrip;
    private long slowestPing;
    private int waiting;
    private int calls;
    private int finishing;
    private long uploadBytes;
    private int silentTicks;
    private int ticksSincePing;
    private Task ping = Task.CompletedTask;
    private bool isDisposed;

    public ServerConnection(Uri url, EndPoint address, SslClientAuthenticationOptions tls)
    {
        Url = url;
        Address = address;
        this.tls = tls;
        Uri httpUrl = SocketUrl.Of(url)?.HttpUrl ?? url;
        Action heard = () => wasHeard = true;
        Posts = new(() => new(httpUrl, address, tls, heard));
        SocketsHttpHandler handler = HeardStream.Handler(tls, token => HeardStream.ConnectAsync(address, heard, token));

        // Watches may need more streams than a server allows on one connection. The pings of this class are gRPC
        // calls, and use only the first connection.
        handler.EnableMultipleHttp2Connections = true;
        handler.KeepAlivePingDelay = TimeSpan.FromSeconds(10);
        handler.KeepAlivePingTimeout = TimeSpan.FromSeconds(20);
        handler.KeepAlivePingPolicy = HttpKeepAlivePingPolicy.WithActiveRequests;
        channel = GrpcChannel.ForAddress(
            httpUrl,
            new GrpcChannelOptions
            {
                HttpHandler = handler,
                DisposeHttpClient = true,
                MaxReceiveMessageSize = null,
            }
        );
        Invoker = channel.CreateCallInvoker();
        Data = new Data.DataClient(Invoker);
    }

    /// <summary>
    /// If true, a server that lacks Loom's Data service, such as etcd, counts as ready as long as it responds.
    /// </summary>
    public bool MayBeEtcd { get; init; }

    public Uri Url { get; }

    public EndPoint Address { get; }

    /// <summary>The invoker for calls to any gRPC service of the server.</summary>
    public CallInvoker Invoker { get; }

    public Data.DataClient Data { get; }

    /// <summary>The connections to the same server for reads that share no request.</summary>
    public PostPool Posts { get; }

    /// <summary>The newest response to a ping.</summary>
    public HelloResponse Hello { get; private set; } = new();

    /// <summary>The members, as the server knew them when it was last ready.</summary>
    public IReadOnlyList<MemberAddress> Members { get; private set; } = [];

    public ServerHealth Health => health;

    /// <summary>The number of calls that wait for a response from this server, not counting watches.</summary>
    public int CallsUnderWay => Volatile.Read(ref calls);

    /// <summary>Is cancelled when the client has left this server. Streams then move to the next server.</summary>
    public CancellationToken Left => left.Token;

    /// <summary>
    /// Whether a connection that the client has left stays open although it is silent. A server that has responded on a
    /// new connection was only paused, and closing the old one would leave the outcome of its writes unknown. So they
    /// may wait until their timeout, unless that would delay a call that can be retried.
    /// </summary>
    private bool OutlastsSilence =>
        isServerAlive && Volatile.Read(ref finishing) is > 0 and int writes && writes == CallsUnderWay;

    /// <summary>
    /// Sends the first ping on this connection. If <paramref name="ancestry"/> identifies the client's cluster, the
    /// server also says whether its own cluster succeeds that one, as it does after a restore.
    /// </summary>
    /// <exception cref="RpcException">The ping has failed.</exception>
    public async Task GreetAsync(ByteString ancestry, CancellationToken token) =>
        Take(await HelloAsync(ancestry, token).ConfigureAwait(false));

    /// <summary>Starts the timer that pings the server and tracks its health.</summary>
    /// <param name="onChange">Is called when the health changes. It runs on any thread, and must only signal.</param>
    /// <param name="pings">Gives the timeout of a ping. If it is null, each ping gets the max timeout.</param>
    /// <param name="closed">Closes this connection when it is cancelled.</param>
    public void Follow(Action onChange, PingTimeout? pings, CancellationToken closed)
    {
        changed = onChange;
        timeout = pings;
        timer = new Timer(_ => Tick(), null, TickInterval, TickInterval);
        closing = closed.UnsafeRegister(_ => Dispose(), null);
    }

    /// <summary>
    /// Calls <paramref name="onDate"/> with the server's date from the first ping now, and again after each later ping.
    /// </summary>
    public void FollowDate(Action<DateSample> onDate) => (dated = onDate)(date);

    /// <summary>
    /// Counts a caller as waiting for this server's response until it disposes of the result. While a caller waits, a
    /// server that sends nothing is pinged, to find out whether it is alive.
    /// </summary>
    /// <param name="requestBytes">The size of a unary request, or null if the caller reads a stream.</param>
    /// <param name="mustFinish">True if the call cannot be retried elsewhere, so that it may go on as long as the
    /// server responds.</param>
    public Waiter Wait(int? requestBytes = null, bool mustFinish = false) =>
        new(
            this,
            requestBytes >= UploadBytesPerTick ? requestBytes.Value : 0,
            mustFinish ? 1 : 0,
            requestBytes is null ? 0 : 1
        );

    /// <summary>
    /// Pings the server now, unless a ping is under way. After a failed call, this tells whether the server is the
    /// cause.
    /// </summary>
    public void Check()
    {
        lock (gate)
        {
            if (ping.IsCompleted && health != ServerHealth.Broken)
            {
                ticksSincePing = 0;
                ping = Task.Run(PingAsync);
            }
        }
    }

    /// <summary>
    /// Lowers the health of a ready server to <see cref="ServerHealth.Slow"/>, because a call has timed out there or
    /// met a stopping member. The replica may hang behind a port that works.
    /// </summary>
    public void MarkSlow() => Change(static now => now == ServerHealth.Ready ? ServerHealth.Slow : now);

    /// <summary>
    /// Stops using this server. The connection closes when its calls have ended, or at once if they are unlikely to
    /// succeed because the server is silent or not ready.
    /// </summary>
    /// <param name="next">The address of the connection that replaces this one.</param>
    public void Leave(EndPoint next)
    {
        isServerAlive = next.Equals(Address);
        _ = left.CancelAsync();
        if (
            (health == ServerHealth.Silent && !OutlastsSilence)
            || (health == ServerHealth.Unready && Volatile.Read(ref finishing) == 0)
        )
        {
            Dispose();
        }
    }

    /// <summary>Closes the channel at once. Calls that are under way fail.</summary>
    public void Dispose()
    {
        if (Interlocked.Exchange(ref isDisposed, true))
        {
            return;
        }

        // The token source is not disposed of. Once cancelled it holds nothing, and late callers must still read it.
        health = ServerHealth.Broken;
        _ = left.CancelAsync();
        _ = closing.Unregister();
        timer?.Dispose();
        channel.Dispose();
        Posts.Dispose();
    }

    private async Task<HelloResponse> HelloAsync(ByteString ancestry, CancellationToken token)
    {
        long askedAt = MonotonicClock.Nanoseconds;
        using AsyncUnaryCall<HelloResponse> call = Data.HelloAsync(
            new HelloRequest { Ancestry = ancestry },
            cancellationToken: token
        );
        try
        {
            HelloResponse hello = await call.ResponseAsync.ConfigureAwait(false);
            long ticks = hello.HasDateMicros
                ? DateTime.UnixEpoch.Ticks + (hello.DateMicros * TimeSpan.TicksPerMicrosecond)
                : 0;
            date = new DateSample(ticks, askedAt, MonotonicClock.Nanoseconds);
            roundTrip = MonotonicClock.Nanoseconds - askedAt;
            return hello;
        }
        catch (RpcException failure) when (MayBeEtcd && failure.StatusCode == StatusCode.Unimplemented)
        {
            return new HelloResponse { Ready = true };
        }
    }

    private void Take(HelloResponse hello)
    {
        Hello = hello;
        if (hello.Ready)
        {
            Members = hello.Members;
        }

        health = hello.Ready ? ServerHealth.Ready : ServerHealth.Unready;
    }

    private async Task PingAsync()
    {
        HelloResponse? hello = null;
        try
        {
            // The ping needs no deadline: the timer detects silence, and closing the channel ends the call.
            hello = await HelloAsync(ByteString.Empty, CancellationToken.None).ConfigureAwait(false);
        }
        catch (Exception exception) when (exception is RpcException or ObjectDisposedException) { }

        if (hello is null || (hello.ClusterId != Hello.ClusterId && Hello.ClusterId != 0))
        {
            Change(static _ => ServerHealth.Broken);
            return;
        }

        // The first ping is not measured here, because its time includes making the connection.
        Volatile.Write(ref slowestPing, Math.Max(roundTrip, slowestPing / 2));
        dated?.Invoke(date);
        Hello = hello;
        if (hello.Ready)
        {
            Members = hello.Members;
        }

        Change(now =>
            !hello.Ready ? ServerHealth.Unready
            : now == ServerHealth.Slow ? now
            : ServerHealth.Ready
        );
    }

    private void Tick()
    {
        Posts.Tick(Hello.PostOffer);
        bool isSilent,
            isDone;
        lock (gate)
        {
            bool isAwaited = Volatile.Read(ref waiting) > 0;
            silentTicks = wasHeard || (!isAwaited && ping.IsCompleted) ? 0 : silentTicks + 1;
            wasHeard = false;
            int pingAfter = Volatile.Read(ref calls) > 0 ? PingAfterTicks : PingStreamsAfterTicks;
            int refreshAfter = Volatile.Read(ref calls) > 0 ? RefreshBusyAfterTicks : RefreshAfterTicks;
            if (++ticksSincePing >= refreshAfter || silentTicks >= pingAfter)
            {
                Check();
            }

            isSilent = silentTicks > 0 && IsPingOverdue();
            isDone = Left.IsCancellationRequested && ((isSilent && !OutlastsSilence) || !isAwaited);
        }

        if (isDone)
        {
            Dispose();
        }
        else if (isSilent)
        {
            // The response to the ping ends this state.
            Change(now => ping.IsCompleted ? now : ServerHealth.Silent);
        }
    }

    /// <summary>
    /// Returns whether the ping that is under way has missed its timeout, and if so checks in the background whether
    /// the server was only slow. The max timeout applies while a call waits that cannot be retried elsewhere.
    /// </summary>
    private bool IsPingOverdue()
    {
        TimeSpan limit =
            timeout is null || Volatile.Read(ref finishing) > 0
                ? PingTimeout.Longest
                : timeout.For(TimeSpan.FromTicks(Volatile.Read(ref slowestPing) / 100));
        long waited = Math.Min(silentTicks, ticksSincePing) - (Volatile.Read(ref uploadBytes) / UploadBytesPerTick);
        bool isOverdue = !ping.IsCompleted && waited * TickInterval.Ticks >= (timeout?.Fixed ?? limit).Ticks;
        if (isOverdue && health > ServerHealth.Silent)
        {
            _ = Task.Run(() => CheckSuspicionAsync(limit));
        }

        return isOverdue;
    }

    /// <summary>
    /// Finds out whether a server that missed a ping was only slow, and if so lengthens later timeouts. It uses a new
    /// connection, because the client is about to close this one and will never see the late response. A server that
    /// has really died must not slow the next failover.
    /// </summary>
    private async Task CheckSuspicionAsync(TimeSpan missed)
    {
        if (timeout is null)
        {
            return;
        }

        using CancellationTokenSource limit = new(PingTimeout.Longest);
        using ServerConnection probe = new(Url, Address, tls);
        try
        {
            await probe.GreetAsync(ByteString.Empty, limit.Token).ConfigureAwait(false);
            timeout.NoteFalseAlarm(missed);
        }
        catch (RpcException)
        {
            // The server really is unreachable, so the timeout stays as it is.
        }
    }

    private void Change(Func<ServerHealth, ServerHealth> next)
    {
        lock (gate)
        {
            ServerHealth before = health;
            if (before == ServerHealth.Broken || (health = next(before)) == before)
            {
                return;
            }
        }

        if (!Left.IsCancellationRequested)
        {
            changed?.Invoke();
        }
    }

    /// <summary>Counts one caller as waiting for the server, until it is disposed of.</summary>
    internal readonly struct Waiter : IDisposable
    {
        private readonly ServerConnection connection;
        private readonly int bytes;
        private readonly int finishing;
        private readonly int calls;

        public Waiter(ServerConnection connection, int bytes, int finishing, int calls)
        {
            this.connection = connection;
            this.bytes = bytes;
            this.finishing = finishing;
            this.calls = calls;
            Interlocked.Add(ref connection.calls, calls);
            Interlocked.Add(ref connection.finishing, finishing);
            Interlocked.Increment(ref connection.waiting);
            Interlocked.Add(ref connection.uploadBytes, bytes);
        }

        public void Dispose()
        {
            Interlocked.Add(ref connection.uploadBytes, -bytes);
            Interlocked.Decrement(ref connection.waiting);
            Interlocked.Add(ref connection.finishing, -finishing);
            Interlocked.Add(ref connection.calls, -calls);
        }
    }
}
