using Loom.Client.Options;
using Loom.Platform;
using Loom.Store;
using Microsoft.Extensions.Logging;

namespace Loom.Client.Connections;

/// <summary>
/// The one server that a client calls. A loop looks for another while this one is not ready, or is away from the
/// client's datacenter. It leaves a server only for a better one, so a stall of the whole machine breaks no call.
/// </summary>
internal sealed class ServerChoice(ClientSettings settings) : IAsyncDisposable
{
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan HomePause = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan LongestHomePause = TimeSpan.FromSeconds(30);

    private readonly ServerList known = new(settings);
    private readonly CancellationTokenSource closed = new();
    private readonly Lock gate = new();
    private volatile ServerConnection? current;
    private volatile LoomException? failure;
    private volatile TaskCompletionSource changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private CancellationTokenSource? step;
    private Task? running;
    private TimeSpan pause = FirstPause;
    private TimeSpan homePause;

    /// <summary>Null: there is none that responds. Then <see cref="Start"/>, and wait for <see cref="Changed"/>.</summary>
    public ServerConnection? Server => current is { Health: >= ServerHealth.Unready } server ? server : null;

    /// <summary>Completes at the next change of any property here.</summary>
    public Task Changed => changed.Task;

    /// <summary>The cluster of the first server; 0 before. Revisions, leases and sessions mean nothing in another.</summary>
    public ulong Cluster => current?.Hello.ClusterId ?? 0;

    /// <inheritdoc cref="ServerSearch.Failure"/>
    public LoomException? Failure => failure;

    public bool IsClosed => closed.IsCancellationRequested;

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
        // The source is not disposed of: it is cancelled, so it holds nothing, and late callers must find it.
        await closed.CancelAsync().ConfigureAwait(false);
        Announce();
        await (Volatile.Read(ref running) ?? Task.CompletedTask).ConfigureAwait(false);
    }

    private async Task RunAsync()
    {
        while (!IsClosed)
        {
            // It comes before the look at the health, so that no change is missed.
            CancellationTokenSource news = new();
            Interlocked.Exchange(ref step, news);
            using CancellationTokenRegistration end = closed.Token.UnsafeRegister(_ => news.Cancel(), null);
            await (
                current?.Health == ServerHealth.Ready ? GoHomeAsync(news.Token) : ReplaceAsync(news.Token)
            ).ConfigureAwait(false);
        }
    }

    private async Task GoHomeAsync(CancellationToken news)
    {
        (failure, pause) = (null, FirstPause);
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
        ServerSearch search = new(settings, Cluster, current.Address, settings.Datacenter);
        if (await search.RunAsync(near, news).ConfigureAwait(false) is { } home)
        {
            Adopt(home, "it is in the client's datacenter");
        }
    }

    private async Task ReplaceAsync(CancellationToken news)
    {
        ServerConnection? old = current;
        known.Learn(old?.Members ?? []);
        ServerSearch search = new(settings, Cluster, old?.Address, null);
        ServerConnection? found = await search.RunAsync(known.InOrder(old?.Url), news).ConfigureAwait(false);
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

    private void Report(LoomException why)
    {
        if (failure is null)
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
        (failure, current) = (null, server);
        server.Follow(OnHealthChanged, closed.Token);
        old?.Leave();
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
