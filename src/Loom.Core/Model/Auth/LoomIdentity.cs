using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Loom.Core.Model;

namespace Loom;

/// <summary>
/// Says on whose behalf calls are made. The process that embeds a store has every right, so a server passes the
/// identity of each of its callers to <see cref="ILoomStore.As"/>, and gets a store with only the rights of that user.
/// </summary>
/// <remarks>While authentication is disabled, every identity has every right.</remarks>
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

    /// <summary>A caller that has not logged in. Once authentication is enabled, it has no rights.</summary>
    public static LoomIdentity Anonymous { get; } = new(null, null);

    /// <summary>
    /// The user's name, if the process that embeds the store has authenticated the caller by itself. Otherwise it is
    /// null.
    /// </summary>
    internal string? User { get; }

    /// <summary>
    /// The user, and the revision of the users and roles at which that user's password was right, if the process that
    /// embeds the store has checked a signed login token that says so. Otherwise it is null.
    /// </summary>
    internal KnownToken? Statement { get; private init; }

    /// <summary>The token that the caller has presented, or null.</summary>
    internal string? Token { get; }

    /// <summary>
    /// The index of the log entry that issued the caller's login token, as the token states it. It is 0 if there is no
    /// token or it is malformed.
    /// </summary>
    internal long TokenIndex { get; }

    /// <summary>The digest of the token, which is all that members know of its secret.</summary>
    internal ReadOnlyMemory<byte> TokenDigest { get; }

    /// <summary>
    /// Returns the identity of the user who got this token at a login. The token is not checked here: if it is invalid
    /// or has expired, calls with the identity fail with <see cref="LoomErrorCode.InvalidToken"/>.
    /// </summary>
    /// <param name="token">The <see cref="AuthToken.Text"/> of the login.</param>
    public static LoomIdentity FromToken(string token)
    {
        ArgumentNullException.ThrowIfNull(token);
        return new(null, token);
    }

    /// <summary>
    /// Returns the identity of a user without checking a password. Use it only after your application has authenticated
    /// the caller by its own means.
    /// </summary>
    /// <param name="name">The name of a user of the store.</param>
    public static LoomIdentity FromUser(string name)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        return new(name, null);
    }

    /// <summary>
    /// Returns the identity of a user whose password was right at an auth revision, according to a signed token that
    /// this process has checked. It is valid until the user is deleted or gets another password, or authentication is
    /// disabled.
    /// </summary>
    internal static LoomIdentity FromUser(string name, long authRevision)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        return new(null, null) { Statement = new KnownToken(name, authRevision, 0) };
    }

    /// <summary>
    /// Returns the SHA-256 digest of a token's secret. The log and the members' tables hold only this digest, so
    /// reading them reveals no usable token.
    /// </summary>
    /// <param name="secret">The part of the token before the dot.</param>
    internal static byte[] DigestOf(string secret) => SHA256.HashData(Encoding.UTF8.GetBytes(secret));
}
