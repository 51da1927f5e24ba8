using Loom.AspNetCore.Errors;
using Loom.Raft.Platform;

namespace Loom.AspNetCore.Etcd;

/// <summary>
/// Tells the operator of logins with a wrong name or password. The log gets a line at most every ten seconds, with how
/// many there were since the last one. A client that guesses passwords must not fill a disk, and what it sends is not
/// written as it is.
/// </summary>
internal sealed class RefusedLogins(ILogger<RefusedLogins> log)
{
    private const int LongestName = 64;

    private readonly LogThrottle line = LogThrottle.EveryTenSeconds();
    private long count;

    public void Add(string user, string peer)
    {
        Interlocked.Increment(ref count);
        if (line.TryTake())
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

    /// <summary>No line break or colour of a terminal gets into the log.</summary>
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
