using Loom.AspNetCore.Calls.Admission;
using Loom.AspNetCore.Errors;

namespace Loom.AspNetCore.Calls;

/// <summary>
/// Logs logins with a wrong name or password. It writes at most one line for an address every ten seconds, with the
/// number of such logins since the last line, so that a client that guesses passwords cannot fill a disk. The name that
/// the client has sent is sanitized first.
/// </summary>
internal sealed class RefusedLogins(ILogger<RefusedLogins> log)
{
    private const int LongestName = 64;

    private readonly AccountLines lines = new();
    private long count;

    public void Add(string user, string peer, Account from)
    {
        Interlocked.Increment(ref count);
        if (lines.TryTake(from))
        {
            log.LogWarning(
                NodeEvents.LoginRefused,
                "Refused a login as {User} from {Peer}. Refused since the last such line: {Count}",
                Plain(user),
                peer,
                Interlocked.Exchange(ref count, 0)
            );
        }
    }

    /// <summary>
    /// Returns a user's name shortened, quoted and with unusual characters replaced, so that no line break or terminal
    /// escape sequence gets into the log.
    /// </summary>
    internal static string Plain(string user)
    {
        string shown = user.Length <= LongestName ? user : user[..LongestName] + "...";
        return "\""
            + string.Concat(
                shown.Select(letter =>
                    char.IsAsciiLetterOrDigit(letter) || "-_.@/ ".Contains(letter, StringComparison.Ordinal)
                        ? letter
                        : '?'
                )
            )
            + "\"";
    }
}
