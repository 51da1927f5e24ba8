using Loom.AspNetCore.Admin;
using Loom.AspNetCore.Doctor;
using Loom.Client.Protos.Admin;
using Loom.Server.Cli.Client;
using Loom.Server.Errors;
using Loom.Store.Inspection;

namespace Loom.Server.Cli.Diagnosis;

/// <summary>Collects the observations of a cluster for <c>loom doctor</c>.</summary>
/// <remarks>
/// It asks all endpoints for their status at once (the "greeting"), so a frozen one does not hold up the others. The
/// first that responds gathers the facts of all members. Another endpoint is asked only about members that the first
/// could not reach.
/// </remarks>
/// <param name="session">The session, which supplies the endpoints and the user.</param>
/// <param name="wait">How long to wait for an endpoint's greeting, and for the responses of the members.</param>
internal sealed class DoctorClient(CommandSession session, TimeSpan wait) : IAsyncDisposable
{
    /// <summary>
    /// The extra timeout that the doctor's call to a node gets, beyond the time for which that node itself waits for
    /// the members.
    /// </summary>
    private static readonly TimeSpan Slack = TimeSpan.FromSeconds(10);

    private readonly Visit[] visits =
    [
        .. session.Client.Endpoints.Distinct().Select(address => new Visit(session.Client.At([address], wait))),
    ];

    private readonly List<Visit> followed = [];
    private Visit? gatherer;

    /// <summary>
    /// Asks the endpoints for the doctor. Returns how each endpoint has responded, and the reports of all members that
    /// could be reached.
    /// </summary>
    /// <exception cref="CommandException">No endpoint gave facts, and one refused the caller or is an
    /// observer.</exception>
    public async Task<Observations> ObserveAsync()
    {
        ClusterReport? cluster = await GatherAsync(visits, null) ?? await GatherFromListedAsync();
        if (cluster is not null && !HasLeader(cluster))
        {
            // No member that we reached has a leader, but they may be the ones that are cut off. Only the others can
            // say whether they work, so ask them directly. We also get here from an observer, which has no facts of
            // members.
            IEnumerable<string> urls = cluster
                .Members.Where(member => member.Facts is null)
                .SelectMany(member => member.ClientUrls);
            cluster = await GatherAsync(Follow(gatherer!, urls, cluster.ClusterId), cluster);
        }

        if (cluster is { IsOfObserver: true } && visits.Any(visit => visit.Facts.IsStranded))
        {
            return new Observations([.. visits.Select(visit => visit.Facts)], null);
        }

        if (cluster is { IsOfObserver: true })
        {
            throw followed.FirstOrDefault(visit => visit.Refusal is not null)?.Refusal
                ?? CommandException.OnlyObserver("it cannot examine members");
        }

        return cluster is null && visits.FirstOrDefault(visit => visit.Refusal is not null)?.Refusal is { } refusal
            ? throw refusal
            : new Observations([.. visits.Select(visit => visit.Facts)], cluster);
    }

    /// <summary>
    /// Fetches the members' metrics and events for a bug report, from the endpoint that has gathered their reports for
    /// <see cref="ObserveAsync"/>.
    /// </summary>
    /// <exception cref="CommandException">That endpoint no longer responds.</exception>
    public Task<CollectResponse> CollectAsync() =>
        gatherer!.Client.ReadAsync(
            (invoker, call) =>
                new Examination.ExaminationClient(invoker).CollectAsync(
                    new CollectRequest { WaitMilliseconds = (uint)wait.TotalMilliseconds },
                    call
                ),
            wait + Slack
        );

    public async ValueTask DisposeAsync()
    {
        foreach (Visit visit in visits.Concat(followed))
        {
            await visit.Client.DisposeAsync();
        }
    }

    /// <summary>
    /// Merges two reports on a cluster: it returns the first, in which each member that did not respond is filled in
    /// from the second.
    /// </summary>
    internal static ClusterReport Join(ClusterReport first, ClusterReport second) =>
        first with
        {
            Members =
            [
                .. first.Members.Select(member =>
                    member.Facts is null
                        ? second.Members.FirstOrDefault(same => same.Id == member.Id && same.Facts is not null)
                            ?? member
                        : member
                ),
            ],
        };

    /// <summary>
    /// Asks the other members that an endpoint without data has listed. Such an endpoint, for example one whose directory
    /// was emptied, cannot gather facts, but it knows where the members of its cluster are.
    /// </summary>
    private async Task<ClusterReport?> GatherFromListedAsync()
    {
        foreach (Visit visit in visits.Where(one => one.Facts.State == EndpointState.HasNoData))
        {
            MemberReport own = visit.Greeting!;
            ulong clusterId = own.ClusterId == 0 ? own.HeardClusterId : own.ClusterId;
            IEnumerable<string> urls = own
                .Members.Where(member => member.Id != own.MemberId)
                .SelectMany(member => member.ClientUrls);
            if (clusterId != 0 && await GatherAsync(Follow(visit, urls, $"{clusterId:x}"), null) is { } cluster)
            {
                return cluster;
            }
        }

        return null;
    }

