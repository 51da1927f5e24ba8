using System.Threading.RateLimiting;

namespace Loom.AspNetCore.Calls.Admission;

/// <summary>
/// Slows the guessing of passwords. An address has four places for the logins of one user name, and a wrong password
/// keeps its place for two more seconds. So it can try two wrong passwords a second, however many it sends at once.
/// </summary>
/// <remarks>
/// <para>A limit for the name alone would let any caller lock a user out. A limit for the address alone would let one
/// program with an old password stop all others behind the same load balancer.</para>
/// <para>A password that was already found wrong is no guess, and takes no place (<see cref="WrongPasswords"/>).</para>
/// </remarks>
internal sealed class LoginPace(TimeProvider time) : IDisposable
{
    public const int Places = 4;
    public const int MaxWaiting = 1024;

    // Names are grouped by their hash, so that invented names cannot create limiters without end.
    private const int NameGroups = 4096;

    public static readonly TimeSpan Penalty = TimeSpan.FromSeconds(2);

    // A password takes about 70 ms of a core, so a full queue of right ones needs more than a minute.
    private static readonly TimeSpan MaxWait = TimeSpan.FromMinutes(2);

    // It is lazy, because it runs a timer, and many members never see a login.
    private readonly Lazy<PartitionedRateLimiter<LoginRequest>> limiter = new(() =>
        PartitionedRateLimiter.Create<LoginRequest, (string, uint)>(static login =>
            RateLimitPartition.GetConcurrencyLimiter(
                (login.Origin, (uint)login.User.GetHashCode(StringComparison.Ordinal) % NameGroups),
                static _ => new ConcurrencyLimiterOptions { PermitLimit = Places, QueueLimit = MaxWaiting }
            )
        )
    );

    /// <summary>Waits for a place. Dispose of it after the login, or pass it to <see cref="Penalize"/>.</summary>
    /// <exception cref="LoomException">Overloaded, if too many logins wait, or this one has waited too
    /// long.</exception>
    public async Task<RateLimitLease> EnterAsync(LoginRequest login, CancellationToken cancellationToken)
    {
        using CancellationTokenSource late = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        late.CancelAfter(MaxWait);
        try
        {
            RateLimitLease place = await limiter.Value.AcquireAsync(login, 1, late.Token);
            return place.IsAcquired ? place : throw TooMany();
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw TooMany();
        }
    }

    /// <summary>Frees the place of a wrong password later, whether or not its caller waits for that.</summary>
    public void Penalize(RateLimitLease place) =>
        _ = Task.Delay(Penalty, time).ContinueWith(_ => place.Dispose(), TaskScheduler.Default);

    public void Dispose()
    {
        if (limiter.IsValueCreated)
        {
            limiter.Value.Dispose();
        }
    }

    private static LoomException TooMany() =>
        new(
            LoomErrorCode.Overloaded,
            "This address has sent too many logins or wrong passwords for this user. The password was not checked. Try again in a few seconds."
        );
}
