using Loom.AspNetCore.Admin;
using Loom.AspNetCore.Dashboard;
using Loom.AspNetCore.Doctor;
using Loom.Raft;
using Loom.Server.Cli.Diagnosis;
using Loom.Store.Inspection;

namespace Loom.Server.Tests.Doctor;

/// <summary>
/// Goal: the status, the dashboard and the doctor judge a sick cluster alike. Method: each gets the facts of one cluster
/// in the form in which it collects them, so only the doctor has root's part.
/// </summary>
[TestFixture]
internal sealed class OneJudgeTests
{
    private const long Committed = 100;

    private static readonly (string Name, Action<Patient> Spoil, string Findings, bool CanLoseDatacenter)[] Sick =
    [
        ("healthy", _ => { }, "", true),
        ("down", p => p.Kill("c"), "Critical member-down c", false),
        ("failed", p => p["b"].Failure = "a bug", "Critical member-failed b", false),
        ("cut off", p => p["b"].NoQuorum = true, "Critical member-cut-off b", false),
        ("cut link", CutLink, "Warning link-cut b,c", false),
        ("behind", p => p.Link("b", "a").EntriesBehind = 5, "Warning member-lags b", true),
        ("stalled", p => p["b"].Stall = "The link", "Critical writes-stalled b", true),
        ("full store", p => p.Everywhere(m => m.Alarms = [new("NOSPACE", 0xb)]), "Critical quota-reached", true),
        ("nearly full", p => p["a"].SizeInUseBytes = 1900 * Patient.MiB, "Warning quota-near", true),
        ("low disk", p => p.Everywhere(m => m.Alarms = [new("LOWDISK", 0xb)]), "Critical disk-full b", true),
        ("full disk", p => p["b"].SpacePause = "no space", "Critical disk-full b", false),
        ("full memory", p => p["b"].LacksMemory = true, "Critical memory-low b", true),
        ("large state", p => p["b"].StateTooLarge = "It needs more.", "Critical memory-low b", true),
        ("corrupt", p => p.Everywhere(m => m.Alarms = [new("CORRUPT", 0xb)]), "Critical data-differs", true),
        ("lost writes", p => p.Everywhere(m => m.Alarms = [new("LOSTWRITES", 0xb)]), "Critical writes-lost b", true),
        ("lost value", p => p["b"].HasLostValues = true, "Critical value-lost b", true),
        ("deleted", p => p["b"].HasLostFiles = true, "Critical files-deleted b", false),
        ("restored", p => p.Everywhere(m => m.IsPausedAfterRestore = true), "Note paused-after-restore", true),
        ("two clusters", p => p["b"].OtherCluster = "Look.", "Critical listed-in-other-cluster b", true),
        ("no quorum", p => p.Everywhere(m => m.NoQuorum = true), "Critical no-quorum", false),
    ];

    private static IEnumerable<string> Names => Sick.Select(one => one.Name);

    [TestCaseSource(nameof(Names))]
    public void All_three_give_the_same_findings_with_the_same_severity(string name)
    {
        (_, Action<Patient> spoil, string findings, bool canLose) = Sick.Single(one => one.Name == name);
        Patient patient = new();
        spoil(patient);

        Assert.That(Text(Diagnosis.Of(patient.Seen)), Is.EqualTo(findings), "the doctor");
        foreach (ClusterSummary summary in (ClusterSummary[])[Status(patient), Dashboard(patient)])
        {
            Assert.That((Text(summary.Findings), summary.CanLoseDatacenter), Is.EqualTo((findings, canLose)));
            Assert.That(
                DoctorReport.ExitOf(summary.Severity),
                Is.EqualTo(new DoctorReport(patient.Seen, Diagnosis.Of(patient.Seen)).Exit)
            );
        }
    }

