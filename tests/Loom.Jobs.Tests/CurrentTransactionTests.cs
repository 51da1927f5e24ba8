using Loom.Testing;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Jobs.Tests;

/// <summary>X2: code that a function calls can reach its transaction, and a transaction keeps to its own store.</summary>
[OnEachStore]
internal sealed class CurrentTransactionTests
{
    [Test]
    public async Task A_bus_that_writes_directly_is_refused_and_the_advice_works()
    {
        ILoomStore store = SuiteStore.Open();
        JobQueue events = store.Jobs("events");
        EventBus bus = new(events);

        await Assert.ThatAsync(
            () => store.CommitAsync(async _ => await events.EnqueueAsync(new Sold(1))),
            Throws.InvalidOperationException.With.Message.Contains("LoomTransaction.Current")
        );
        await Assert.ThatAsync(
            () =>
                store.CommitAsync(async _ =>
                {
                    await bus.PublishAsync(new Sold(2));
                    throw new FormatException();
                }),
            Throws.TypeOf<FormatException>()
        );
        Assert.That(await WaitingAsync(events), Is.Zero);

        await store.CommitAsync(async t =>
        {
            t.Put("stock", 1);
            await Task.Yield();
            await bus.PublishAsync(new Sold(3));
        });
        await bus.PublishAsync(new Sold(4));

        Assert.That((await store.GetAsync<int>("stock"), await WaitingAsync(events)), Is.EqualTo((1, 2)));
    }

    [Test]
    public async Task A_rollback_discards_the_jobs_of_a_bus()
    {
        ILoomStore store = SuiteStore.Open();
        JobQueue events = store.Jobs("events");

        await store.CommitAsync(async t =>
        {
            await new EventBus(events).PublishAsync(new Sold(1));
            t.Rollback();
        });

        Assert.That(await WaitingAsync(events), Is.Zero);
    }

    [Test]
    [Needs(Need.Memory)]
    public async Task A_rollback_cannot_complete_a_job_without_its_writes()
    {
        await using SuiteStore test = new();
        JobQueue events = test.Store.Jobs("events");
        string id = await events.EnqueueAsync(new Sold(1), new() { MaxAttempts = 1 });
        using CancellationTokenSource stop = new();
        Task worker = events.RunWorkerAsync(
            (job, token) =>
                job.CompleteAsync(
                    t =>
                    {
                        t.Put("stock", 1);
                        t.Rollback();
                    },
                    token
                ),
            new JobWorkerOptions(),
            stop.Token
        );

        await test.RunJobsAsync();
        await stop.CancelAsync();
        await worker;

        JobInfo info = await events.InfoAsync(id);
        Assert.That((info.State, await test.Store.GetAsync<int>("stock")), Is.EqualTo((JobState.Dead, 0)));
        Assert.That(info.Error, Does.Contain("Throw an exception"));
    }

    [Test]
    public async Task Each_call_of_a_group_has_its_own_transaction([Values] bool isUpdate)
    {
        ILoomStore store = SuiteStore.Open();

        await Task.WhenAll(Enumerable.Range(0, 10).Select(_ => isUpdate ? UpdateAsync() : CommitAsync()));

        Assert.That(await store.ListAsync<int>("seen/").CountAsync(), Is.EqualTo(10));

        Task UpdateAsync() => store.UpdateAsync<int>("n", Note);

        Task CommitAsync() =>
            store.CommitAsync(async t =>
            {
                await t.UpdateAsync<int>("n", Note);
                Assert.That(LoomTransaction.Current, Is.SameAs(t));
            });

        static int Note(int n)
        {
            LoomTransaction.Current!.Put($"seen/{n}", n);
            return n + 1;
        }
    }

    [Test]
    public async Task A_task_that_outlives_the_function_cannot_write_unless_it_was_started_for_that()
    {
        ILoomStore store = SuiteStore.Open();
        TaskCompletionSource committed = new();
        Task<LoomTransaction?> later = null!;
        Task<LoomTransaction?> independent = null!;
        LoomTransaction ended = null!;

        await store.CommitAsync(t =>
        {
            ended = t;
            later = CurrentAfterAsync(committed.Task);
            using (ExecutionContext.SuppressFlow())
            {
                independent = Task.Run(() => CurrentAfterAsync(committed.Task));
            }
        });
        committed.SetResult();

        Assert.That(await later, Is.SameAs(ended));
        Assert.That(await independent, Is.Null);
        Assert.That(LoomTransaction.Current, Is.Null);
        Assert.That(
            () => ended.Enqueue(store.Jobs("events"), new Sold(1)),
            Throws.InvalidOperationException.With.Message.Contains("SuppressFlow")
        );

        static async Task<LoomTransaction?> CurrentAfterAsync(Task task)
        {
            await task;
            return LoomTransaction.Current;
        }
    }

