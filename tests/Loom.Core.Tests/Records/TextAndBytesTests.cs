using System.Text;
using Loom.Jobs;
using Loom.TestNodes;
using Loom.TestSupport;
using Microsoft.Extensions.Configuration;
using NUnit.Framework;

namespace Loom.Core.Tests.Records;

/// <summary>Text and bytes come back as they were written.</summary>
[OnEachStore]
internal sealed class TextAndBytesTests
{
    private static readonly byte[] Abc = [.. "abc"u8];

    [Test]
    public async Task Bytes_of_every_type_are_stored_as_they_are()
    {
        ILoomStore store = SuiteStore.Open();
        await store.PutAsync("a", Abc);
        await store.PutAsync("b", store.Local().Get("a")?.Value);
        await store.PutAsync("c", (Memory<byte>?)Abc);
        await store.PutAsync("d", (ArraySegment<byte>?)Abc);
        await store.PutAsync("e", (ReadOnlyMemory<byte>)Abc);

        foreach (string key in (string[])["a", "b", "c", "d", "e"])
        {
            Assert.That(store.Local().Get<byte[]>(key), Is.EqualTo(Abc), key);
            Assert.That(store.Local().Get<ReadOnlyMemory<byte>?>(key)?.ToArray(), Is.EqualTo(Abc), key);
        }
    }

    [TestCase("abc")]
    [TestCase("\"YWJj\"")]
    public async Task The_bytes_of_a_job_are_read_as_every_type_of_bytes(string stored)
    {
        ILoomStore store = SuiteStore.Open();
        JobQueue jobs = new(store, "q");
        byte[] payload = Encoding.UTF8.GetBytes(stored);
        await jobs.EnqueuePlainAsync(payload.AsMemory());
        await using ManualWorker worker = jobs.OpenManualWorker();
        JobContext job = await worker.NextAsync();
        await job.HeartbeatAsync(Abc);

        Assert.That(job.GetPayload<byte[]>(), Is.EqualTo(payload));
        Assert.That(job.GetPayload<ArraySegment<byte>>(), Is.EqualTo(payload));
        Assert.That(job.GetPayload<Memory<byte>>().ToArray(), Is.EqualTo(payload));
        Assert.That(job.Progress.ToArray(), Is.EqualTo(Abc));
    }

    [TestCase("\"33a64df5\"")]
    [TestCase("\"\"")]
    [TestCase("\"\\u0022a\\u0022\"")]
    [TestCase("\"Ann\" <a@b.c>, \"Bob\"")]
    [TestCase("\"\\ud800\"")]
    public async Task Text_in_quotes_is_the_same_on_every_path(string text)
    {
        ILoomStore store = SuiteStore.Open();
        Revision at = await store.PutAsync("c/k", text);

        Assert.That(store.Local().Get<byte[]>("c/k"), Is.EqualTo(Encoding.UTF8.GetBytes(text)));
        Assert.That(await store.UpdateAsync<string>("c/k", old => old), Is.EqualTo(text));
        Assert.That(await store.GetAsync<string>("c/k"), Is.EqualTo(text));
        await using IAsyncEnumerator<LoomChangeSet<string, string>> watch = store
            .WatchAsync<string>("c/k", at)
            .GetAsyncEnumerator();
        await watch.MoveNextAsync();
        Assert.That(watch.Current.Changes[0].Value, Is.EqualTo(text));
        Assert.That((await store.TransactAsync(t => t.When(Conditions.Value("c/k") == text))).Succeeded);
        using ConfigurationRoot configuration = (ConfigurationRoot)
            new ConfigurationBuilder().AddLoom(store, "c/").Build();
        Assert.That(configuration["k"], Is.EqualTo(text));
    }

    [Test]
    public async Task The_quotes_of_another_client_survive_an_update_that_changes_nothing_and_reach_the_configuration()
    {
        ILoomStore store = SuiteStore.Open();
        await store.PutAsync("c/k", "\"33a64df5\""u8.ToArray());

        await store.UpdateAsync<string>("c/k", old => old);
        await store.CommitAsync(async t => await t.UpdateAsync<string>("c/k", old => old));

        using ConfigurationRoot configuration = (ConfigurationRoot)
            new ConfigurationBuilder().AddLoom(store, "c/").Build();
        Assert.That(configuration["k"], Is.EqualTo("\"33a64df5\""));
        await store.UpdateAsync<string>("c/k", _ => "new");
        Assert.That(store.Local().Get<string>("c/k"), Is.EqualTo("new"));
    }

    [Test]
    public async Task A_cancellation_token_is_no_value()
    {
        ILoomStore store = SuiteStore.Open();
        Func<Task>[] calls =
        [
            async () => await store.PutAsync("k", CancellationToken.None),
            async () => await new JobQueue(store, "q").EnqueueAsync(CancellationToken.None),
            async () => await new JobQueue(store, "q").ScheduleAsync("s", "* * * * *", CancellationToken.None),
        ];

        foreach (Func<Task> call in calls)
        {
            Assert.That(() => call(), Throws.ArgumentException.With.Message.Contains("before the token"));
        }
    }

    [Test]
    [Needs(Need.OwnStore)]
    public void The_JSON_of_a_member_id_is_its_value()
    {
        ILoomSerializer<MemberId> json = LoomSerializer.Json<MemberId>();
        Assert.That(Encoding.UTF8.GetString(json.Serialize(new MemberId(7))), Is.EqualTo("""{"Value":7}"""));
        Assert.That(json.Deserialize("""{"Value":7,"IsNone":false}"""u8.ToArray()), Is.EqualTo(new MemberId(7)));
    }
}
