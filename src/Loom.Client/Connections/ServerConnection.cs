using System.Net;
using System.Net.Security;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Loom.Client.Options;
using Loom.Client.Protos;
using Loom.Platform;

namespace Loom.Client.Connections;

/// <summary>
/// The channel to one address, and the health of the server there. While a call waits and no byte comes, it pings on
/// the same channel: behind a load balancer, another channel might reach another server. A live server responds to the
/// ping however slow the call is.
/// </summary>
/// <remarks>Silence is counted in ticks of a timer, so a pause of this process counts as one tick.</remarks>
internal sealed class ServerConnection : IDisposable
{
    private const int PingAfterTicks = 2;

    // A watch waits all the time. Its pings must not become a load.
    private const int PingStreamsAfterTicks = 5;

    // Responses to reads keep a connection from being silent, while writes hang behind a stalled disk or link.
    private const int RefreshBusyAfterTicks = 5;

    // An idle client still learns of new members and of a lost leader.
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
        (Url, Address) = (url, address);
        this.tls = tls;
        SocketsHttpHandler handler = new()
        {
            // A proxy of the machine must not get the traffic of a database.
            UseProxy = false,
            UseCookies = false,
            AllowAutoRedirect = false,
            SslOptions = tls,
            ConnectCallback = (_, token) => HeardStream.ConnectAsync(Address, () => wasHeard = true, token),

            // Watches may need more streams than a server allows. Pings of gRPC take only the first connection.
            EnableMultipleHttp2Connections = true,
            KeepAlivePingDelay = TimeSpan.FromSeconds(10),
            KeepAlivePingTimeout = TimeSpan.FromSeconds(20),
            KeepAlivePingPolicy = HttpKeepAlivePingPolicy.WithActiveRequests,
        };
        channel = GrpcChannel.ForAddress(
            SocketUrl.Of(url)?.HttpUrl ?? url,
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

    /// <summary>A server without the service Data counts as ready while it responds.</summary>
    public bool MayBeEtcd { get; init; }

    public Uri Url { get; }

    public EndPoint Address { get; }

    /// <summary>For any service of the server.</summary>
    public CallInvoker Invoker { get; }

    public Data.DataClient Data { get; }

    /// <summary>The newest response to a ping.</summary>
    public HelloResponse Hello { get; private set; } = new();

    /// <summary>The members, as the server knew them when it was last ready.</summary>
    public IReadOnlyList<MemberAddress> Members { get; private set; } = [];

    public ServerHealth Health => health;

    /// <summary>How many calls wait for a response of this server, without watches.</summary>
    public int CallsUnderWay => Volatile.Read(ref calls);

    /// <summary>Fires when the client has left this server. Streams then move to the next one.</summary>
    public CancellationToken Left => left.Token;

    /// <summary>The first ping. With the client's ancestry, the server says whether its cluster continues that one.</summary>
    /// <exception cref="RpcException">It has failed.</exception>
    public async Task GreetAsync(ByteString ancestry, CancellationToken token) =>
        Take(await HelloAsync(ancestry, token).ConfigureAwait(false));

    /// <summary>Begins to follow the health.</summary>
    /// <param name="onChange">Is called on any thread, and must only signal.</param>
    /// <param name="pings">Null: the server gets the longest time for each ping.</param>
    /// <param name="closed">Closes this connection at the latest.</param>
    public void Follow(Action onChange, PingTimeout? pings, CancellationToken closed)
    {
        (changed, timeout) = (onChange, pings);
        timer = new Timer(_ => Tick(), null, TickInterval, TickInterval);
        closing = closed.UnsafeRegister(_ => Dispose(), null);
    }

    /// <summary>Passes on the date of the greeting now, and that of each later ping.</summary>
    public void FollowDate(Action<DateSample> onDate) => (dated = onDate)(date);

    /// <summary>A caller waits for this server, until it disposes of the result.</summary>
    /// <param name="requestBytes">The size of a unary request. Null: the caller reads a stream.</param>
    /// <param name="mustFinish">The call cannot be repeated elsewhere, so it may go on while the server responds.</param>
    public Waiter Wait(int? requestBytes = null, bool mustFinish = false) =>
        new(
            this,
            requestBytes >= UploadBytesPerTick ? requestBytes.Value : 0,
            mustFinish ? 1 : 0,
            requestBytes is null ? 0 : 1
        );

    /// <summary>A call has failed here. A ping tells whether the server is the reason.</summary>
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

    /// <summary>A call has run out of time here, or met a stopping member. The replica may hang behind a port that works.</summary>
    public void MarkSlow() => Change(static now => now == ServerHealth.Ready ? ServerHealth.Slow : now);

    /// <summary>Closes the connection when its calls have ended, or at once where they have no hope.</summary>
    public void Leave()
    {
        _ = left.CancelAsync();
        if (health == ServerHealth.Silent || (health == ServerHealth.Unready && Volatile.Read(ref finishing) == 0))
        {
            Dispose();
        }
    }

    /// <summary>Calls that are under way fail.</summary>
    public void Dispose()
    {
        if (Interlocked.Exchange(ref isDisposed, true))
        {
            return;
        }

        // The source is not disposed of: it is cancelled, so it holds nothing, and late callers must find it.
        health = ServerHealth.Broken;
        _ = left.CancelAsync();
        _ = closing.Unregister();
        timer?.Dispose();
        channel.Dispose();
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
        (Hello, Members) = (hello, hello.Ready ? hello.Members : Members);
        health = hello.Ready ? ServerHealth.Ready : ServerHealth.Unready;
    }

    private async Task PingAsync()
    {
        HelloResponse? hello = null;
        try
        {
            // Without a deadline: the ticks tell of silence, and the end of the channel ends the call.
            hello = await HelloAsync(ByteString.Empty, CancellationToken.None).ConfigureAwait(false);
        }
        catch (Exception exception) when (exception is RpcException or ObjectDisposedException) { }

        if (hello is null || (hello.ClusterId != Hello.ClusterId && Hello.ClusterId != 0))
        {
            Change(static _ => ServerHealth.Broken);
            return;
        }

        // The greeting does not count: it has also made the connection.
        Volatile.Write(ref slowestPing, Math.Max(roundTrip, slowestPing / 2));
        dated?.Invoke(date);
        (Hello, Members) = (hello, hello.Ready ? hello.Members : Members);
        Change(now =>
            !hello.Ready ? ServerHealth.Unready
            : now == ServerHealth.Slow ? now
            : ServerHealth.Ready
        );
    }

    private void Tick()
    {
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
            isDone = Left.IsCancellationRequested && (isSilent || !isAwaited);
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

    /// <summary>A call that cannot be repeated elsewhere gets the longest time.</summary>
    private bool IsPingOverdue()
    {
        TimeSpan limit =
            timeout is null || Volatile.Read(ref finishing) > 0
                ? PingTimeout.Longest
                : timeout.For(TimeSpan.FromTicks(Volatile.Read(ref slowestPing) / 100));
        long waited = Math.Min(silentTicks, ticksSincePing) - (Volatile.Read(ref uploadBytes) / UploadBytesPerTick);
        bool isOverdue = !ping.IsCompleted && waited * TickInterval.Ticks >= limit.Ticks;
        if (isOverdue && health > ServerHealth.Silent)
        {
            _ = Task.Run(() => CheckSuspicionAsync(limit));
        }

        return isOverdue;
    }

    /// <summary>
    /// The client is about to leave, so the late ping will not tell whether the server was only slow. A new connection does.
    /// A server that has really died must not slow the next failover.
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
            // The suspicion was right.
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

    internal readonly struct Waiter : IDisposable
    {
        private readonly ServerConnection connection;
        private readonly int bytes;
        private readonly int finishing;
        private readonly int calls;

        public Waiter(ServerConnection connection, int bytes, int finishing, int calls)
        {
            (this.connection, this.bytes, this.finishing, this.calls) = (connection, bytes, finishing, calls);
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