    [Test]
    public async Task The_completion_of_a_job_is_the_current_transaction()
    {
        ILoomStore store = SuiteStore.Open();
        JobQueue jobs = store.Jobs("q");
        JobQueue events = store.Jobs("events");
        await jobs.EnqueuePlainAsync(1);
        await using ManualWorker worker = jobs.OpenManualWorker();
        JobContext job = await worker.NextAsync();

        await job.CompleteAsync(_ => new EventBus(events).PublishAsync(new Sold(1)));

        Assert.That(await WaitingAsync(events), Is.EqualTo(1));
    }

    [Test]
    public async Task What_belongs_to_another_store_is_refused_and_the_advice_works()
    {
        ILoomStore store = SuiteStore.Open();
        ILoomStore other = SuiteStore.Open();
        await using LockHandle hold = await store.LockAsync("lock");
        await store.Jobs("q").EnqueueAsync(new Sold(0), new JobOptions { Id = "id" });

        foreach (Func<LoomTransaction, Task> call in CallsWith(other))
        {
            await Assert.ThatAsync(
                () =>
                    store.CommitAsync(async t =>
                    {
                        // The commit must fail although the function goes on after the error.
                        t.Put("half", 1);
                        await Assert.ThatAsync(() => call(t), Throws.InvalidOperationException);
                    }),
                Throws.InvalidOperationException.With.Message.Contains("another store")
            );
        }

        Assert.That(await store.ExistsAsync("half"), Is.False);
        foreach (Func<LoomTransaction, Task> call in CallsWith(store))
        {
            await hold.Fenced.CommitAsync(call);
        }

        Assert.That(await store.Map<int, Sold>("sold").All().CountAsync(), Is.EqualTo(4));
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task A_test_store_takes_the_queue_of_its_own_host_but_not_that_of_another_test_store()
    {
        await using LoomTestStore test = new();
        await using LoomTestStore other = new();
        JobQueue ofHost = test.StartProcess().Store.Jobs("q");

        await test.Store.CommitAsync(t => t.Enqueue(ofHost, new Sold(1)));
        await Assert.ThatAsync(
            () => other.Store.CommitAsync(t => t.Enqueue(ofHost, new Sold(2))),
            Throws.InvalidOperationException
        );

        Assert.That(await WaitingAsync(ofHost), Is.EqualTo(1));
    }

    private static Func<LoomTransaction, Task>[] CallsWith(ILoomStore store)
    {
        LoomMap<int, Sold> map = store.Map<int, Sold>("sold");
        map.AddIndex("count", sold => sold.Count);
        JobQueue queue = store.Jobs("q");
        Sold one = new(1);
        Action<LoomTransaction>[] writes =
        [
            t => t.Put(map, 1, one),
            t => t.Put(map, 2, one, TimeSpan.FromDays(1)),
            t => t.Insert(map, 3, one),
            t => t.Delete(map, 5),
            t => t.Enqueue(queue, one),
            t => t.Signal(queue, "id", one),
            t => t.Cancel(queue, "id"),
        ];
        return
        [
            .. writes.Select(AsAsync),
            t => t.UpdateAsync(map, 4, _ => one),
            t => t.GetAsync(map, 1).AsTask(),
            t => t.GetRecordAsync(map, 1).AsTask(),
            t => t.Query(map).CountAsync(),
            t => t.Query(map).Where(sold => sold.Count == 7).ExecuteDeleteAsync(),
        ];

        static Func<LoomTransaction, Task> AsAsync(Action<LoomTransaction> write) =>
            t =>
            {
                write(t);
                return Task.CompletedTask;
            };
    }

    private static async Task<long> WaitingAsync(JobQueue queue) => (await queue.GetStatusAsync()).Waiting;

    [JobKind("sold")]
    private sealed record Sold(int Count);

    // sample: current
    public sealed class EventBus(JobQueue events)
    {
        public async Task PublishAsync<T>(T message)
        {
            if (LoomTransaction.Current is { } t)
            {
                t.Enqueue(events, message); // exists only if the caller's transaction commits
            }
            else
            {
                await events.EnqueueAsync(message);
            }
        }
    }
    // end
}
