using System.Reflection;
using System.Text;
using Loom.Jobs;
using Loom.TestNodes;
using Loom.TestSupport;
using Microsoft.Extensions.DependencyInjection;
using NUnit.Framework;
using static Loom.Core.Tests.Records.Shop;

namespace Loom.Core.Tests.Records;

/// <summary>X2: what the function of a transaction sees, and what it may do.</summary>
[OnEachStore]
internal sealed class CommitFunctionTests
{
    [Test]
    public async Task An_async_function_is_committed_whole([Range(0, 5)] int way)
    {
        await using SuiteStore test = new();
        JobQueue jobs = new(test.Store, "q");
        await jobs.EnqueuePlainAsync(1);
        await using ManualWorker worker = jobs.OpenManualWorker();
        JobContext job = await worker.NextAsync();
        static async ValueTask StepAsync(LoomTransaction t)
        {
            t.Put("a", 1);
            await Task.Delay(1);
            t.Put("b", await t.GetAsync<int>("a") + 1);
        }

        await (
            way switch
            {
                0 => test.Store.CommitAsync(async t => await StepAsync(t)),
                1 => test.Store.CommitAsync(t => StepAsync(t)),
                2 => job.Fenced.CommitAsync(async t => await StepAsync(t)),
                3 => job.HeartbeatAsync(7, async t => await StepAsync(t)),
                4 => job.HeartbeatAsync("7"u8.ToArray(), t => StepAsync(t)),
                _ => job.CompleteAsync(async t => await StepAsync(t)),
            }
        );

        Assert.That(
            test.Store.Local().GetRecord<int>("b"),
            Is.EqualTo(test.Store.Local().GetRecord<int>("a")! with { Key = "b", Value = 2 })
        );
    }

    [Test]
    [Needs(Need.OwnStore)]
    public void No_call_takes_an_async_function_of_a_transaction_as_an_action()
    {
        static string Shape(MethodInfo method, Type function) =>
            $"{method.DeclaringType}.{method.Name}/{method.GetParameters().Length}/{Array.FindIndex(method.GetParameters(), p => p.ParameterType == function)}";
        MethodInfo[] all =
        [
            .. typeof(ILoomStore)
                .Assembly.GetExportedTypes()
                .Concat(typeof(JobQueue).Assembly.GetExportedTypes())
                .SelectMany(type => type.GetMethods()),
        ];
        IEnumerable<string> Taking(Type function) =>
            all.Where(m => m.GetParameters().Any(p => p.ParameterType == function)).Select(m => Shape(m, function));

        Assert.That(
            Taking(typeof(Action<LoomTransaction>)),
            Is.Not.Empty.And.EquivalentTo(Taking(typeof(Func<LoomTransaction, Task>)))
        );
    }

    [Test]
    [Needs(Need.OwnStore)]
    public void An_async_callback_for_options_is_refused()
    {
        ServiceCollection services = new();
        Assert.That(() => services.AddLoom(async _ => await Task.Yield()), Throws.ArgumentException);
        Assert.That(
            () => services.AddLoom().AddJobHandler<Item, IJobHandler<Item>>("q", async _ => await Task.Yield()),
            Throws.ArgumentException.With.Message.Contains("async")
        );
    }

