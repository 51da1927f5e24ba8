using System.Net;
using System.Text;
using Loom.Core.Options;
using Loom.Platform.Tls;
using Loom.Store.Access;

namespace Loom.Server.Configuration;

/// <summary>Reads root's first password, and refuses a start that would serve any caller without being told to.</summary>
internal static class AccessSettings
{
    public const string RootPassword = "root-password";
    public const string RootPasswordFile = "root-password-file";
    public const string AllowAnonymous = "allow-anonymous";

    /// <summary>Returns the password with which the node enables authentication, or null if it has none.</summary>
    /// <exception cref="ConfigurationException">The password cannot be read or used.</exception>
    public static string? ReadRootPassword(SettingSources sources)
    {
        string text = sources.Text(RootPassword);
        string path = sources.Text(RootPasswordFile);
        if (text.Length > 0 && path.Length > 0)
        {
            throw new ConfigurationException($"--{RootPassword} and --{RootPasswordFile} are both given", "remove one");
        }

        if (text.Length == 0 && path.Length == 0)
        {
            return null;
        }

        string password = path.Length > 0 ? ReadFile(path) : text;
        return Encoding.UTF8.GetByteCount(password) is > 0 and <= PasswordHashes.MaxPasswordBytes
            ? password
            : throw new ConfigurationException(
                "root's password is empty or too long",
                $"give one of 1 to {PasswordHashes.MaxPasswordBytes} bytes"
            );
    }

    /// <summary>Throws if other machines could use the node without a password or a certificate.</summary>
    /// <exception cref="ConfigurationException">A port is open, and <c>--allow-anonymous</c> is off.</exception>
    public static void RequireProtection(SettingSources sources, ServeSettings settings, IReadOnlyList<string> peerUrls)
    {
        if (sources.IsOn(AllowAnonymous) || settings.RootPassword is not null || settings.Store.User.Length > 0)
        {
            return;
        }

        string[] open =
        [
            .. OpenUrls(settings.ListenClientUrls, settings.ClientTls),
            .. OpenUrls(peerUrls, settings.Store.PeerTls),
        ];
        if (open.Length == 0)
        {
            return;
        }

        string password =
            settings.Store.Seeds.Count > 0
                ? "LOOM_OBSERVER_USER and LOOM_OBSERVER_PASSWORD"
                : "LOOM_ROOT_PASSWORD or LOOM_ROOT_PASSWORD_FILE";
        throw new ConfigurationException(
            $"the node does not start, because any program that reaches {string.Join(" or ", open)} could read and change all keys",
            $"set {password}, or require certificates (--certs, with https URLs). To run without both, set LOOM_ALLOW_ANONYMOUS=true"
        );
    }

    /// <summary>Returns the URLs that other machines can use without a certificate.</summary>
    public static string[] OpenUrls(IReadOnlyList<string> urls, TlsOptions? tls)
    {
        bool checksCertificates = tls is not null && TlsCheck.AsksForCertificate(tls);
        return
        [
            .. urls.Where(url =>
                !IsLocal(new Uri(url)) && !(checksCertificates && url.StartsWith("https:", StringComparison.Ordinal))
            ),
        ];
    }

    private static bool IsLocal(Uri url) =>
        url.Host == "localhost"
        || (IPAddress.TryParse(url.Host.Trim('[', ']'), out IPAddress? address) && IPAddress.IsLoopback(address));

    private static string ReadFile(string path)
    {
        try
        {
            // This also removes a byte order mark.
            return File.ReadAllText(path).TrimEnd('\r', '\n');
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new ConfigurationException(
                $"--{RootPasswordFile} cannot be read: {exception.Message.TrimEnd('.')}",
                "name a file that the node's user may read"
            );
        }
    }
}
