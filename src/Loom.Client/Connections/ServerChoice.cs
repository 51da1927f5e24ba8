using System.Diagnostics;
using Google.Protobuf;
using Loom.Client.Options;
using Loom.Platform;
using Microsoft.Extensions.Logging;

namespace Loom.Client.Connections;

/// <summary>Chooses the one server that a client calls, and fails over when that server is no longer healthy.</summary>
/// <remarks>
/// <para>A background loop searches for another server while the current one is not ready, or is outside the client's
/// datacenter. It leaves a server only for a better one, so a stall of the whole machine breaks no call.</para>
/// <para>The client stays with its cluster. It ends for good when it meets a cluster that replaces its own, such as a
/// restored one, but only after its own has not served for three election timeouts (rule H2).</para>
/// </remarks>
internal sealed class ServerChoice(ClientSettings settings) : IAsyncDisposable
{
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan SuccessorTimeout = TimeSpan.FromMilliseconds(300);
    private static readonly TimeSpan HomePause = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan LongestHomePause = TimeSpan.FromSeconds(30);

    private readonly ServerList known = new(settings);
    private readonly PingTimeout pings = new() { Fixed = settings.TestPingTimeout };
    private readonly CancellationTokenSource closed = new();
    private readonly Lock gate = new();
    private volatile ServerConnection? current;
    private volatile LoomException? failure;
    private volatile TaskCompletionSource changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private ByteString ancestry = ByteString.Empty;
    private CancellationTokenSource? step;
    private Task? running;
    private TimeSpan pause = FirstPause;
    private TimeSpan homePause;
    private long? unservedSince;

    /// <summary>
    /// The server that the client calls now, or null if none responds. In that case call <see cref="Start"/>, and wait
    /// for <see cref="Changed"/>.
    /// </summary>
    public ServerConnection? Server =>
        !History.HasEnded && current is { Health: >= ServerHealth.Unready } server ? server : null;

    /// <summary>
    /// Completes the next time that a property of this class changes, for example when the client has found a server or
    /// has lost it.
    /// </summary>
    public Task Changed => changed.Task;

    /// <summary>
    /// The id of the current server's cluster, or 0 before the first server is found. Revisions, leases and sessions
    /// are valid only within one cluster.
    /// </summary>
    public ulong Cluster => current?.Hello.ClusterId ?? 0;

    /// <summary>What the client has seen of its cluster, and whether it has ended because that cluster is gone.</summary>
    public ClientHistory History { get; } = new();

    /// <inheritdoc cref="ServerSearch.Failure"/>
    public LoomException? Failure => History.HasEnded ? History.Refusal() : failure;

    public bool IsClosed => closed.IsCancellationRequested;

    /// <summary>
    /// How long no server of the client's cluster must have served before the client believes a cluster that replaces
    /// it, as a restored one does. The client then ends for good, so it must not mistake a slow election for the end of
    /// its cluster (rule H2).
    /// </summary>
    private TimeSpan LeaveTimeout =>
        3 * TimeSpan.FromMilliseconds(Math.Max(1000, current?.Hello.ElectionTimeoutMs ?? 0));

    public void Start()
    {
        lock (gate)
        {
            // The loop outlives its first caller, and must not keep that caller's transaction or span.
            using AsyncFlowControl? flow = ExecutionContext.IsFlowSuppressed() ? null : ExecutionContext.SuppressFlow();
            running ??= Task.Run(RunAsync);
        }
    }

    public async ValueTask DisposeAsync()
    {
        // The token source is not disposed of. Once cancelled it holds nothing, and late callers must still read it.
        await closed.CancelAsync().ConfigureAwait(false);
        Announce();
        await (Volatile.Read(ref running) ?? Task.CompletedTask).ConfigureAwait(false);
    }

    private async Task RunAsync()
    {
        using CancellationTokenSource over = CancellationTokenSource.CreateLinkedTokenSource(
            closed.Token,
            History.Ended
        );
        while (!IsClosed && !History.HasEnded)
        {
            // Publish the new token source before reading the health, so that no change in between is missed.
            CancellationTokenSource news = new();
            Interlocked.Exchange(ref step, news);
            using CancellationTokenRegistration end = over.Token.UnsafeRegister(_ => news.Cancel(), null);
            await (
                current?.Health == ServerHealth.Ready ? GoHomeAsync(news.Token) : ReplaceAsync(news.Token)
            ).ConfigureAwait(false);
        }

        if (History.HasEnded)
        {
            settings.Log.LogError(ClientEvents.NewHistory, "{Reason}. The client has ended for good", History.Reason);

            // Calls and watches that wait for a response, or for a server, must learn of the end.
            current?.Dispose();
            Announce();
        }
    }

    private async Task GoHomeAsync(CancellationToken news)
    {
        failure = null;
        pause = FirstPause;
        unservedSince = null;
        bool isHome = settings.Datacenter is null || current!.Hello.Datacenter == settings.Datacenter;
        await Task.Delay(isHome ? Timeout.InfiniteTimeSpan : homePause, news)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (news.IsCancellationRequested)
        {
            return;
        }

        homePause = TimeSpan.FromTicks(Math.Clamp(2 * homePause.Ticks, HomePause.Ticks, LongestHomePause.Ticks));
        known.Learn(current!.Members);
        Uri[] near = [.. known.InOrder(current.Url).Where(url => !known.IsAway(url))];
        using ServerSearch search = new(settings, Cluster, current.Address, settings.Datacenter);
        if (await search.RunAsync(near, news).ConfigureAwait(false) is { } home)
        {
            Adopt(home, "it is in the client's datacenter");
        }
    }