    /// <summary>Prepares visits to the URLs that a member has named, where members of its cluster are expected.</summary>
    private Visit[] Follow(Visit from, IEnumerable<string> urls, string clusterId)
    {
        Visit[] more =
        [
            .. urls.Where(from.Client.MayFollow)
                .Select(url => new Visit(from.Client.At([url], wait)) { ExpectedClusterId = clusterId }),
        ];
        followed.AddRange(more);
        return more;
    }

    private async Task<ClusterReport?> GatherAsync(Visit[] asked, ClusterReport? cluster)
    {
        await foreach (Task<Visit> greeting in Task.WhenEach(asked.Select(GreetAsync)))
        {
            Visit visit = await greeting;
            if (
                visit.Facts.State == EndpointState.Responds
                && Adds(visit, cluster)
                && await ExamineAsync(visit) is { } more
            )
            {
                // Prefer the report of a member with a leader, because it knows who the members are now.
                bool knowsMore = cluster is null or { IsOfObserver: true } || (HasLeader(more) && !HasLeader(cluster));
                gatherer = knowsMore ? visit : gatherer;
                cluster = knowsMore ? Join(more, cluster ?? more) : Join(cluster!, more);
            }
        }

        return cluster;
    }

    private static bool HasLeader(ClusterReport facts) => facts.Members.Any(one => one.Facts is { HasLeader: true });

    private static bool Adds(Visit visit, ClusterReport? known) =>
        known is null
            ? visit.ExpectedClusterId is null || visit.ExpectedClusterId == visit.Facts.ClusterId
            : known.ClusterId == visit.Facts.ClusterId
                && known.Members.Any(member => member.Id == $"{visit.Greeting!.MemberId:x}" && member.Facts is null);

    private async Task<Visit> GreetAsync(Visit visit)
    {
        try
        {
            // Allow extra time. A node checks passwords after all its other work, so a login at a busy node takes
            // seconds, although the node is not down.
            MemberReport greeting = await ReportCalls.ReadAsync(visit.Client, wait + Slack);
            visit.Greeting = greeting;
            visit.Facts = new EndpointReport(
                visit.Facts.Address,
                greeting is { AppliedIndex: > 0, Role: not "learner" }
                    ? EndpointState.Responds
                    : EndpointState.HasNoData,
                greeting.ClusterId == 0 ? null : $"{greeting.ClusterId:x}",
                greeting.Problem
            )
            {
                IsStranded = greeting is { IsObserver: true, NoQuorum: true, AppliedIndex: > 0, SourceId: 0 },
                CopyOf = greeting.CopyOf,
            };
        }
        catch (CommandException failure)
        {
            Note(visit, failure);
        }

        return visit;
    }

    private async Task<ClusterReport?> ExamineAsync(Visit visit)
    {
        try
        {
            ExamineResponse response = await visit.Client.ReadAsync(
                (invoker, call) =>
                    new Examination.ExaminationClient(invoker).ExamineAsync(
                        new ExamineRequest { WaitMilliseconds = (uint)wait.TotalMilliseconds },
                        call
                    ),
                wait + Slack
            );
            return ReportJson.Read(response.Facts.Span, ClusterReportJson.Default.ClusterReport)
                ?? throw CommandException.Failure(
                    $"{visit.Facts.Address} gave facts that this version of loom cannot read",
                    "run the doctor with the version of loom that the node has"
                );
        }
        catch (CommandException failure)
        {
            Note(visit, failure);
            return null;
        }
    }

    private void Note(Visit visit, CommandException failure)
    {
        string address = visit.Facts.Address;
        if (failure.IsUnimplemented)
        {
            failure = CommandException.Failure($"{address} is no node of Loom", "name a member with --endpoints");
        }

        // Any other error is a refusal, which is about the caller or the kind of server. It says nothing of the
        // cluster's health.
        visit.Refusal = failure.ExitCode is ExitCode.Unreachable or ExitCode.NoQuorum ? null : failure;
        string problem =
            failure.IsTimeout ? $"{address} gave no response within {Words.Time(wait.TotalMilliseconds)}"
            : failure.Message.Contains(address, StringComparison.Ordinal) ? failure.Message
            : $"{address}: {failure.Message}";
        visit.Facts = visit.Facts with
        {
            State = failure.Code == "LOOM1007" ? EndpointState.CannotLogIn : EndpointState.Down,
            Problem = problem,
        };
    }

    private sealed class Visit(CommandClient client)
    {
        public CommandClient Client => client;

        public EndpointReport Facts { get; set; } = new(client.Endpoints[0], EndpointState.Down);

        /// <summary>The cluster of the member that has named this address, or null if the user has named it.</summary>
        public string? ExpectedClusterId { get; init; }

        public MemberReport? Greeting { get; set; }

        public CommandException? Refusal { get; set; }
    }
}