    [TestCase("ace", "", "the placement", 1, true)]
    [TestCase("ace", "ef", "No member in south responds.", 0, false)]
    [TestCase("abc", "ef", "No member in south responds.", 1, false)]
    [TestCase("ace", "def", "No member in south responds. d does not respond.", 0, false)]
    [TestCase("ace", "df", "d and f do not respond.", 1, true)]
    [TestCase("abcde", "e", "e does not respond.", 1, false)]
    [TestCase("ace", "bcdef", "a hears no other member. They may be working.", 0, false)]
    [TestCase("ace", "cdef", "a has no quorum: it does not hear c, d, e and f. They may be working.", 0, false)]
    public void Members_that_are_down_are_the_headline(
        string voters,
        string down,
        string headline,
        int spare,
        bool datacenter
    )
    {
        Patient patient = new("east", "east", "west", "west", "south", "south");
        foreach (ExaminedMember member in patient.Cluster.Members)
        {
            member.Role = voters.Contains(member.Name, StringComparison.Ordinal) ? "voter" : "standby";
        }

        down.ToList().ForEach(name => patient.Kill(name.ToString()));

        ClusterSummary summary = Status(patient);
        Assert.That(
            (summary.Headline, summary.CanLoseVoters, summary.CanLoseDatacenter),
            Is.EqualTo((headline, spare, datacenter))
        );
    }

    [TestCase(false, 1)]
    [TestCase(true, 0)]
    public void A_goal_of_two_datacenters_counts_what_would_leave_one_alone(bool needsTwo, int spare)
    {
        Patient patient = new("east", "east", "east", "west", "south");
        patient.Everywhere(member => member.PlacementGoal = needsTwo ? "two-datacenters" : "majority");
        patient.Kill("e");

        Assert.That(Status(patient).CanLoseVoters, Is.EqualTo(spare));
        Assert.That(Status(patient).Placement, Does.StartWith("e does not count now"));
    }

    [Test]
    public void Votes_without_the_data_promise_nothing()
    {
        Patient patient = new();
        patient.Link("b", "a").EntriesBehind = Committed;
        patient.Link("c", "a").EntriesBehind = Committed;

        ClusterSummary summary = Status(patient);
        Assert.That(summary.Findings[0].Seen, Is.EqualTo("Only a has the data. The others wait for a copy."));
        Assert.That((summary.Severity, summary.CanLoseVoters), Is.EqualTo((Severity.Critical, 0)));
    }

    [Test]
    public void A_member_that_was_not_asked_is_not_one_that_did_not_respond()
    {
        Patient patient = new();
        patient.Silence("c", isHeard: true);

        Assert.That(Status(patient).Findings, Is.Empty, "it may have no client port");
        Assert.That(Text(Dashboard(patient).Findings), Is.EqualTo("Warning not-examined c"));
    }

    private static void CutLink(Patient patient)
    {
        patient.Disconnect("b", "c", "refused");
        patient.Disconnect("c", "b", "refused");
    }

    private static string Text(IEnumerable<Finding> findings) =>
        string.Join(
            "; ",
            findings.Select(one => $"{one.Severity} {one.Check.Code} {string.Join(',', one.Members.Order())}".TrimEnd())
        );

    private static ClusterSummary Status(Patient patient)
    {
        MemberReport viewer = ReportOf(patient, "a")!;
        StatusRow[] rows = [.. viewer.Members.Select(member => new StatusRow(member, ReportOf(patient, member.Name)))];
        return new StatusSurvey(viewer, rows, Committed).Summarize();
    }

    private static ClusterSummary Dashboard(Patient patient)
    {
        Dictionary<MemberId, MemberStats> stats = [];
        foreach (Member member in new ClusterView(patient.Cluster).Configuration.Members)
        {
            byte[] bytes = ReportOf(patient, member.Name) is { } report ? ReportJson.Write(report) : [];
            stats[member.Id] = new(new(member, bytes, default, patient.Member(member.Name).Problem), Committed);
        }

        return DashboardFrames.Summarize(ReportOf(patient, "a")!, stats);
    }

    /// <summary>Returns what a member tells a caller that is not root, or null if it does not respond.</summary>
    private static MemberReport? ReportOf(Patient patient, string name)
    {
        ExaminedMember own = patient.Member(name);
        if (own.Facts is not { } facts)
        {
            return null;
        }

        return facts with
        {
            Root = null,
            ClusterId = 1,
            Name = name,
            Placement = "the placement",
            CommitIndex = Committed,
            AppliedIndex = Committed - facts.Root!.Links.Max(link => link.EntriesBehind),
            Members =
            [
                .. patient.Cluster.Members.Select(other => new ClusterMember
                {
                    Id = other.MemberId.Value,
                    Name = other.Name,
                    Datacenter = other.Datacenter,
                    Role = other.Role,
                    IsHeard = own.LinkTo(other)?.IsConnected ?? true,
                    Trouble = own.LinkTo(other)?.Problem,
                    MatchIndex = Committed,
                }),
            ],
        };
    }
}
