using Loom.AspNetCore.Health;
using Loom.Raft;
using Loom.Store.Inspection;

namespace Loom.Server.Cli.Diagnosis;

/// <summary>A member, and its own response; null: it gave none.</summary>
internal sealed record StatusRow(ClusterMember Member, MemberReport? Own);

/// <summary>What the members told <c>loom status</c>. One member says who the members are; then each is asked itself.</summary>
/// <param name="Newest">The response of the member that knows most. The status is its view.</param>
/// <param name="Rows">By datacenter, voters first.</param>
/// <param name="DueIndex">What was committed when the survey began. A member that is current has applied it.</param>
internal sealed record StatusSurvey(MemberReport Newest, StatusRow[] Rows, long DueIndex)
{
    // A write needs a moment to reach every member. One that still lacks it after these pauses is behind.
    private const int MostPauses = 4;
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(250);

    public MemberReport[] Responses => [.. Rows.Select(row => row.Own).OfType<MemberReport>()];

    public bool HasQuorum => Responses.Any(own => own.HasLeader);

    /// <summary>The leader's own response; null: it gave none.</summary>
    public MemberReport? Leader => Rows.FirstOrDefault(row => row.Member.Id == Newest.LeaderId)?.Own;

    /// <summary>
    /// The voters that cannot be counted on: by the newest leader's word, or because neither this command nor any
    /// member reaches them. Whether a client port responds says nothing of that.
    /// </summary>
    private ClusterMember[] Missing =>
        [
            .. Rows.Where(row => LossSentence.IsVoter(row.Member) && (row.Member.Missing || !IsHeard(row)))
                .Select(row => row.Member),
        ];

    /// <summary>By the word of those that respond.</summary>
    private CutLink[] Cuts =>
        [
            .. from own in Responses
            from other in own.Members
            where !other.Connected
            select new CutLink(new MemberId(own.MemberId), new MemberId(other.Id)),
        ];

    /// <summary>What can be lost from here on, in words.</summary>
    public string Placement =>
        Newest.LeaderId == Newest.MemberId && Missing.All(member => member.Missing)
            ? Newest.Placement
            : LossSentence.Of(Newest.Members, Missing, Newest.PlacementGoal, Cuts);

    public static async Task<StatusSurvey> TakeAsync(CommandSession session)
    {
        MemberReport first = await ReportCalls.FirstAsync(session);
        StatusRow[] rows = await CallAllAsync(first, [new(new() { Id = first.MemberId }, first)], session);
        MemberReport newest = NewestOf(rows, first.IsObserver ? AnyMember(rows, first) : first);
        if (!ReferenceEquals(newest, first))
        {
            // The first one may be cut off: then it does not know who votes now, and who is missing.
            rows = await CallAllAsync(newest, rows, session);
        }

        StatusSurvey survey = new(newest, rows, newest.CommitIndex);
        for (int i = 0; i < MostPauses && survey.HasQuorum && survey.Rows.Any(survey.Lags); i++)
        {
            await Task.Delay(Pause, session.CancellationToken);
            survey = await survey.RefreshAsync(first.MemberId, session);
        }

        return survey;
    }

    public ClusterObservation Observe() =>
        new()
        {
            Viewer = Newest.Name,
            Configuration = LossSentence.Configuration(Newest.Members, Newest.PlacementGoal),
            Conditions = Rows.ToDictionary(row => new MemberId(row.Member.Id), ConditionOf),
            IsFormed = Newest.ClusterId != 0,
            HasLeader = HasQuorum,
            MissingVoters = [.. Missing.Select(member => new MemberId(member.Id))],
            Cuts = Cuts,
            WithoutState = [.. Responses.Where(own => own.LacksState).Select(own => new MemberId(own.MemberId))],
            Alarms = [.. Newest.Alarms.Select(alarm => alarm.Kind)],
            Warned = [.. Responses.Where(own => own.Warnings.Count > 0).Select(own => new MemberId(own.MemberId))],
            Placement = HasQuorum ? Placement : "",
        };

    /// <summary>It responded, or another member gets its pings. A member that is embedded may have no client port.</summary>
    public bool IsHeard(StatusRow row) => row.Own is not null || Responses.Any(own => Hears(own, row.Member));

    private static bool Hears(MemberReport own, ClusterMember member) =>
        own.Members.Any(m => m.Id == member.Id && m.IsHeard);

    /// <summary>A row for each member that one of them tells of. Where one was asked already, it is not asked again.</summary>
    private static Task<StatusRow[]> CallAllAsync(MemberReport told, StatusRow[] asked, CommandSession session) =>
        Task.WhenAll(
            told.Members.OrderBy(member => member.Datacenter, StringComparer.Ordinal)
                .ThenBy(member => LossSentence.IsVoter(member) ? 0 : 1)
                .ThenBy(member => member.Name, StringComparer.Ordinal)
                .Select(async member =>
                    asked.FirstOrDefault(row => row.Member.Id == member.Id) is { } known
                    && (known.Own is not null || known.Member.ClientUrls.SequenceEqual(member.ClientUrls))
                        ? new StatusRow(member, known.Own)
                        : new StatusRow(member, await ReportCalls.OwnAsync(member, told, session))
                )
        );

    /// <summary>An observer says who the members are. Only a member knows how they are.</summary>
    private static MemberReport AnyMember(StatusRow[] rows, MemberReport observer) =>
        rows.Select(row => row.Own).FirstOrDefault(own => own is not null)
        ?? throw CommandException.OnlyObserver(
            observer.Members.FirstOrDefault(member => member.Id == observer.SourceId) is { } source
                ? $"{source.Name} feeds it"
            : observer is { ClusterId: 0, Problem.Length: > 0 } ? observer.Problem.TrimEnd('.')
            : $"no member feeds it, and it has revision {observer.Revision}"
        );

    /// <summary>The newest term's leader: members that were cut off may still name an older one.</summary>
    private static MemberReport NewestOf(StatusRow[] rows, MemberReport first) =>
        rows.Where(r => r.Own is { LeaderId: not 0 })
            .Select(r => r.Own!)
            .OrderByDescending(o => o.Term)
            .ThenBy(o => o.LeaderId == o.MemberId ? 0 : 1)
            .ThenByDescending(o => o.LastIndex)
            .FirstOrDefault()
        ?? first;

    /// <summary>Asks those again that responded. The first one may be reached only at the caller's own endpoint.</summary>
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

    private MemberCondition ConditionOf(StatusRow row) =>
        !IsHeard(row) ? MemberCondition.Unheard
        : row.Own
            is { Failure.Length: > 0 }
                or { SpaceRefusal.Length: > 0 }
                or { HasLostValues: true }
                or { Stall: not null, HasLeader: true }
            ? MemberCondition.Trouble
        : row.Own is { NoQuorum: true } || (Leader is { } leader && !Hears(leader, row.Member)) ? MemberCondition.CutOff
        : row.Member.Missing || Lags(row) ? MemberCondition.Behind
        : MemberCondition.Up;

    /// <summary>Of a member that gave no response, the leader knows what is on its disk.</summary>
    private bool Lags(StatusRow row) =>
        IsHeard(row)
        && (row.Own?.AppliedIndex ?? Leader?.Members.FirstOrDefault(m => m.Id == row.Member.Id)?.MatchIndex) < DueIndex;
}
