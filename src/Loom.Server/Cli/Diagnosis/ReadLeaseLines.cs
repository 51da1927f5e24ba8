using Loom.Platform;
using Loom.Store.Inspection;

namespace Loom.Server.Cli.Diagnosis;

/// <summary>
/// Builds the lines about read leases in <c>loom status</c>. There are none while read leases are off.
/// </summary>
internal static class ReadLeaseLines
{
    public static IEnumerable<string> Of(StatusSurvey survey)
    {
        if (survey.Newest.ReadLeaseMilliseconds == 0)
        {
            yield break;
        }

        string duration = GoDuration.Write(TimeSpan.FromMilliseconds(survey.Newest.ReadLeaseMilliseconds));
        string terms = survey.Newest.ReadLeasePrefixes is { Length: > 0 } prefixes
            ? $"{duration}, for {prefixes}"
            : duration;
        string[] holders = [.. survey.Rows.Where(row => Holds(row, survey)).Select(row => row.Member.Name)];

        // Only the leader knows the lease of a member that did not respond.
        bool knowsAll = survey.Leader is not null || survey.Rows.All(row => row.Own is not null);
        yield return (holders.Length, knowsAll) switch
        {
            (0, true) => $"Read leases ({terms}) are on, and no member holds one.",
            (0, false) => $"Read leases ({terms}) are on, and no member that responded holds one.",
            (_, true) => $"Read leases ({terms}) are held by {string.Join(", ", holders)}.",
            _ =>
                $"Read leases ({terms}) are held by {string.Join(", ", holders)}, and perhaps by members that did not respond.",
        };

        string[] shares =
        [
            .. survey.Responses.Where(own => own.LocalReadsLastMinute + own.LeaderReadsLastMinute > 0).Select(Share),
        ];
        if (shares.Length > 0)
        {
            yield return $"Linearizable reads of the last minute that were local: {string.Join(", ", shares)}.";
        }
    }

    /// <summary>
    /// Returns whether a member holds a read lease, according to its own report or else the leader's. A member that is
    /// embedded in an application may have no client port, and so no report.
    /// </summary>
    public static bool Holds(StatusRow row, StatusSurvey survey) =>
        (row.Own ?? survey.Leader)?.Members.Any(seen => seen.Id == row.Member.Id && seen.HoldsReadLease) == true;

    /// <summary>
    /// Describes the share of a member's reads that were local. It is rounded down, so that 100 % means all.
    /// </summary>
    private static string Share(MemberReport own)
    {
        long all = own.LocalReadsLastMinute + own.LeaderReadsLastMinute;
        return $"{100 * own.LocalReadsLastMinute / all} % of {all} on {own.Name}";
    }
}
