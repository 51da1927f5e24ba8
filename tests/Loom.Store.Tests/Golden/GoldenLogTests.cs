using System.Text.RegularExpressions;
using Loom.Core.Model;
using Loom.Store.Commands;
using Loom.Store.State;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Golden;

/// <summary>
/// Goal: this build applies each entry as earlier builds did, so that they can share a cluster (rule T4). Method: it
/// replays the bytes that those builds have written, and compares each result. README.md says what to do if one differs.
/// </summary>
internal sealed partial class GoldenLogTests
{
    private const string Advice =
        "This build applies an entry differently than an earlier one, so a cluster with both would lose acknowledged writes. "
        + "Do not edit the file. Keep the old behaviour, and put the new one behind a new feature level (StagedView.Level). "
        + "tests/Loom.Store.Tests/Golden/README.md has the steps.";

    // The decoder stops these before any rule.
    private static readonly string[] NotInLogs = ["InvalidSort", "FeatureNotSupported", "PermissionNotGiven"];

    private static string Folder => GoldenFolders.Root;

    private static IEnumerable<string> Names => GoldenFolders.InForce().Keys;

    private static IEnumerable<string> Files =>
        Directory
            .EnumerateFiles(Folder, "*.txt", SearchOption.AllDirectories)
            .Select(file => Path.GetRelativePath(Folder, file))
            .Order(StringComparer.Ordinal);

    [Test]
    [Category(Tier.Slow)]
    public void Each_entry_has_the_result_that_it_always_had(
        [ValueSource(nameof(Files))] string file,
        [Values] bool callerWaits
    )
    {
        using GoldenLog log = new();
        foreach (GoldenEntry entry in File.ReadLines(Path.Combine(Folder, file)).Select(GoldenEntry.Parse))
        {
            log.Time = entry.ClusterTime;
            string result = log.Apply(entry.Payload, callerWaits);
            Assert.That(result, Is.EqualTo(entry.Result), $"{file}, line {log.Entries.Count}. {Advice}");
        }
    }

    [Test]
    [Category(Tier.Slow)]
    public void The_latest_level_keeps_each_result_for_which_it_has_no_log_of_its_own(
        [ValueSource(nameof(Names))] string name
    ) =>
        Assert.That(
            GoldenFolders.DifferenceAtLatestLevel(GoldenFolders.InForce()[name]),
            Is.Null,
            "If the latest level changes this rule on purpose, write its log as tests/Loom.Store.Tests/Golden/README.md says."
        );

    [Test]
    public void The_newest_level_has_each_command_and_each_refusal()
    {
        const string Fix = "Add a script for it, as tests/Loom.Store.Tests/Golden/README.md says.";
        string[][] lines =
        [
            .. GoldenFolders.InForce().Values.SelectMany(File.ReadLines).Select(line => line.Split(' ')),
        ];
        string sources = Path.Combine(TestRun.Repository, "src");
        string[] refusals =
        [
            .. Directory
                .EnumerateFiles(Path.Combine(sources, "Loom.Store", "Rules"))
                .Append(Path.Combine(sources, "Loom.Core", "Model", "Operations", "OperationChecks.cs"))
                .SelectMany(file => ErrorCodes().Matches(File.ReadAllText(file)))
                .Select(match => match.Value),
        ];

        Assert.That(refusals, Is.SupersetOf(NotInLogs), "the search finds the refusals");
        Assert.That(refusals.Except(NotInLogs).Except(lines.Select(words => words[1])), Is.Empty, Fix);
        Assert.That(
            Enum.GetNames<CommandKind>().Except(lines.Where(words => words[1] == "Applied").Select(words => words[0])),
            Is.Empty,
            Fix
        );
    }

    [TestCase(LeaseTable.MaxForTimeToLive, 450_000)]
    [TestCase(LeaseTable.ReservedLeases, 50_000)]
    [TestCase(LeaseTable.MaxOwners, 10_000)]
    [TestCase(OperationLimits.MaxNesting, 128)]
    public void A_limit_that_no_log_reaches_stays_as_it_is(int limit, int pinned) =>
        Assert.That(limit, Is.EqualTo(pinned), Advice);

    [Test]
    public void The_indexes_of_the_scripts_use_each_kind_of_term()
    {
        // The selector of each index loops over the record.
        IEnumerable<TermKind> unused = Enum.GetValues<TermKind>()
            .Where(kind => !GoldenIndexes.Terms().Any(term => term.Has(one => one.Kind == kind)));

        Assert.That(unused, Is.EqualTo([TermKind.Record]));
    }

    /// <summary>
    /// With LOOM_WRITE_GOLDEN=1, this writes the log of each script that is new, or has another result at the latest level.
    /// It never replaces a file.
    /// </summary>
    [Test]
    public void Each_script_has_its_file()
    {
        bool writes = Environment.GetEnvironmentVariable("LOOM_WRITE_GOLDEN") == "1";
        SortedDictionary<string, string> inherited = GoldenFolders.InForce();
        foreach ((string name, Action<GoldenLog> script) in GoldenScripts.All)
        {
            string path = Path.Combine(GoldenFolders.Latest, name + ".txt");
            if (
                writes
                && !File.Exists(path)
                && (
                    !inherited.TryGetValue(name, out string? old)
                    || GoldenFolders.DifferenceAtLatestLevel(old) is not null
                )
            )
            {
                using GoldenLog log = new();
                script(log);
                Directory.CreateDirectory(GoldenFolders.Latest);
                File.WriteAllLines(path, log.Entries.Select(entry => entry.ToString()));
            }
        }

        Assert.That(
            GoldenScripts.All.Select(script => script.Item1).Except(GoldenFolders.InForce().Keys),
            Is.Empty,
            "To write them, run this test with LOOM_WRITE_GOLDEN=1."
        );
    }

    [GeneratedRegex(@"(?<=LoomErrorCode\.)\w+")]
    private static partial Regex ErrorCodes();
}
