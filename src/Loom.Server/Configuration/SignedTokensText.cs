using System.Security.Cryptography;
using Loom.AspNetCore.Calls.Tokens;
using Loom.Core.Options;
using Loom.Platform;

namespace Loom.Server.Configuration;

/// <summary>
/// Parses etcd's setting for signed tokens: <c>--auth-token
/// jwt,sign-method=RS256,priv-key=FILE,pub-key=FILE,ttl=10m</c>.
/// </summary>
internal static class SignedTokensText
{
    private const string Example = "write jwt,sign-method=RS256,priv-key=FILE, with pub-key=FILE and ttl=10m if wanted";
    private static readonly string[] Options = ["sign-method", "priv-key", "pub-key", "ttl"];
    private static readonly TimeSpan DefaultTimeToLive = TimeSpan.FromMinutes(5);

    /// <summary>Parses the value of <c>--auth-token</c>, and loads the key files that it names.</summary>
    /// <exception cref="ConfigurationException">The text is wrong, or a file that it names cannot be used.</exception>
    public static SignedTokens Read(string text, string origin)
    {
        Dictionary<string, string> given = new(StringComparer.Ordinal);
        foreach (string part in text.Split(',').Skip(1))
        {
            string[] words = part.Split('=', 2);
            if (
                words.Length != 2
                || !Options.Contains(words[0], StringComparer.Ordinal)
                || !given.TryAdd(words[0], words[1])
            )
            {
                throw Bad($"has '{part}'", origin, Example);
            }
        }

        string method = given.GetValueOrDefault("sign-method", "");
        if (!TokenKey.Methods.Contains(method, StringComparer.Ordinal))
        {
            throw Bad(
                method.Length == 0 ? "names no sign-method" : $"has the sign-method {method}",
                origin,
                $"use one of {string.Join(", ", TokenKey.Methods)}"
            );
        }

        TimeSpan timeToLive =
            !given.TryGetValue("ttl", out string? ttl) ? DefaultTimeToLive
            : GoDuration.Parse(ttl) is { } parsed && parsed > TimeSpan.Zero ? parsed
            : throw Bad($"has the ttl '{ttl}'", origin, "write a duration such as 10m");
        try
        {
            byte[]? privateKey = Content(given, "priv-key", origin),
                publicKey = Content(given, "pub-key", origin);
            return new SignedTokens(
                TokenKey.Of(
                    method,
                    privateKey,
                    publicKey is null ? null : System.Text.Encoding.ASCII.GetString(publicKey)
                ),
                timeToLive
            );
        }
        catch (CryptographicException exception)
        {
            throw Bad(
                $"has keys that cannot be used: {exception.Message}",
                origin,
                "name the two PEM files that were made together"
            );
        }
    }

    private static byte[]? Content(Dictionary<string, string> given, string option, string origin)
    {
        if (!given.TryGetValue(option, out string? path) || path.Length == 0)
        {
            return null;
        }

        try
        {
            return File.ReadAllBytes(path);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw Bad(
                $"names the {option} {path}, which cannot be read: {exception.Message}",
                origin,
                "correct the path, or let the user of this process read it"
            );
        }
    }

    private static ConfigurationException Bad(string what, string origin, string fix) =>
        new($"--auth-token {what}{origin}", fix);
}