    /// <summary>A sorted dictionary is the model. Each read must agree with it, and so must the store after the commit.</summary>
    [Test]
    [Category(Tier.Slow)]
    [CountsRuns]
    public async Task Random_reads_see_the_writes_before_them_and_the_last_write_of_each_key_counts()
    {
        ILoomStore store = SuiteStore.Open();
        SortedDictionary<string, string> model = new(StringComparer.Ordinal);
        Random random = new(1);
        for (int round = 0; round < 400; round++)
        {
            await store.CommitAsync(async t =>
            {
                HashSet<string> put = [];
                for (int step = 0; step < 10; step++)
                {
                    (string from, string end) = ($"{random.Next(9)}", $"{random.Next(10)}");
                    KeyRange range = random.Next(4) == 0 ? KeyRange.From(B(from)) : new(B(from), B(end));
                    string[] inside =
                    [
                        .. model.Keys.Where(key => key[0] >= from[0] && (range.End.Span[0] == 0 || key[0] < end[0])),
                    ];
                    switch (random.Next(10))
                    {
                        case < 4 when put.Add(from):
                            t.Put(from, B(model[from] = $"{round}.{step}"));
                            break;
                        case < 4:
                            model[from] = (await t.UpdateAsync<string>(from, _ => $"{round}.{step}"))!;
                            break;
                        case 4:
                            t.Delete(from);
                            model.Remove(from);
                            break;
                        case 5:
                            t.Delete(range);
                            Array.ForEach(inside, key => model.Remove(key));
                            break;
                        default:
                            (int limit, bool down) = (random.Next(4), random.Next(2) == 0);
                            RangeResult read = await t.RangeAsync(
                                new(range) { Limit = limit, SortOrder = down ? SortOrder.Descend : SortOrder.None }
                            );
                            IEnumerable<string> expected = down ? Enumerable.Reverse(inside) : inside;
                            Assert.That(
                                Values(read),
                                Is.EqualTo(expected.Take(limit == 0 ? 9 : limit).Select(k => model[k]))
                            );
                            Assert.That(read.HasMore, Is.EqualTo(limit > 0 && inside.Length > limit));
                            break;
                    }
                }
            });
            Assert.That(Values(store.Local().Range(new(KeyRange.All))), Is.EqualTo(model.Values), $"round {round}");
        }
    }

    [Test]
    public async Task Indexes_show_own_writes_and_a_unique_value_can_move()
    {
        ILoomStore store = SuiteStore.Open();
        People people = await People.FillAsync(store);

        await store.CommitAsync(async t =>
        {
            await t.UpdateAsync(people.Map, 30, user => user! with { Email = null, Age = 2, Notes = "" });
            t.Put(people.Map, 5, new User("u30", 1));
            t.Delete(people.Map, 20);
            await t.UpdateAsync(people.Map, 5, user => user! with { Age = user.Age + 1 });
            Assert.That(await t.Query(people.WithAge(2)).KeysAsync(), Is.EqualTo(new[] { 5, 30 }));
            Assert.That(await t.Query(people.InEmailOrder).CountAsync(), Is.EqualTo(4));
            Assert.That(await t.GetAsync(people.Map, 20), Is.Null);
        });
        Assert.That(
            async () =>
                await store.CommitAsync(t =>
                {
                    t.Put(people.Map, 6, new User("new", 1));
                    t.Put(people.Map, 7, new User("new", 1));
                }),
            Refused(LoomErrorCode.UniqueViolation)
        );

        Assert.That(await people.InEmailOrder.KeysByIndexAsync("email"), Is.EqualTo(new[] { 10, 5, 40, 50 }));
        Assert.That(await people.ByAge.RebuildAsync() + await people.ByEmail.RebuildAsync(), Is.Zero);
    }

    [Test]
    public async Task Two_updates_of_a_key_keep_its_lease()
    {
        ILoomStore store = SuiteStore.Open();
        await store.PutAsync("n", 1, TimeSpan.FromDays(1));
        long lease = (store.Local().Get(B("n"))!.Lease).Number;
        await store.CommitAsync(async t =>
        {
            await t.UpdateAsync<int>("n", n => n + 1);
            await t.UpdateAsync<int>("n", n => n + 1);
        });
        await store.CommitAsync(async t =>
        {
            t.Put("m", 1, new LeaseId(lease));
            await t.UpdateAsync<int>("m", n => n + 1);
        });
        Assert.That((store.Local().Get<int>("n"), store.Local().Get<int>("m")), Is.EqualTo((3, 2)));
        Assert.That(
            (store.Local().Get(B("n"))!.Lease.Number, store.Local().Get(B("m"))!.Lease.Number),
            Is.EqualTo((lease, lease))
        );
    }

