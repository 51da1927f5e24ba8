using System.Text;
using Loom.Core.Model;
using Loom.Raft;
using Loom.Raft.DataDirectory;
using Loom.Raft.Log;
using Loom.Raft.Platform;
using Loom.Store.Commands;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests;

/// <summary>
/// A store opens a directory that another build has left in a crash (rule L13). A copy of an open store is that crash, and
/// a changed mark is that build.
/// </summary>
[Category(Tier.Slow)]
internal sealed class OtherBuildTests
{
    private const string Writer = "Loom 7.7.7 on .NET 99";
    private string root = "";
    private ulong cluster;

    private string Data => Path.Combine(root, "crashed");

    private string MarkFile => Path.Combine(Data, "raft", AppliedMark.FileName);

    [SetUp]
    public void CreateRoot() => root = Directory.CreateTempSubdirectory("loom-build-").FullName;

    [TearDown]
    public void DeleteRoot() => Directory.Delete(root, recursive: true);

    [Test]
    public async Task A_replay_with_the_same_hash_opens_with_all_data([Values] bool hasCheckpoint)
    {
        await CrashAsync(hasCheckpoint);
        ChangeMark(mark => mark with { BuildId = 1, Writer = Writer });

        Assert.That(LoomDirectory.Verify(Data).WouldStart, Is.True);
        await AssertOpensAsync();
    }

    [Test]
    public async Task A_replay_with_another_hash_is_refused_with_its_writer_and_changes_no_file(
        [Values] bool hasCheckpoint
    )
    {
        await CrashAsync(hasCheckpoint);
        ChangeMark(mark => mark with { Hash = mark.Hash + 1, BuildId = 1, Writer = Writer });

        string reason = $"was written by {Writer}";
        List<string> before = MemberFiles.Describe(Data);
        await Assert.ThatAsync(OpenAsync, ErrorCode.IsThrown(LoomErrorCode.CannotOpen).And.Message.Contains(reason));
        AssertToolsSay(reason);
        Assert.That(MemberFiles.Describe(Data), Is.EqualTo(before));
    }

    [Test]
    public async Task The_same_build_refuses_another_hash_until_the_operator_deletes_the_mark()
    {
        await CrashAsync(hasCheckpoint: true);
        ChangeMark(mark => mark with { Hash = mark.Hash + 1 });

        // The second start shows that the first has neither replaced the mark nor saved its state.
        for (int start = 0; start < 2; start++)
        {
            await Assert.ThatAsync(
                OpenAsync,
                ErrorCode.IsThrown(LoomErrorCode.CannotOpen).And.Message.Contains($"delete {MarkFile}")
            );
        }

        AssertToolsSay($"delete {MarkFile}");
        File.Delete(MarkFile);
        await AssertOpensAsync();
    }

    [TestCase("damaged")]
    [TestCase("empty")]
    [TestCase("of another cluster")]
    [TestCase("of another term")]
    [TestCase("ahead of the log")]
    public async Task A_mark_that_says_nothing_about_this_log_is_ignored(string fault)
    {
        await CrashAsync(hasCheckpoint: false);
        ChangeMark(mark => mark with { Hash = mark.Hash + 1, BuildId = 1 });
        byte[] bytes = File.ReadAllBytes(MarkFile);
        switch (fault)
        {
            case "damaged":
                bytes[^1] ^= 1;
                File.WriteAllBytes(MarkFile, bytes);
                break;
            case "empty":
                File.WriteAllBytes(MarkFile, []);
                break;
            case "of another cluster":
                ChangeMark(mark => mark with { ClusterId = 1 });
                break;
            case "of another term":
                ChangeMark(mark => mark with { Term = mark.Term + 1 });
                break;
            default:
                ChangeMark(mark => mark with { Index = mark.Index + 1000 });
                break;
        }

        await AssertOpensAsync();
    }

    [Test]
    public async Task A_log_from_before_the_first_release_is_refused_by_its_definition_of_an_index()
    {
        const string Reason = "older than Loom 0.9";
        await CrashWithoutHashAsync("""{"Name":"day","Selector":{"Parts":[{"Kind":"Member","Value":"Sunday"}]}}""");

        List<string> before = MemberFiles.Describe(Data);
        await Assert.ThatAsync(OpenAsync, ErrorCode.IsThrown(LoomErrorCode.CannotOpen).And.Message.Contains(Reason));
        Assert.That(
            () => LoomDirectory.Verify(Data),
            ErrorCode.IsThrown(LoomErrorCode.CannotOpen).And.Message.Contains(Reason)
        );
        Assert.That(
            () => LoomRecovery.Examine(Data),
            ErrorCode.IsThrown(LoomErrorCode.CannotOpen).And.Message.Contains(Reason)
        );
        Assert.That(MemberFiles.Describe(Data), Is.EqualTo(before));
    }

    [Test]
    public async Task A_log_of_the_first_release_opens_although_that_has_refused_a_definition()
    {
        await CrashWithoutHashAsync("""{"Name":"day","Selector":{"Parts":[{"Kind":"Member","Value":"j:0"}]}}""");

        await AssertOpensAsync();
    }

    /// <summary>Leaves a directory as Loom 0.9 and earlier builds do, whose log has a definition that apply refuses.</summary>
    private async Task CrashWithoutHashAsync(string definition)
    {
        IndexOperation define = new(IndexAction.Define, "stock"u8.ToArray(), "day:n291c8bad"u8.ToArray())
        {
            Text = Encoding.UTF8.GetBytes(definition),
        };
        await CrashAsync(hasCheckpoint: false, store =>
            Assert.ThatAsync(
                async () => await store.Replica.ProposeAsync(new TransactionCommand(new([], [define], [])), default),
                ErrorCode.IsThrown(LoomErrorCode.InvalidRequest)
            )
        );
        File.Delete(MarkFile);
        File.Delete(Path.Combine(Data, VersionFile.FileName));
    }

    private async Task CrashAsync(bool hasCheckpoint, Func<LoomStore, Task>? more = null)
    {
        LoomOptions live = new() { DataDirectory = Path.Combine(root, "live") };
        if (hasCheckpoint)
        {
            await using LoomStore first = await LoomStore.OpenAsync(live);
            await first.PutAsync("early", 1);
        }

        await using LoomStore store = await LoomStore.OpenAsync(live);
        await (more?.Invoke(store) ?? Task.CompletedTask);
        await store.IncrementAsync("count", 41);
        await store.IncrementAsync("count");
        cluster = store.Status.Raft.ClusterId;
        MemberFiles.Copy(live.DataDirectory, Data);
    }

    private void ChangeMark(Func<AppliedMark, AppliedMark> change)
    {
        WireWriter bytes = new();
        change(AppliedMark.Read(PosixFileSystem.ReadOnly, Path.Combine(Data, "raft"), cluster)!.Value).Encode(bytes);
        File.WriteAllBytes(MarkFile, bytes.Written);
    }

    private async Task<LoomStore> OpenAsync() => await LoomStore.OpenAsync(new LoomOptions { DataDirectory = Data });

    private async Task AssertOpensAsync()
    {
        await using LoomStore store = await OpenAsync();
        Assert.That(await store.GetAsync<long>("count"), Is.EqualTo(42));
    }

    private void AssertToolsSay(string reason)
    {
        LoomDirectoryReport report = LoomDirectory.Verify(Data);
        Assert.That(report.WouldStart, Is.False);
        Assert.That(report.Start, Does.Contain(reason));
        Assert.That(report.Damage, Is.Empty);
        Assert.That(LoomRecovery.Examine(Data).Problem, Does.Contain(reason));
    }
}
