using Loom.AspNetCore.Records;
using Loom.Server.Configuration;
using Loom.Server.Hosting;
using Loom.Server.Tests.Cli;
using Loom.Store.Model;
using Loom.TestNodes;
using Loom.TestSupport;
using Microsoft.Extensions.Time.Testing;

namespace Loom.Server.Tests.Doctor;

/// <summary>Goal: the doctor of a real member says what is wrong with an index, and its advice leads to the details.</summary>
[TestFixture]
internal sealed class IndexSightTests
{
    private static readonly MapKeys Keys = new("users");
    private static readonly IndexDefinition Email = new(
        "email",
        "string",
        IsUnique: true,
        new([new(TermKind.Key) { Form = "string" }])
    );

    private string directory = null!;

    [SetUp]
    public void CreateDirectory() => directory = Directory.CreateTempSubdirectory("loom-indexes-seen-").FullName;

    [TearDown]
    public void DeleteDirectory() => Directory.Delete(directory, recursive: true);

    [Test]
    [Category(Tier.Slow)]
    public async Task An_unbuilt_index_an_unused_one_and_duplicates_are_found()
    {
        LoomOptions options = new() { DataDirectory = directory };
        await using LoomStore store = await LoomStore.OpenAsync(options);
        string url = $"http://127.0.0.1:{FreePorts.Take()}";
        ServeSettings settings = new() { ListenClientUrls = [url], Store = options };
        await using NodeServer server = await NodeServer.StartAsync(
            Task.FromResult<ILoomReplica>(store),
            settings,
            null
        );

        await store.PutAsync(new PutOperation(Keys.Definition(Email.Id), Email.Write()));
        await DoctorRun.UntilAsync(run => run.Names("index-not-built"), "--endpoints", url);

        await store.PutAsync(new PutOperation(Keys.State(Email.Id, MapKeys.Built), default));
        await store.PutAsync(new PutOperation(Keys.State(Email.Id, MapKeys.Duplicates), "bob@x: 1, 2"u8.ToArray()));
        await store.PutAsync("users/.processes/1", "");
        CommandRun found = (
            await DoctorRun.UntilAsync(run => run.Names("index-unused", "index-duplicates"), "--endpoints", url)
        ).Run;
        Assert.That(found.Output, Does.Not.Contain("bob@x"), "It goes into bug reports.");
        Assert.That(
            await Advice.FollowAsync(found.Output, "loom map indexes MAP", url, ("MAP", "users")),
            Does.Contain("duplicates\tbob@x: 1, 2\n")
        );

        await Advice.FollowAsync(
            found.Output,
            "loom map drop-index MAP INDEX",
            url,
            ("MAP", "users"),
            ("INDEX", "email")
        );
        await DoctorRun.UntilAsync(run => run.Facts is { Indexes: [], HasUnseenMaps: false }, "--endpoints", url);
    }

    [Test]
    public async Task The_age_of_a_fault_counts_from_the_first_survey_that_saw_it()
    {
        FakeTimeProvider time = new();
        await using LoomStore store = ImmediateNode.OpenStore();
        await store.PutAsync(new PutOperation(Keys.Definition(Email.Id), Email.Write()));
        Assert.That(await AgeAsync(), Is.Zero);
        time.Advance(TimeSpan.FromSeconds(7));
        Assert.That(await AgeAsync(), Is.EqualTo(7));

        await store.DeleteAsync(Keys.IndexStates);
        await store.PutAsync(new PutOperation(Keys.Definition(Email.Id), Email.Write()));
        Assert.That(await AgeAsync(), Is.Zero);

        async Task<double> AgeAsync() =>
            (await IndexSurvey.OfAsync(store, time, default)).Indexes.Single().UnchangedSeconds;
    }
}