    private async Task ReplaceAsync(CancellationToken news)
    {
        ServerConnection? old = current;
        known.Learn(old?.Members ?? []);
        ancestry = old?.Hello.Ancestry is { IsEmpty: false } told ? told : ancestry;

        using ServerSearch search = new(settings, Cluster, old?.Address, null)
        {
            Ancestry = ancestry,
            IsUnbound = !settings.IsForCommand && History.Position is null,
        };
        unservedSince ??= Stopwatch.GetTimestamp();
        ServerConnection? found = await search.RunAsync(known.InOrder(old?.Url), news).ConfigureAwait(false);
        unservedSince = IsServing(found) || IsServing(old) ? null : unservedSince;
        bool hasEnded = unservedSince is { } since && Stopwatch.GetElapsedTime(since) >= LeaveTimeout;
        if (!news.IsCancellationRequested && hasEnded && search.TakeSuccessor() is { } next)
        {
            found?.Dispose();
            MeetSuccessor(next);
            return;
        }

        if (old is null && found is not null)
        {
            found = await PreferSuccessorAsync(found, news).ConfigureAwait(false);
        }

        if (found is not null && (old is null || found.Health > old.Health))
        {
            homePause = old is null ? TimeSpan.Zero : HomePause;
            Adopt(found, old is null ? "it responded first" : $"{old.Address} is {$"{old.Health}".ToLowerInvariant()}");
            return;
        }

        found?.Dispose();
        if (Server is null && !news.IsCancellationRequested)
        {
            Report(search.Failure);
        }

        await Task.Delay(pause, news).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        pause = 2 * pause < LongestPause ? 2 * pause : LongestPause;
    }

    /// <summary>
    /// Returns a server of a cluster that has replaced the cluster of <paramref name="first"/>, or else that server
    /// itself. The first server to respond may belong to an old cluster that has not heard of its successor yet, and
    /// writes there would be lost. So a client that starts gives its other endpoints 300 ms to say so (rule H4).
    /// </summary>
    private async Task<ServerConnection> PreferSuccessorAsync(ServerConnection first, CancellationToken news)
    {
        Uri[] others = [.. settings.Endpoints.Where(url => url != first.Url)];
        if (others.Length == 0 || first.Hello.Ancestry.IsEmpty)
        {
            return first;
        }

        using ServerSearch search = new(settings, first.Hello.ClusterId, null, null)
        {
            Ancestry = first.Hello.Ancestry,
        };
        if (await search.FindSuccessorAsync(others, SuccessorTimeout, news).ConfigureAwait(false) is not { } successor)
        {
            return first;
        }

        first.Dispose();
        return successor;
    }

    private static bool IsServing(ServerConnection? server) => server?.Health >= ServerHealth.Slow;

    /// <summary>
    /// Ends the client, because its cluster no longer serves and another one, such as a restored one, takes its place
    /// (rule H2). A client that no cluster has served yet holds nothing of the old one, and so moves to the new one.
    /// </summary>
    private void MeetSuccessor(ServerConnection next)
    {
        // A command of the command line is meant for the cluster at which it started.
        if (History.Position is null && !settings.IsForCommand)
        {
            homePause = TimeSpan.Zero;
            Adopt(next, $"the cluster {Cluster:x} has never served this client");
            return;
        }

        // Any other cluster counts as a successor only if the client was still unbound when the search began.
        if (next.Hello.Continues)
        {
            History.End(
                $"The cluster {Cluster:x} was restored or recovered, and {next.Hello.ClusterId:x} takes its place"
            );
        }

        next.Dispose();
    }

    private void Report(LoomException why)
    {
        if (failure is null || (failure.Code != why.Code && why.Code == LoomErrorCode.ClusterMismatch))
        {
            settings.Log.LogWarning(ClientEvents.NoServer, "{Reason}", why.Message);
        }

        failure = why;
        Announce();
    }

    private void Adopt(ServerConnection server, string why)
    {
        ServerConnection? old = current;
        server.FollowDate(OnDate);
        failure = null;
        current = server;
        ancestry = server.Hello.Ancestry.IsEmpty ? ancestry : server.Hello.Ancestry;
        server.Follow(OnHealthChanged, settings.IsForCommand ? null : pings, closed.Token);
        old?.Leave(server.Address);
        Announce();
        settings.Log.LogInformation(
            ClientEvents.ServerChosen,
            "The client calls {Address} in {Datacenter}, because {Reason}",
            server.Address,
            server.Hello.Datacenter,
            why
        );
    }

    private void OnDate(DateSample sample)
    {
        settings.Date.Follow(sample);
        settings.Date.LogChange(settings.Log);
    }

    private void OnHealthChanged()
    {
        _ = Volatile.Read(ref step)?.CancelAsync();
        Announce();
    }

    private void Announce() =>
        Interlocked.Exchange(ref changed, new(TaskCreationOptions.RunContinuationsAsynchronously)).SetResult();
}
