using Loom.AspNetCore.Admin;
using Loom.AspNetCore.Doctor;
using Loom.Store.Inspection;

namespace Loom.Server.Cli.Diagnosis;

/// <summary>A member and its own report, which is null if the member gave none.</summary>
internal sealed record StatusRow(ClusterMember Member, MemberReport? Own);

/// <summary>
/// The reports that <c>loom status</c> has collected. One member says who the members are, and then each is asked
/// directly.
/// </summary>
/// <param name="Newest">The report of the most up-to-date member. The status shows that member's view.</param>
/// <param name="Rows">The members by datacenter, voters first.</param>
/// <param name="DueIndex">The commit index when the survey started. A member that is up to date has applied it.</param>
internal sealed record StatusSurvey(MemberReport Newest, StatusRow[] Rows, long DueIndex)
{
    // A write needs a moment to reach every member. One that still lacks it after these pauses is behind.
    private const int MostPauses = 4;
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(250);

    public MemberReport[] Responses => [.. Rows.Select(row => row.Own).OfType<MemberReport>()];

    /// <summary>The report that says how far the history reaches. An emptied member has none, so another one says it.</summary>
    public MemberReport WithHistory =>
        Newest.AppliedIndex > 0 ? Newest : Responses.MaxBy(own => own.AppliedIndex) ?? Newest;

    public bool HasQuorum => Responses.Any(own => own.HasLeader);

    /// <summary>The leader's own report, or null if it gave none.</summary>
    public MemberReport? Leader => Rows.FirstOrDefault(row => row.Member.Id == Newest.LeaderId)?.Own;

    public static async Task<StatusSurvey> TakeAsync(CommandSession session)
    {
        MemberReport first = await ReportCalls.FirstAsync(session);
        StatusRow[] rows = await CallAllAsync(first, [new(new() { Id = first.MemberId }, first)], session);
        MemberReport newest = NewestOf(rows, first.IsObserver ? AnyMember(rows, first) : first);
        if (!ReferenceEquals(newest, first))
        {
            // The first member may be cut off, and then it does not know who votes now and who is missing.
            rows = await CallAllAsync(newest, rows, session);
        }

        StatusSurvey survey = new(newest, rows, newest.CommitIndex);
        for (int i = 0; i < MostPauses && survey.HasQuorum && survey.Rows.Sum(survey.EntriesBehind) > 0; i++)
        {
            await Task.Delay(Pause, session.CancellationToken);
            survey = await survey.RefreshAsync(first.MemberId, session);
        }

        return survey;
    }

    /// <summary>
    /// Passes the reports to the doctor's rules. A member whose client port gave no report counts as not asked, because
    /// this command may have no way to it.
    /// </summary>
    public ClusterSummary Summarize()
    {
        ClusterReport facts = ClusterReport.ListedBy(Newest);
        foreach (ExaminedMember member in facts.Members)
        {
            StatusRow row = Rows.First(one => one.Member.Id == member.MemberId.Value);
            member.Facts = row.Own;
            member.IsHeard = IsHeard(row);
            member.EntriesBehind = EntriesBehind(row);
        }

        return ClusterSummary.Of(Newest, facts);
    }

    /// <summary>
    /// Returns whether a member responded, or another member receives its pings. An embedded member may have no client
    /// port, and so cannot respond.
    /// </summary>
    public bool IsHeard(StatusRow row) => row.Own is not null || Responses.Any(own => Hears(own, row.Member));

    private static bool Hears(MemberReport own, ClusterMember member) =>
        own.Members.Any(m => m.Id == member.Id && m.IsHeard);

    /// <summary>
    /// Asks each member that the report <paramref name="told"/> lists for its own report, and returns a row for each. A
    /// member that has a row in <paramref name="asked"/> is not asked again, unless it did not respond and now has
    /// other URLs.
    /// </summary>
    private static Task<StatusRow[]> CallAllAsync(MemberReport told, StatusRow[] asked, CommandSession session) =>
        Task.WhenAll(
            told.Members.OrderBy(member => member.Datacenter, StringComparer.Ordinal)
                .ThenBy(member => member.Role == "voter" ? 0 : 1)
                .ThenBy(member => member.Name, StringComparer.Ordinal)
                .Select(async member =>
                    asked.FirstOrDefault(row => row.Member.Id == member.Id) is { } known
                    && (known.Own is not null || known.Member.ClientUrls.SequenceEqual(member.ClientUrls))
                        ? new StatusRow(member, known.Own)
                        : new StatusRow(member, await ReportCalls.OwnAsync(member, told, session))
                )
        );

    /// <summary>
    /// Returns the report of any member, and throws if none responded. An observer can say who the members are, but
    /// only a member knows their state.
    /// </summary>
    private static MemberReport AnyMember(StatusRow[] rows, MemberReport observer) =>
        rows.Select(row => row.Own).FirstOrDefault(own => own is not null)
        ?? throw CommandException.OnlyObserver(
            observer.Members.FirstOrDefault(member => member.Id == observer.SourceId) is { } source
                ? $"{source.Name} feeds it"
            : observer is { ClusterId: 0, Problem.Length: > 0 } ? observer.Problem.TrimEnd('.')
            : $"no member feeds it, and it has revision {observer.Revision}"
        );

    /// <summary>
    /// Returns the most up-to-date report: of those that name a leader, one from the highest term, preferably the
    /// leader's own. Members that were cut off may still name an older leader.
    /// </summary>
    private static MemberReport NewestOf(StatusRow[] rows, MemberReport first) =>
        rows.Where(r => r.Own is { LeaderId: not 0 })
            // An emptied member knows best why it cannot join, unless the others work.
            .Where(r => first.HeardClusterId == 0 || r.Own!.HasLeader)
            .Select(r => r.Own!)
            .OrderByDescending(o => o.Term)
            .ThenBy(o => o.LeaderId == o.MemberId ? 0 : 1)
            .ThenByDescending(o => o.LastIndex)
            .FirstOrDefault()
        ?? first;

    /// <summary>
    /// Asks the members that responded again, and returns a copy with their fresh reports. The member with the id
    /// <paramref name="first"/> is asked at the user's endpoint, because it may be reachable only there.
    /// </summary>
    private async Task<StatusSurvey> RefreshAsync(ulong first, CommandSession session) =>
        this with
        {
            Rows = await Task.WhenAll(
                Rows.Select(async row =>
                    row.Own is not null
                    && await ReportCalls.AskAsync(
                        row.Member.Id,
                        Newest.ClusterId,
                        row.Member.Id == first ? [session.Client.LastEndpoint!] : row.Member.ClientUrls,
                        session
                    )
                        is { } again
                        ? new StatusRow(row.Member, again)
                        : row
                )
            ),
        };

    /// <summary>
    /// Returns how many entries a live member lacks of those that were committed when <c>loom status</c> started. For a
    /// member that gave no report, it uses what the leader knows to be on that member's disk.
    /// </summary>
    private long EntriesBehind(StatusRow row)
    {
        long? reached = row.Own?.AppliedIndex ?? Leader?.Members.FirstOrDefault(m => m.Id == row.Member.Id)?.MatchIndex;
        return IsHeard(row) ? Math.Max(0, (DueIndex - reached) ?? 0) : 0;
    }
}
