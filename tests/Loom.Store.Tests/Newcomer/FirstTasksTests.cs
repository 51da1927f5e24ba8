using Loom.Testing;
using Loom.TestSupport;
using NUnit.Framework;
using FirstTasks = global::Newcomer.FirstTasks;

namespace Loom.Store.Tests.Newcomer;

/// <summary>Runs a newcomer's ten tasks against a store on disk, and the unknown outcome against a cluster that is cut.</summary>
[Category(Tier.Slow)]
internal sealed class FirstTasksTests
{
    private string directory = null!;
    private LoomStore store = null!;
    private CancellationTokenSource limit = null!;
    private FirstTasks tasks = null!;

    [SetUp]
    public async Task OpenAsync()
    {
        directory = Directory.CreateTempSubdirectory("loom-first-").FullName;
        InitialMember self = new("east1", "east", MemberRole.Voter, [$"http://127.0.0.1:{FreePorts.Take()}"]);
        store = await LoomStore.OpenAsync(
            new LoomOptions
            {
                Name = self.Name,
                DataDirectory = directory,
                InitialCluster = [self],
            }
        );
        limit = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        tasks = new FirstTasks(store, limit.Token);
    }

    [TearDown]
    public async Task CloseAsync()
    {
        limit.Dispose();
        await store.DisposeAsync();
        Directory.Delete(directory, recursive: true);
    }

    [Test]
    public void The_tasks_name_no_other_namespace()
    {
        string[] lines = File.ReadAllLines(
            Path.Combine(TestRun.Repository, "tests/Loom.Store.Tests/Newcomer/FirstTasks.cs")
        );
        Assert.That(
            lines.Where(line =>
                line.StartsWith("using ", StringComparison.Ordinal) || line.Contains("Loom.", StringComparison.Ordinal)
            ),
            Is.EqualTo(["using Loom;"])
        );
    }

    [Test]
    public async Task Put_get_and_delete()
    {
        await tasks.PutAsync();
        Assert.That(await tasks.GetAsync(), Is.EqualTo("hello"));
        Assert.That((await tasks.DeleteAsync(), await tasks.DeleteAsync()), Is.EqualTo((true, false)));
        Assert.That(await tasks.GetAsync(), Is.Null);
    }

    [Test]
    public async Task A_watch_from_a_revision()
    {
        await tasks.PutAsync();
        Assert.That((await tasks.WatchAsync()).KeyValue, Is.EqualTo(store.Get("greeting")));
    }

    [Test]
    public async Task A_transaction_with_a_condition()
    {
        Revision at = await tasks.PutAsync();
        Assert.That((await tasks.ReplaceAsync(at), await tasks.ReplaceAsync(at)), Is.EqualTo((true, false)));
        Assert.That(await tasks.GetAsync(), Is.EqualTo("hi"));
    }

    [Test]
    public async Task A_lease() => Assert.That(await tasks.LeaseAsync(), Is.EqualTo((true, false)));

    [Test]
    public async Task A_lock()
    {
        Assert.That(await tasks.LockAsync(), Is.EqualTo("locked"));
        Assert.That(await tasks.GetAsync(), Is.EqualTo("locked"));
    }

    [Test]
    public async Task A_watch_from_now() => Assert.That(await tasks.WatchFromNowAsync(), Is.EqualTo(["now", "now"]));

    [Test]
    public async Task A_job() => Assert.That(await tasks.JobAsync(), Is.EqualTo("ann@example.com"));

    [Test]
    public async Task A_change_of_members()
    {
        await tasks.AddMemberAsync();
        Assert.That(store.Cluster.Members, Has.Count.EqualTo(2));
        await tasks.RemoveMemberAsync();
        Assert.That(store.Cluster.Members.Single().Name, Is.EqualTo("east1"));
    }

    [Test]
    public async Task An_unknown_outcome()
    {
        await using LoomTestCluster cluster = new();
        cluster.CutDuringNextWrite("south");
        Task<int> insert = new FirstTasks(cluster["south"], limit.Token).InsertOnceAsync(() =>
        {
            cluster.Heal();
            return cluster.AdvanceAsync(TimeSpan.FromSeconds(5));
        });

        Assert.That(await insert, Is.EqualTo(1));
        Assert.That((await cluster["east"].GetAsync("order/1"))!.Version, Is.EqualTo(1));
    }
}
