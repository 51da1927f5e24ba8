using System.Collections.Concurrent;
using System.Security.Cryptography;
using System.Text;
using Loom.Raft.Model;
using Loom.Store.Apply;
using Loom.Store.State;

namespace Loom.Store.Access;

/// <summary>
/// Checks the logins of observers against this replica's users (rule N9). An observer gets all keys and all password
/// hashes, and its writes are not authorized, so its user needs the role root.
/// </summary>
/// <remarks>
/// An observer logs in for each connection, and retries five times a second. So each result is remembered until the
/// users change. One password is hashed at a time, and an address may try two wrong ones a second.
/// </remarks>
internal sealed class PeerLogins(LoomStateMachine machine, int passwordCost, TimeProvider time) : IPeerLogins
{
    private const int MaxRejected = 256;

    // Addresses are grouped by their hash, so that the table has a fixed size.
    private const int AddressGroups = 1024;

    private static readonly TimeSpan Penalty = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(1);

    private readonly PasswordHashes passwords = new(passwordCost);
    private readonly ConcurrentDictionary<string, Verified> verified = new(StringComparer.Ordinal);
    private readonly Lock hashing = new();
    private readonly HashSet<string> rejected = new(StringComparer.Ordinal);
    private readonly Dictionary<uint, long> failedAt = [];
    private AuthState? rejectedBy;
    private volatile bool isLoaded;

    public LoginNeed Need =>
        !isLoaded || machine.IsAwaited ? LoginNeed.Unknown
        : Auth.IsEnabled ? LoginNeed.Required
        : LoginNeed.None;

    public object Users => Auth;

    private AuthState Auth => machine.Current.Auth.State;

    /// <summary>Notes that the log is replayed. Before that, the state may be older than the enabling of users.</summary>
    public void MarkLoaded() => isLoaded = true;

    public LoginResult Check(PeerLogin login, string address)
    {
        if (IsStillValid(login))
        {
            return LoginResult.Accepted;
        }

        if (!hashing.TryEnter(MaxWait))
        {
            return LoginResult.Deferred;
        }

        try
        {
            // Another observer of this user may have logged in meanwhile.
            return IsStillValid(login) ? LoginResult.Accepted : Verify(login, address);
        }
        finally
        {
            hashing.Exit();
        }
    }

    public bool IsStillValid(PeerLogin login) =>
        Auth.FindUser(login.User) is { IsRoot: true } user
        && verified.TryGetValue(login.User, out Verified? known)
        && known.Hash.Span.SequenceEqual(user.PasswordHash.Span)
        && CryptographicOperations.FixedTimeEquals(known.Digest, DigestOf(login));

    private static byte[] DigestOf(PeerLogin login) =>
        SHA256.HashData(Encoding.UTF8.GetBytes($"{login.User.Length} {login.User}{login.Password}"));

    private LoginResult Verify(PeerLogin login, string address)
    {
        AuthState auth = Auth;
        if (auth != rejectedBy || rejected.Count == MaxRejected)
        {
            rejected.Clear();
            rejectedBy = auth;
        }

        byte[] digest = DigestOf(login);
        string digestText = Convert.ToHexString(digest);
        if (rejected.Contains(digestText))
        {
            return LoginResult.Rejected;
        }

        uint group = (uint)address.GetHashCode(StringComparison.Ordinal) % AddressGroups;
        if (failedAt.TryGetValue(group, out long failed) && time.GetElapsedTime(failed) < Penalty)
        {
            return LoginResult.Deferred;
        }

        // Any other user is checked against no hash, so that this port does not confirm its password.
        ReadOnlyMemory<byte> hash = auth.FindUser(login.User) is { IsRoot: true } user ? user.PasswordHash : default;
        if (passwords.Verify(login.Password, hash))
        {
            ForgetDeletedUsers(auth);
            verified[login.User] = new Verified(hash, digest);
            return LoginResult.Accepted;
        }

        rejected.Add(digestText);
        failedAt[group] = time.GetTimestamp();
        return LoginResult.Rejected;
    }

    private void ForgetDeletedUsers(AuthState auth)
    {
        foreach (string name in verified.Keys.Where(name => auth.FindUser(name) is null))
        {
            verified.TryRemove(name, out _);
        }
    }

    /// <summary>A stored hash, and the digest of the login that has matched it.</summary>
    private sealed record Verified(ReadOnlyMemory<byte> Hash, byte[] Digest);
}
