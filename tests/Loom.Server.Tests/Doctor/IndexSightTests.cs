using Loom.AspNetCore.Records;
using Loom.Server.Configuration;
using Loom.Server.Hosting;
using Loom.Server.Tests.Cli;
using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Doctor;

/// <summary>Goal: the doctor of a real member says what is wrong with an index, and its advice leads to the details.</summary>
[TestFixture]
[Category(Tier.Slow)]
internal sealed class IndexSightTests
{
    private string directory = null!;
    private string url = null!;
    private LoomStore store = null!;
    private NodeServer server = null!;
    private LoomMap<string, Customer> users = null!;
    private LoomIndex byEmail = null!;

    [SetUp]
    public async Task StartAsync()
    {
        directory = Directory.CreateTempSubdirectory("loom-indexes-seen-").FullName;
        LoomOptions options = new() { DataDirectory = directory };
        store = await LoomStore.OpenAsync(options);
        url = $"http://127.0.0.1:{FreePorts.Take()}";
        ServeSettings settings = new() { ListenClientUrls = [url], Store = options };
        server = await NodeServer.StartAsync(Task.FromResult<ILoomReplica>(store), settings, null);
        users = new(store, "users");
        byEmail = users.AddIndex("email", user => user.Email, unique: true);
    }

    [TearDown]
    public async Task StopAsync()
    {
        await server.DisposeAsync();
        await store.DisposeAsync();
        Directory.Delete(directory, recursive: true);
    }

    [Test]
    public async Task Duplicates_are_found_and_listed()
    {
        await store.PutAsync("users/r/bob", new Customer("Bob", "bob@x"));
        await store.PutAsync("users/r/rob", new Customer("Rob", "bob@x"));
        await Assert.ThatAsync(() => byEmail.RebuildAsync(), ErrorCode.IsThrown(LoomErrorCode.UniqueViolation));

        string found = await UntilFoundAsync("index-duplicates");
        Assert.That(found, Does.Not.Contain("bob"), "It goes into bug reports.");
        Assert.That(await FollowAsync(found, "loom map indexes MAP"), Does.Contain("duplicates\tbob and rob\n"));

        await MapAsync("del", "users", "rob");
        await UntilWellAsync();
    }

    [Test]
    public async Task An_index_recovers_when_its_records_of_unknown_value_are_corrected_as_advised()
    {
        await store.PutAsync("users/r/ann", new Customer("Ann", "ann@x"));
        Revision bob = await store.PutAsync("users/r/bob", """{"Name":"Bob","Email":7}""");
        await store.PutAsync("users/r/cy", "no JSON");
        await Assert.ThatAsync(() => byEmail.RebuildAsync(), ErrorCode.IsThrown(LoomErrorCode.IndexNotBuilt));

        string details = await FollowAsync(await UntilFoundAsync("index-not-built"), "loom map indexes MAP");
        Assert.That(details, Does.Match("not usable\n.*bob and cy.*loom map put.*loom map del"));
        Assert.That((await MapAsync("list", "-o", "json")).Output, Does.Contain("2 records"));
        CommandRun partial = await MapAsync("find", "users", "--where", "Email == 'ann@x'");
        Assert.That((partial.Code, partial.Output.Split('\t')[0]), Is.EqualTo((8, "ann")), partial.Error);

        await MapAsync("put", "users", "bob", """{"Name":"Bob","Email":"bob@x"}""", "--if-revision", $"{bob.Number}");
        await MapAsync("del", "users", "cy");
        await UntilWellAsync();
        QueryExplanation found = await users.Where(user => user.Email == "bob@x").ExplainAsync();
        Assert.That((found.IndexName, found.RecordsUsed), Is.EqualTo(("email", 1L)));
    }

    [Test]
    public async Task An_index_is_unused_after_a_week_and_is_dropped_as_advised()
    {
        await users.PutAsync("ann", new("Ann", "ann@x"));
        await Wait.UntilAsync(() => store.IndexesOf("users").Single().UsedAt > 0);
        DateTimeOffset now = DateTimeOffset.UtcNow;

        Assert.That(await IndexSurvey.OfAsync(store, now.AddDays(6), default), Is.Empty);
        Assert.That((await IndexSurvey.OfAsync(store, now.AddDays(8), default)).Single().IsUnused, Is.True);

        await FollowAsync(Loom.AspNetCore.Doctor.Checks.IndexUnused.Fix, "loom map drop-index MAP INDEX");
        Assert.That(await IndexSurvey.OfAsync(store, now.AddDays(8), default), Is.Empty);
    }

    private async Task<string> UntilFoundAsync(string check) =>
        (await DoctorRun.UntilAsync(run => run.Names(check), "--endpoints", url)).Run.Output;

    private async Task UntilWellAsync() =>
        await DoctorRun.UntilAsync(run => run.Facts is { Indexes: [] }, "--endpoints", url);

    private Task<string> FollowAsync(string message, string command) =>
        Advice.FollowAsync(message, command, url, ("MAP", "users"), ("INDEX", "email"));

    private Task<CommandRun> MapAsync(params string[] words) =>
        CommandRun.OfAsync(["--endpoints", url, "--timeout", "60s", "map", .. words]);
}
