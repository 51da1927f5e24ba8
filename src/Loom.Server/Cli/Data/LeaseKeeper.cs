using Loom.AspNetCore.Etcd.Protos;
using Loom.Platform;
using Loom.Server.Cli.Client;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Data;

/// <summary>
/// Renews a lease five times in each time to live, at any member that responds. It counts from when the last confirmed
/// renewal was <em>sent</em>. The cluster counts from a later moment, so this side never believes for longer (F2).
/// </summary>
internal sealed class LeaseKeeper(ClusterClient members, long id)
{
    private const int RenewalsPerLife = 5;

    // Timers take no more than 24 days.
    private static readonly TimeSpan LongestPause = TimeSpan.FromHours(1);

    // A try may have to connect and log in first.
    private static readonly TimeSpan ShortestTry = TimeSpan.FromSeconds(1);

    private long confirmedAt;
    private long seconds;

    /// <summary>What the last renewal gave.</summary>
    public TimeSpan TimeToLive => TimeSpan.FromSeconds(Volatile.Read(ref seconds));

    /// <summary>The share of its time to live that has passed since the last confirmed renewal was sent.</summary>
    public double Used => Age / TimeToLive;

    private TimeSpan Age => ClusterClient.Since(Volatile.Read(ref confirmedAt));

    private TimeSpan Interval => Shorter(TimeToLive / RenewalsPerLife, LongestPause);

    public static string Text(long id) => id.ToString("x16", System.Globalization.CultureInfo.InvariantCulture);

    public static CommandException NotFound(long id) =>
        new(
            ExitCode.NotFound,
            $"the lease {Text(id)} does not exist: it has ended, or was never granted",
            "grant a new one with: loom lease grant SECONDS",
            "LOOM1014"
        );

    /// <summary>Renews it once.</summary>
    /// <exception cref="CommandException">It has ended, or no member renewed it in time.</exception>
    public async Task RenewAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        // A member that hangs must leave time to ask the others.
        TimeSpan eachTry =
            seconds == 0 ? members.Timeout : Shorter(Interval > ShortestTry ? Interval : ShortestTry, members.Timeout);
        long sent = 0;
        LeaseKeepAliveResponse renewed = await members.CallAsync(
            new LeaseKeepAliveRequest { ID = id },
            (server, request, options) =>
            {
                sent = MonotonicClock.Nanoseconds;
                return server.Data.RenewAsync(request, options);
            },
            timeout,
            cancellationToken,
            eachTry
        );
        Volatile.Write(ref seconds, renewed.TTL > 0 ? renewed.TTL : throw NotFound(id));
        Volatile.Write(ref confirmedAt, sent);
    }

    /// <summary>Goes on after the first renewal, until it is cancelled or fails as <see cref="RenewAsync"/> does.</summary>
    public async Task KeepAsync(Action renewed, CancellationToken cancellationToken)
    {
        while (true)
        {
            TimeSpan pause = Interval - Age;
            await Task.Delay(pause > TimeSpan.Zero ? pause : TimeSpan.Zero, cancellationToken);
            await RenewAsync(TimeToLive + ClusterClient.DefaultRetryFor, cancellationToken);
            renewed();
        }
    }

    private static TimeSpan Shorter(TimeSpan one, TimeSpan other) => one < other ? one : other;
}
