using System.Text;
using Loom.Store.Model;

namespace Loom.Store.Access;

/// <summary>
/// Hashes and verifies passwords with bcrypt, as etcd does, so that each can use the hashes of the other.
/// </summary>
/// <remarks>
/// A hash deliberately takes tens of milliseconds of a core, and a flood of logins must not take the member down. So
/// hashes are computed outside the log and the applier, on at most half of the cores, and at a low priority
/// (<see cref="YieldingThread"/>). <see cref="PasswordHashQueue"/> decides the order.
/// </remarks>
/// <param name="cost">The cost factor of bcrypt. Each step up doubles the time.</param>
internal sealed class PasswordHashes(int cost)
{
    /// <summary>The max length of a password. bcrypt would silently ignore any further bytes.</summary>
    public const int MaxPasswordBytes = 72;

    private const int MaxWaiting = 1024;

    // New passwords queue under their own origin, which no address can equal.
    private const string NewPasswords = "new";

    private readonly PasswordHashQueue turns = new(Math.Max(1, Environment.ProcessorCount / 2), MaxWaiting);
    private readonly Lazy<string> decoy = new(() => BCrypt.Net.BCrypt.HashPassword("no user's", cost));

    /// <summary>Hashes a new password that root sets. It does not queue behind the waiting logins.</summary>
    public async ValueTask<byte[]> HashAsync(string password, CancellationToken cancellationToken)
    {
        if (password.Length == 0)
        {
            throw NodeErrors.EmptyPassword();
        }

        if (Encoding.UTF8.GetByteCount(password) > MaxPasswordBytes)
        {
            throw NodeErrors.LongPassword(MaxPasswordBytes);
        }

        return await RunAsync(
                () => Encoding.ASCII.GetBytes(BCrypt.Net.BCrypt.HashPassword(AsSent(password), cost)),
                NewPasswords,
                cancellationToken
            )
            .ConfigureAwait(false);
    }

    /// <summary>
    /// Returns whether a password matches a hash. With an empty hash the result is false and takes just as long, so
    /// that the timing does not reveal which users exist.
    /// </summary>
    public ValueTask<bool> VerifyAsync(
        string password,
        ReadOnlyMemory<byte> hash,
        string origin,
        CancellationToken cancellationToken
    ) => RunAsync(() => Verify(password, hash), origin, cancellationToken);

    /// <summary>Does the work of <see cref="VerifyAsync"/> on the caller's thread, without waiting for a turn.</summary>
    public bool Verify(string password, ReadOnlyMemory<byte> hash)
    {
        // A longer password cannot be right, because none that long was ever hashed. An empty one is never right, even
        // if it was imported from etcd.
        bool isKnown = !hash.IsEmpty && Encoding.UTF8.GetByteCount(password) is > 0 and <= MaxPasswordBytes;
        try
        {
            return BCrypt.Net.BCrypt.Verify(
                    AsSent(password),
                    isKnown ? Encoding.ASCII.GetString(hash.Span) : decoy.Value
                ) && isKnown;
        }
        catch (BCrypt.Net.SaltParseException)
        {
            // The hash is not in bcrypt's format, so no password matches it.
            return false;
        }
    }

    /// <summary>
    /// Returns a password as it would arrive from a client, where U+FFFD has replaced each half of a surrogate pair. So
    /// the same string logs in through a client and in this process. bcrypt's library would throw at such a half.
    /// </summary>
    private static string AsSent(string password) => Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(password));

    private async ValueTask<T> RunAsync<T>(Func<T> work, string origin, CancellationToken cancellationToken)
    {
        await turns.EnterAsync(origin, cancellationToken).ConfigureAwait(false);
        try
        {
            // The token is checked once more, because the caller may have cancelled just as its turn came. A running
            // hash cannot be stopped.
            return await Task.Run(() => YieldingThread.Run(work), cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            turns.Leave();
        }
    }
}
