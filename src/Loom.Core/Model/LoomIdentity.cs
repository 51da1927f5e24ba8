using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Loom.Store.Model;

namespace Loom;

/// <summary>
/// On whose behalf a call is made (<see cref="ILoomStore.As"/>). The process that embeds a store is trusted: what it
/// calls on the store itself has every right. A server in front of the store gives each of its callers a view with the
/// caller's identity instead.
/// </summary>
/// <remarks>While authentication is not enabled an identity changes nothing.</remarks>
public sealed class LoomIdentity
{
    private LoomIdentity(string? user, string? token)
    {
        User = user;
        Token = token;
        int dot = token?.LastIndexOf('.') ?? -1;
        if (
            dot > 0
            && long.TryParse(token.AsSpan(dot + 1), NumberStyles.None, CultureInfo.InvariantCulture, out long index)
        )
        {
            TokenIndex = index;
            TokenDigest = DigestOf(token![..dot]);
        }
    }

    /// <summary>A caller of whom nothing is known. With authentication enabled nothing is permitted to it.</summary>
    public static LoomIdentity Anonymous { get; } = new(null, null);

    /// <summary>
    /// The user's name, where the process that embeds the store has made sure by itself who calls; else null.
    /// </summary>
    internal string? User { get; }

    /// <summary>
    /// The user with the auth revision at which the password was right, where the embedding process has checked that;
    /// else null.
    /// </summary>
    internal KnownToken? Statement { get; private init; }

    /// <summary>The token that the caller showed; else null.</summary>
    internal string? Token { get; }

    /// <summary>The log's index that the token names; 0: it is no token.</summary>
    internal long TokenIndex { get; }

    /// <summary>What members know of the token.</summary>
    internal ReadOnlyMemory<byte> TokenDigest { get; }

    /// <summary>
    /// The user who was given this token. One that has ended, or never was, has no rights. See
    /// <see cref="ILoomStore.As"/> for how long a view has them.
    /// </summary>
    public static LoomIdentity FromToken(string token)
    {
        ArgumentNullException.ThrowIfNull(token);
        return new(null, token);
    }

    /// <summary>
    /// A user, by name, without a password: for a process that has made sure by its own means who calls.
    /// </summary>
    public static LoomIdentity FromUser(string name)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        return new(name, null);
    }

    /// <summary>
    /// A user whose password was right at an auth revision, as a signed token says that your process has checked. It
    /// stands until the user is deleted or has another password, or authentication is disabled.
    /// </summary>
    public static LoomIdentity FromUser(string name, long authRevision)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        return new(null, null) { Statement = new KnownToken(name, authRevision, 0) };
    }

    /// <summary>What the log and the members' tables hold of a token: who reads them cannot use it.</summary>
    /// <param name="secret">The part before the dot.</param>
    internal static byte[] DigestOf(string secret) => SHA256.HashData(Encoding.UTF8.GetBytes(secret));
}
