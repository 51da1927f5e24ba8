using System.IO.Compression;
using Loom.Testing;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios.Versions;

/// <summary>This build opens the files of each release, and speaks its messages. README.md says what to do if not.</summary>
[Category(Tier.Slow)]
internal sealed class GoldenFileTests
{
    public const string WriteCommand = "write-golden";

    private const string Advice = "A released version depends on this. See tests/Loom.Scenarios/Versions/README.md.";

    private static string Folder => Path.Combine(TestRun.Repository, "tests", "Loom.Scenarios", "Versions", "Golden");

    private static IEnumerable<string> Releases => new DirectoryInfo(Folder).GetDirectories().Select(one => one.Name);

    [Test]
    public async Task The_application_goes_on_from_the_files_of_a_release(
        [ValueSource(nameof(Releases))] string release,
        [Values("data", "archive", "single.backup")] string source
    )
    {
        using ClusterLayout place = ClusterLayout.OfVoters(1);
        await ZipFile.ExtractToDirectoryAsync(Path.Combine(Folder, release, "files.zip"), place.Root);
        LoomOptions options = GoldenShop.OptionsIn(place.Root, source == "data" ? source : "restored");
        if (source != "data")
        {
            options.BackupDirectory = place.DirectoryOf("new-archive");
            await LoomBackup.RestoreAsync(Path.Combine(place.Root, source), options);
        }

        await using (LoomStore store = await LoomStore.OpenAsync(options))
        {
            await store.Maintenance.ResumeAfterRestoreAsync();
            await GoldenShop.ContinueAsync(store);
        }

        // The directory and the archive now have parts of both builds.
        await using LoomStore again = await LoomStore.OpenAsync(options);
        Revision last = await again.PutAsync("last", 1);
        DateTimeOffset written = DateTimeOffset.UtcNow;
        await Wait.UntilAsync(() => again.Replica.Archive is { From: not null } archive && archive.Until > written);
        LoomBackupReport restored = await LoomBackup.TestRestoreAsync(
            options.BackupDirectory,
            LoomBackupKeys.Load(options.BackupKeyFile)
        );
        Assert.That(restored.Revision, Is.GreaterThanOrEqualTo(last));
        Assert.That(await again.GetAsync<long>("visits"), Is.EqualTo(42));
    }

    [TestCaseSource(nameof(Releases))]
    public void Messages_between_members_keep_their_bytes(string release) =>
        Assert.That(LinesOf(release, "peer-messages.txt").Except(GoldenPeerMessages.Lines()), Is.Empty, Advice);

    [TestCaseSource(nameof(Releases))]
    public void Calls_between_members_keep_their_bytes(string release) =>
        AssertNone(LinesOf(release, "peer-calls.txt").Except(GoldenPeerCalls.Lines()));

    [TestCaseSource(nameof(Releases))]
    public void Each_stored_field_of_a_job_keeps_its_bytes(string release) =>
        AssertNone(LinesOf(release, "job-bytes.txt").Except(GoldenJobBytes.Lines()));

    [TestCaseSource(nameof(Releases))]
    public async Task The_same_jobs_are_stored_with_the_same_values(string release)
    {
        await using LoomTestStore test = new(start: GoldenJobs.Start)
        {
            ReplaysAfterEachStep = false,
            RunsTransactionsTwice = false,
        };
        await new GoldenJobs(test).MakeAsync();
        AssertNone((await GoldenJobFields.ReadAsync(test)).DifferencesFrom(LinesOf(release, "job-fields.txt")));
    }

    [TestCaseSource(nameof(Releases))]
    public async Task The_jobs_of_a_release_look_and_run_the_same(string release)
    {
        GoldenFacts seen = await GoldenJobRun.ObserveAsync(LinesOf(release, "job-pairs.txt"));
        AssertNone(seen.DifferencesFrom(LinesOf(release, "job-runs.txt")));
    }

    [TestCaseSource(nameof(Releases))]
    public async Task A_client_of_a_release_gets_the_responses_that_it_knows(string release)
    {
        Assert.That(LinesOf(release, "client-schema.txt").Except(GoldenClientMessages.Schema()), Is.Empty, Advice);
        string[] calls = LinesOf(release, "client-calls.txt");
        Assert.That(await GoldenClientMessages.ReplayAsync(calls), Is.EqualTo(calls), Advice);
    }

    [Test]
    [Category(Tier.Full)]
    public async Task The_next_release_can_write_its_files_once()
    {
        using ClusterLayout place = ClusterLayout.OfVoters(1);
        string release = place.DirectoryOf("next");

        Assert.That(await WriteAsync(release), Is.Zero);
        await The_application_goes_on_from_the_files_of_a_release(release, "data");
        await The_jobs_of_a_release_look_and_run_the_same(release);
        Assert.That(await WriteAsync(release), Is.EqualTo(1));
    }

    /// <summary>Writes the files of a release, given as its version or as an absolute path. Returns an exit code.</summary>
    internal static async Task<int> WriteAsync(string release)
    {
        string folder = Path.Combine(Folder, release);
        if (Directory.Exists(folder))
        {
            Console.WriteLine($"{folder} exists, and was not changed. Delete it only if that version is not released.");
            return 1;
        }

        Directory.CreateDirectory(folder);
        await GoldenShop.WriteAsync(Path.Combine(folder, "files.zip"));
        await File.WriteAllLinesAsync(Path.Combine(folder, "peer-messages.txt"), GoldenPeerMessages.Lines());
        await File.WriteAllLinesAsync(Path.Combine(folder, "client-schema.txt"), GoldenClientMessages.Schema());
        await File.WriteAllLinesAsync(
            Path.Combine(folder, "client-calls.txt"),
            await GoldenClientMessages.ReplayAsync(GoldenClientMessages.Requests())
        );
        await File.WriteAllLinesAsync(Path.Combine(folder, "peer-calls.txt"), GoldenPeerCalls.Lines());
        await WriteJobsAsync(folder);
        return 0;
    }

    private static async Task WriteJobsAsync(string folder)
    {
        await using LoomTestStore test = new(start: GoldenJobs.Start)
        {
            ReplaysAfterEachStep = false,
            RunsTransactionsTwice = false,
        };
        await new GoldenJobs(test).MakeAsync();
        string[] pairs = await GoldenPairs.SaveAsync(test);
        await File.WriteAllLinesAsync(Path.Combine(folder, "job-bytes.txt"), GoldenJobBytes.Lines());
        await File.WriteAllLinesAsync(Path.Combine(folder, "job-pairs.txt"), pairs);
        await File.WriteAllLinesAsync(
            Path.Combine(folder, "job-fields.txt"),
            (await GoldenJobFields.ReadAsync(test)).Lines
        );
        await File.WriteAllLinesAsync(
            Path.Combine(folder, "job-runs.txt"),
            (await GoldenJobRun.ObserveAsync(pairs)).Lines
        );
    }

    // NUnit would show only the first ten items of a collection.
    private static void AssertNone(IEnumerable<string> differences)
    {
        if (string.Join('\n', differences) is { Length: > 0 } text)
        {
            Assert.Fail($"{Advice}\n{text}");
        }
    }

    private static string[] LinesOf(string release, string file) =>
        File.ReadAllLines(Path.Combine(Folder, release, file));
}
