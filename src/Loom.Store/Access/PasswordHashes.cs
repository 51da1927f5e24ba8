using System.Text;
using Loom.Store.Model;

namespace Loom.Store.Access;

/// <summary>
/// Passwords and their hashes (bcrypt, as etcd's: hashes of either are the other's). Each takes tens of milliseconds of
/// a core on purpose, so it happens outside of the log and off the applier's thread, for no more than half of the cores
/// at a time, and behind all other work of the member (<see cref="YieldingThread"/>): a flood of logins must not take
/// the member down. Who waits for a place, and in which order, is <see cref="PasswordHashQueue"/>'s.
/// </summary>
/// <param name="cost">Each more doubles the time.</param>
internal sealed class PasswordHashes(int cost)
{
    /// <summary>bcrypt looks at no more; a longer one would be cut without a word.</summary>
    public const int MaxPasswordBytes = 72;

    private const int MaxWaiting = 256;

    // An origin of their own: no address is spelled so.
    private const string NewPasswords = "new";

    private readonly PasswordHashQueue turns = new(Math.Max(1, Environment.ProcessorCount / 2), MaxWaiting);
    private readonly Lazy<string> decoy = new(() => BCrypt.Net.BCrypt.HashPassword("no user's", cost));

    /// <summary>Of a new password, which root sets: it waits for no login.</summary>
    public async ValueTask<byte[]> HashAsync(string password, CancellationToken cancellationToken)
    {
        if (Encoding.UTF8.GetByteCount(password) > MaxPasswordBytes)
        {
            throw NodeErrors.LongPassword(MaxPasswordBytes);
        }

        return await RunAsync(
                () => Encoding.ASCII.GetBytes(BCrypt.Net.BCrypt.HashPassword(password, cost)),
                NewPasswords,
                cancellationToken
            )
            .ConfigureAwait(false);
    }

    /// <summary>
    /// Whether the password is the one of the hash. Without a hash the result is no, and takes as long: who asks does
    /// not learn which users there are.
    /// </summary>
    public ValueTask<bool> VerifyAsync(
        string password,
        ReadOnlyMemory<byte> hash,
        string origin,
        CancellationToken cancellationToken
    ) =>
        RunAsync(
            () =>
            {
                // What is longer is no user's: nothing that long was ever hashed.
                bool isKnown = !hash.IsEmpty && Encoding.UTF8.GetByteCount(password) <= MaxPasswordBytes;
                try
                {
                    return BCrypt.Net.BCrypt.Verify(
                            password,
                            isKnown ? Encoding.ASCII.GetString(hash.Span) : decoy.Value
                        ) && isKnown;
                }
                catch (BCrypt.Net.SaltParseException)
                {
                    // Not bcrypt's: no password opens it.
                    return false;
                }
            },
            origin,
            cancellationToken
        );

    private async ValueTask<T> RunAsync<T>(Func<T> work, string origin, CancellationToken cancellationToken)
    {
        await turns.EnterAsync(origin, cancellationToken).ConfigureAwait(false);
        try
        {
            // The caller may have left in the moment in which its turn came. A hash that runs cannot be stopped.
            return await Task.Run(() => YieldingThread.Run(work), cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            turns.Leave();
        }
    }
}
