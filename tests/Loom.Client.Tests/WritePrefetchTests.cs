using Loom.TestNodes;
using static Loom.Client.Tests.Support.Steps;

namespace Loom.Client.Tests;

/// <summary>Goal: the writes of a transaction that must read first share their requests, and behave as if each read alone.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class WritePrefetchTests
{
    private readonly TestServer server = SharedServers.Follower;
    private LoomClient client = null!;
    private LoomMap<int, Note> notes = null!;

    [SetUp]
    public async Task ConnectAsync()
    {
        client = server.Connect();
        notes = client.Map<int, Note>(Guid.NewGuid().ToString("N"));
        await client.CommitAsync(t => t.Insert(notes, -1, new Note("first")));
    }

    [TearDown]
    public async Task CloseAsync() => await client.DisposeAsync();

    [TestCase(1, 2)]
    [TestCase(100, 3)]
    [TestCase(2500, 5)]
    public async Task Inserts_share_their_reads(int count, int requests)
    {
        Assert.That(await RequestsOfAsync(t => Insert(t, 0, count)), Is.EqualTo(requests));
        Assert.That(await notes.CountAsync(), Is.EqualTo(count + 1));
    }

    [Test]
    public async Task Updates_share_their_reads_and_each_sees_the_writes_before_it()
    {
        await client.CommitAsync(t => Insert(t, 0, 50));

        int requests = await RequestsOfAsync(t =>
            Task.WhenAll(
                Enumerable.Range(0, 100).Select(i => t.UpdateAsync(notes, i % 50, old => new(old!.Text + "!")))
            )
        );

        Assert.That(requests, Is.EqualTo(3));
        Assert.That(await notes.CountAsync(note => note.Text == "new!!"), Is.EqualTo(50));
    }

    [Test]
    public async Task Puts_of_objects_that_were_read_before_the_transaction_share_their_reads()
    {
        await client.CommitAsync(t => Insert(t, 0, 20));
        Note?[] read = await Task.WhenAll(Enumerable.Range(0, 20).Select(i => notes.GetAsync(i).AsTask()));

        int requests = await RequestsOfAsync(t =>
        {
            for (int i = 0; i < read.Length; i++)
            {
                t.Put(notes, i, read[i]!);
            }

            return Task.CompletedTask;
        });

        Assert.That(requests, Is.EqualTo(3));
    }

    [Test]
    public async Task One_key_that_exists_fails_all_inserts()
    {
        await notes.InsertAsync(70, new Note("old"));

        await RefusedAsync(LoomErrorCode.RecordExists, () => client.CommitAsync(t => Insert(t, 0, 100)));

        Assert.That(await notes.CountAsync(), Is.EqualTo(2));
    }

    [Test]
    public async Task A_key_that_appears_after_it_was_fetched_fails_all_inserts()
    {
        TaskCompletionSource read = new(TaskCreationOptions.RunContinuationsAsynchronously);
        TaskCompletionSource written = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Task commit = client.CommitAsync(async t =>
        {
            await Insert(t, 0, 100);
            await t.GetAsync(notes, 99);
            read.TrySetResult();
            await written.Task;
        });
        await read.Task;
        await notes.InsertAsync(70, new Note("old"));
        written.SetResult();

        await RefusedAsync(LoomErrorCode.RecordExists, () => commit);

        Assert.That(await notes.CountAsync(), Is.EqualTo(2));
    }

    [Test]
    public async Task An_insert_sees_the_earlier_writes_of_its_transaction()
    {
        await client.CommitAsync(t =>
        {
            t.Insert(notes, 1, new Note("new"));
            t.Delete(notes, -1);
            t.Insert(notes, -1, new Note("again"));
        });

        Assert.That((await notes.GetAsync(-1))!.Text, Is.EqualTo("again"));
        await RefusedAsync(LoomErrorCode.RecordExists, () => client.CommitAsync(async t =>
            {
                await Insert(t, 10, 10);
                t.Insert(notes, 15, new Note("twice"));
            }));
    }

    [Test]
    public async Task The_values_of_a_list_in_a_query_share_their_reads([Values] bool isIndexed)
    {
        notes = client.Map<int, Note>(notes.Name);
        await notes.AddIndex("text", note => note.Text).RebuildAsync();
        await client.CommitAsync(t => Insert(t, 0, 50));
        int[] keys = [.. Enumerable.Range(0, 300)];
        string[] texts = ["new", .. keys.Select(key => $"other {key}")];
        LoomQuery<int, Note> listed = isIndexed
            ? notes.Where(note => texts.Contains(note.Text))
            : notes.Where((key, _) => keys.Contains(key));

        int requests = await RequestsOfAsync(async t =>
            t.Put(notes, -1, new Note($"{(await t.Query(listed).ToListAsync()).Count}"))
        );

        Assert.That(requests, Is.LessThan(10));
        Assert.That(await notes.GetAsync(-1), Is.EqualTo(new Note("50")));
    }

    [Test]
    public async Task Records_that_are_too_large_for_one_response_are_fetched_in_several()
    {
        await Task.WhenAll(Enumerable.Range(0, 8).Select(i => notes.PutAsync(i, new Note(new('x', 700_000)))));

        await RequestsOfAsync(t =>
            Task.WhenAll(Enumerable.Range(0, 8).Select(i => t.UpdateAsync(notes, i, old => new($"{old!.Text.Length}"))))
        );

        Assert.That(await notes.CountAsync(note => note.Text == "700000"), Is.EqualTo(8));
    }

    private Task Insert(LoomTransaction t, int first, int count)
    {
        for (int i = first; i < first + count; i++)
        {
            t.Insert(notes, i, new Note("new"));
        }

        return Task.CompletedTask;
    }

    /// <summary>Commits a function whose first read gets its response only when all writes were made.</summary>
    private async Task<int> RequestsOfAsync(Func<LoomTransaction, Task> function)
    {
        TaskCompletionSource made = new(TaskCreationOptions.RunContinuationsAsynchronously);
        int before = server.Calls;
        server.Gate = made.Task;
        try
        {
            await client.CommitAsync(t =>
            {
                Task writes = function(t);
                made.TrySetResult();
                return writes;
            });
        }
        finally
        {
            made.TrySetResult();
        }

        return server.Calls - before;
    }

    internal sealed record Note(string Text);
}
