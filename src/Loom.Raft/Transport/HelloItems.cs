using System.Globalization;
using System.Text;
using Loom.Raft.Model;

namespace Loom.Raft.Transport;

/// <summary>Encodes the credentials of a hello (rule N9).</summary>
/// <remarks>
/// The layout of a hello cannot grow, because Loom 0.9 must read it. So they travel in the hello's list of settings, as
/// <see cref="PeerBuild"/> does. That version skips an item without an equals sign.
/// <code>
/// login USER PASSWORD         each as UTF-8 in hexadecimal
/// callers INCARNATION...      in hexadecimal
/// </code>
/// </remarks>
internal static class HelloItems
{
    /// <summary>The max number of <see cref="PeerHello.Callers"/>.</summary>
    public const int MaxCallers = 16;

    private const string LoginPrefix = "login ";
    private const string CallersPrefix = "callers ";

    /// <summary>Returns the items that carry the credentials of a hello.</summary>
    public static IEnumerable<string> Of(PeerHello hello)
    {
        if (hello.Login is { } login)
        {
            yield return $"{LoginPrefix}{ToHex(login.User)} {ToHex(login.Password)}";
        }

        if (hello.Callers.Count > 0)
        {
            yield return CallersPrefix + string.Join(' ', hello.Callers.Select(one => $"{one:x16}"));
        }
    }

    /// <summary>Moves the credentials of a received hello from its settings to their own properties.</summary>
    /// <exception cref="WireException">An item is malformed.</exception>
    public static PeerHello Extract(PeerHello hello)
    {
        string? login = Find(hello, LoginPrefix);
        string? callers = Find(hello, CallersPrefix);
        if (login is null && callers is null)
        {
            return hello;
        }

        try
        {
            return hello with
            {
                Settings = [.. hello.Settings.Where(item => item != login && item != callers)],
                Login = login?.Split(' ') is [_, string user, string password]
                    ? new PeerLogin(FromHex(user), FromHex(password))
                    : null,
                Callers = ParseCallers(callers),
            };
        }
        catch (Exception e) when (e is FormatException or OverflowException)
        {
            throw new WireException("a hello with malformed credentials");
        }
    }

    private static string? Find(PeerHello hello, string prefix) =>
        hello.Settings.FirstOrDefault(item => item.StartsWith(prefix, StringComparison.Ordinal));

    private static ulong[] ParseCallers(string? item) =>
        item is null ? [] : [.. item.Split(' ').Skip(1).Take(MaxCallers).Select(ParseNumber)];

    private static ulong ParseNumber(string text) =>
        ulong.Parse(text, NumberStyles.HexNumber, CultureInfo.InvariantCulture);

    private static string ToHex(string text) => Convert.ToHexString(Encoding.UTF8.GetBytes(text));

    private static string FromHex(string hex) => Encoding.UTF8.GetString(Convert.FromHexString(hex));
}
