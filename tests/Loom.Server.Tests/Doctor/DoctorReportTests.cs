using System.Text;
using System.Text.Json;
using Loom.AspNetCore.Doctor;
using Loom.Server.Cli.Diagnosis;
using Loom.Server.Cli.Shell;
using Loom.Store.Inspection;
using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Doctor;

/// <summary>What monitoring and people read. LOOM_RECORD=DIRECTORY writes the page of findings as it should be.</summary>
[TestFixture]
internal sealed class DoctorReportTests
{
    [Test]
    public void The_exit_code_tells_warnings_from_critical_findings()
    {
        Patient patient = new("x", "x", "x");
        Assert.That(Report(patient.Seen).Exit, Is.Zero, "a note");
        patient["b"].Root!.Process.FileLimit = 1024;
        Assert.That(Report(patient.Seen).Exit, Is.EqualTo(8));
        patient.Kill("c");
        Assert.That(Report(patient.Seen).Exit, Is.EqualTo(9));
        Assert.That(Report(new Observations([new("a:1", EndpointState.Down)], null)).Exit, Is.EqualTo(6));

        Observations blind = new([new("a:1", EndpointState.HasNoData)], null);
        Assert.That(new DoctorReport(blind, []).Exit, Is.EqualTo(9), "an ignored finding does not make it well");
    }

    [Test]
    public void Each_form_has_the_code_what_was_seen_and_the_fix()
    {
        Patient patient = new();
        patient["b"].Failure = "two\nlines";
        string fix = Checks.MemberFailed.Fix;

        Assert.That(
            Text(patient, OutputMode.Plain),
            Is.EqualTo(
                "critical: 3 of 3 members examined; 1 critical, 0 warnings, 0 notes\n"
                    + $"critical\tmember-failed\tb\tb has failed: two lines.\t{fix}\n"
            )
        );
        Assert.That(
            Text(patient, OutputMode.Table),
            Does.Match(@"west +b +follower +48.8 GiB +2 ms +80 ms +\+0 ms +200 MiB +100/10000 +265 days left\n")
                .And.Contain($"critical member-failed: A member has failed\n  b has failed: two lines.\n  Fix: {fix}\n")
        );

        JsonElement json = JsonElement.Parse(Text(patient, OutputMode.Json));
        JsonElement finding = json.GetProperty("findings")[0];
        Assert.That(json.GetProperty("result").GetString(), Is.EqualTo("critical"));
        Assert.That(
            ((string[])["code", "severity", "seen", "fix"]).Select(name => finding.GetProperty(name).GetString()),
            Is.EqualTo(new[] { "member-failed", "critical", "b has failed: two\nlines.", fix })
        );
        Assert.That(json.GetProperty("facts").GetProperty("members").GetArrayLength(), Is.EqualTo(3));
    }

    [Test]
    public void Facts_of_another_version_are_read_and_facts_of_another_form_are_not()
    {
        MemberReport? other = ReportJson.Read("""{"version":"9","new_fact":[1]}"""u8, ReportJson.Default.MemberReport);
        Assert.That((other!.Version, other.Members.Count, other.Alarms.Count), Is.EqualTo(("9", 0, 0)));
        Assert.That(ReportJson.Read("""{"members":null}"""), Is.Null);
        Assert.That(ReportJson.Read("""{"member_id":7}"""), Is.Null);
    }

    [Test]
    public async Task Explain_knows_the_codes()
    {
        Assert.That(
            (await CommandRun.OfAsync("explain", "disk-low")).Output,
            Is.EqualTo($"disk-low: {Checks.DiskLow.Title}\n{Checks.DiskLow.Cause}\nFix: {Checks.DiskLow.Fix}\n")
        );
        Assert.That((await CommandRun.OfAsync("explain")).Output, Does.Contain("\nlink-cut\t"));
        Assert.That((await CommandRun.OfAsync("explain", "link-cat")).Error, Does.Contain("did you mean link-cut?"));
    }

    [TestCase("--ignore", "disk-low,link-cat", "did you mean link-cut?")]
    [TestCase("--wait", "1m", "from 100ms to 15s")]
    public async Task A_wrong_option_is_refused(string option, string value, string hint)
    {
        CommandRun run = await CommandRun.OfAsync("doctor", option, value);
        Assert.That((run.Code, run.Output), Is.EqualTo((2, "")));
        Assert.That(run.Error, Does.Contain(hint));
    }

    [Test]
    public void The_page_of_findings_is_the_table_of_checks()
    {
        StringBuilder page = new(
            "# Findings of the doctor\n\nEach finding of [`loom doctor`](doctor.md) has a code that never changes. `loom explain CODE` shows the same text. Made from `Checks` in `Loom.AspNetCore/Doctor`.\n"
        );
        foreach (Check check in Checks.All)
        {
            page.Append("\n## " + $"{check.Code}\n\n**{check.Title}.** {check.Cause}\n\n**What to do:** {check.Fix}\n");
        }

        if (Environment.GetEnvironmentVariable("LOOM_RECORD") is { Length: > 0 } directory)
        {
            File.WriteAllText(Path.Combine(directory, "doctor-findings.md"), page.ToString());
        }

        Assert.That(Checks.All.Select(check => check.Code), Is.Unique);
        Assert.That(
            File.ReadAllText(Path.Combine(TestRun.Repository, "docs", "operate", "doctor-findings.md")),
            Is.EqualTo(page.ToString())
        );
    }

    private static DoctorReport Report(Observations seen) => new(seen, Diagnosis.Of(seen));

    private static string Text(Patient patient, OutputMode mode)
    {
        StringWriter text = new();
        Report(patient.Seen).Write(new DataWriter(text, mode, isTerminal: false));
        return text.ToString();
    }
}
