using Loom.Core.Tests.Records;
using Loom.Jobs;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Reads;

/// <summary>
/// G7: a read by a lease waits only for its own keys. A call that is made of several reads must still see each
/// acknowledged write.
/// </summary>
internal sealed class ReadsByLeaseTests
{
    private static readonly Dictionary<string, Func<LoomStore, Task<object?>>> Reads = new()
    {
        ["a key"] = async store => await store.GetAsync<int>("b"),
        ["a range"] = async store => (await store.RangeAsync(KeyRange.Prefix("people/"))).TotalCount,
        ["a record of a map"] = async store => await new People(store).Map.GetAsync(30),
        ["the records of a map"] = async store => await new People(store).Map.Select((key, _) => key).ToListAsync(),
        ["the records of an index"] = async store =>
            (await new People(store).Map.OrderBy(user => user.Email).ToListAsync()).Sum(user => user.Notes.Length),
        ["a commit that follows a pointer"] = async store =>
        {
            int value = 0;
            await store.CommitAsync(async t => value = await FollowAsync(t));
            return value;
        },
        ["a commit that throws behind a pointer"] = async store =>
        {
            try
            {
                await store.CommitAsync(async t =>
                {
                    if (await FollowAsync(t) is > 1 and int value)
                    {
                        throw new InvalidDataException($"{value}");
                    }
                });
                return null;
            }
            catch (InvalidDataException exception)
            {
                return exception.Message;
            }
        },
        ["a job"] = async store => (await Mail(store).GetAsync("ann"))?.Info.State,
        ["all jobs"] = async store => await JobsAsync(store, null),
        ["the jobs that wait"] = async store => await JobsAsync(store, JobState.Waiting),
        ["the cancelled jobs"] = async store => await JobsAsync(store, JobState.Cancelled),
        ["the names of queues"] = async store => await JobQueue.ListNamesAsync(store),
        ["the leases"] = async store => (await store.Leases.ListAsync()).Ids,
    };

    private static readonly Func<LoomStore, Task>[] Writes =
    [
        async store =>
        {
            await store.PutAsync("pointer", "b");
            await store.PutAsync("b", 3);
        },
        async store => await new People(store).Map.PutAsync(30, new User("u30", 1, new string('y', 700))),
        async store => await new People(store).Map.DeleteAsync(20),
        async store => await Mail(store).EnqueuePlainAsync("text", new JobOptions { Id = "ann" }),
        async store => await Mail(store).CancelAsync("ann"),
        async store => await Mail(store).RemoveAsync("ann"),
        async store => await store.PutAsync("b", 4, TimeSpan.FromHours(1)),
        async store => await store.Leases.RevokeAsync((await store.Leases.ListAsync()).Ids.Single()),
    ];

    private static IEnumerable<string> Kinds => Reads.Keys;

    [Test]
    public async Task A_holder_reads_what_the_leader_reads_after_each_write([ValueSource(nameof(Kinds))] string kind)
    {
        await using LaggingHolder cluster = new();
        await People.FillAsync(cluster.Leader);
        await cluster.Leader.CommitAsync(t =>
        {
            t.Put("pointer", "a");
            t.Put("a", 1);
            t.Put("b", 2);
        });

        for (int i = 0; i < Writes.Length; i++)
        {
            await cluster.Holder.ReadBarrierAsync();
            await Writes[i](cluster.Leader);
            Assert.That(await Reads[kind](cluster.Holder), Is.EqualTo(await Reads[kind](cluster.Leader)), $"write {i}");
        }
    }

    private static JobQueue Mail(ILoomStore store) => new(store, "mail");

    private static async Task<List<JobState>> JobsAsync(ILoomStore store, JobState? state)
    {
        List<JobState> states = [];
        await foreach (JobInfo job in Mail(store).ListAsync(state))
        {
            states.Add(job.State);
        }

        return states;
    }

    private static async Task<int> FollowAsync(LoomTransaction t) =>
        await t.GetAsync<int>((await t.GetAsync<string>("pointer"))!);
}