    [Test]
    public async Task What_the_commit_cannot_protect_or_undo_throws([Range(0, 12)] int way)
    {
        ILoomStore store = SuiteStore.Open();
        ILoomStore other = SuiteStore.Open();
        JobQueue jobs = new(store, "q");
        Func<LoomTransaction, Task>[] ways =
        [
            async _ => await store.PutAsync("b", 1),
            async _ => await store.As(LoomIdentity.Anonymous).DeleteAsync(KeyRange.All),
            _ => Task.FromResult(store.PutAsync("not awaited", 1)),
            async _ => await store.IncrementAsync("a", 1),
            async _ => await store.CommitAsync(t => t.Put("b", 1)),
            async _ => await other.GetAsync<int>("a", ReadConsistency.Local),
            async _ => await store.TransactAsync(t => t.When(Conditions.Exists("a"))),
            async _ => await store.WatchAsync(KeyRange.All).GetAsyncEnumerator().DisposeAsync(),
            async t => await t.RangeAsync(new(KeyRange.All) { SortTarget = SortTarget.Mod }),
            async t => await jobs.GetAsync(t.Enqueue(jobs, 1, JobTesting.Plain with { Id = "k", SkipIfExists = true })),
            _ => Task.FromResult(store.PutAsync("not awaited", 1, TimeSpan.FromHours(1))),
            _ => Task.FromResult(store.Map<int, int>("m").PutAsync(1, 1, TimeSpan.FromHours(1))),
            _ =>
                Task.FromResult(new FencedStore(store, new FencingToken(0, default, "c"u8.ToArray())).PutAsync("b", 1)),
        ];

        Assert.That(
            async () =>
                await store.CommitAsync(t =>
                {
                    t.Put("a", 1);
                    return ways[way](t);
                }),
            Throws.InvalidOperationException
        );
        Assert.That(store.RawKeys(), Is.Empty);
    }

    [Test]
    [CountsRuns]
    public async Task A_task_that_the_function_leaves_behind_is_outside_of_the_transaction()
    {
        ILoomStore store = SuiteStore.Open();
        TaskCompletionSource committed = new();
        Task late = null!;
        async Task LaterAsync(LoomTransaction t)
        {
            await committed.Task;
            await store.IncrementAsync("a", 1);
            t.Put("b", 1);
        }

        await store.CommitAsync(async t =>
        {
            t.Put("a", await store.NextIdAsync("ids"));
            late = LaterAsync(t);
        });
        committed.SetResult();

        Assert.That(() => late, Throws.InvalidOperationException.With.Message.Contains("has returned"));
        Assert.That(store.Local().Get<int>("a"), Is.EqualTo(2));
    }

    [Test]
    [CountsRuns]
    public async Task A_function_that_only_reads_ends_although_a_writer_always_comes_between()
    {
        ILoomStore store = SuiteStore.Open();
        (int runs, int seen) = (0, 0);
        await store.CommitAsync(async t =>
        {
            (runs, seen) = (runs + 1, await t.GetAsync<int>("n"));
            Outside(async () => await store.IncrementAsync("n", 1));
        });
        Assert.That((runs, seen), Is.EqualTo((2, 1)));
    }

    [Test]
    [Needs(Need.Replica)]
    public async Task Too_many_reads_fail_the_commit_even_if_the_function_catches_the_error()
    {
        ILoomStore store = SuiteStore.Open();
        void ReadTooMuch(LoomTransaction t)
        {
            Array.ForEach([.. Enumerable.Range(0, 10_000)], i => store.Local().Get<int>($"{i}"));
            Assert.That(() => store.Local().Get<int>("more"), Refused(LoomErrorCode.TooManyOperations));
            t.Put("a", 1);
        }

        Assert.That(async () => await store.CommitAsync(ReadTooMuch), Refused(LoomErrorCode.TooManyOperations));
        Assert.That(store.RawKeys(), Is.Empty);
    }

    private static byte[] B(string text) => Encoding.UTF8.GetBytes(text);

    private static IEnumerable<string> Values(RangeResult read) =>
        read.KeyValues.Select(pair => Encoding.UTF8.GetString(pair.Value.Span));
}
