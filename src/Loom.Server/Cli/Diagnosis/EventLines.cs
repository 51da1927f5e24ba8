using System.Globalization;
using Loom.AspNetCore.Admin;
using Loom.Client.Protos.Admin;

namespace Loom.Server.Cli.Diagnosis;

/// <summary>Formats events as lines for a bug report, without leaking users or keys.</summary>
/// <remarks>
/// The text of an event may name a user or a key, so only events that are known to name neither keep their text. A new
/// kind of event loses its text until it is listed in <see cref="IsHarmless"/>.
/// </remarks>
internal static class EventLines
{
    public const string LeftOut = "(text left out: it may name a key or a user)";

    public static string Of(IEnumerable<MemberEvent> events) =>
        string.Concat(
            events.Select(one =>
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"{UnixMicros.ToTime(one.TimeMicros):yyyy-MM-ddTHH:mm:ss.fffZ}\t{one.Member}\t{LevelOf(one)}\t{one.Id}\t{one.Name}\t{TextOf(one)}\n"
                )
            )
        );

    /// <summary>Returns the event's level, spelled as in docs/reference/logging.md.</summary>
    private static string LevelOf(MemberEvent one) => CultureInfo.InvariantCulture.TextInfo.ToTitleCase(one.Level);

    private static string TextOf(MemberEvent one) =>
        IsHarmless(one.Id) && !QuotesToken(one.Text) ? one.Text.ReplaceLineEndings(" ") : LeftOut;

    /// <summary>
    /// Returns whether events with this id never name a key or a user. They are those of consensus, the store's own
    /// tasks and records, changes of the status, backups, TLS files, and connections.
    /// </summary>
    private static bool IsHarmless(int id) =>
        id
            is (>= 2001 and <= 2099)
                or (>= 3001 and <= 3014)
                or (>= 3028 and <= 3036)
                or (>= 3401 and <= 3411)
                or 3413
                or 3451
                or (>= 3501 and <= 3506)
                or (>= 4001 and <= 4005)
                or 5002;

    /// <summary>
    /// Returns whether the text quotes a cluster token. A member that is started with another token than its directory
    /// has quotes both.
    /// </summary>
    private static bool QuotesToken(string text) => text.Contains("token \"", StringComparison.Ordinal);
}
