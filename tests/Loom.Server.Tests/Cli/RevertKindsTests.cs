using System.Collections.Concurrent;
using Loom.Core.Model;
using Loom.Core.Runtime;
using Loom.Jobs;
using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Cli;

/// <summary>Goal: the undo of a delete leaves nothing out, and a delete without an undo says so first.</summary>
[Category(Tier.Slow)]
internal sealed class RevertKindsTests : WithReverts
{
    [Test]
    public async Task A_value_comes_back_for_the_time_that_it_has_left()
    {
        await Node.Store.PutAsync("cards/new", 1, TimeSpan.FromDays(30));
        await PutOldCardAsync("cards/used", days: 20);
        await PutOldCardAsync("cards/over", days: 31);
        CommandRun deleted = await LoomAsync("del cards/ --prefix");
        await Wait.UntilAsync(async () => (await Node.Store.Leases.ListAsync()).Ids.Count == 0);

        CommandRun run = await FollowAsync(deleted);

        LeaseState[] leases = await Task.WhenAll(
            Node.Store.Range(KeyRange.All).KeyValues.Select(async pair => await Node.Store.Leases.GetAsync(pair.Lease))
        );
        Assert.That(run.Code, Is.Zero, run.Error);
        Assert.That(run.Output, Does.Contain("is over: 1\n  cards/over"));
        Assert.That(leases.Select(lease => Math.Round(lease.Remaining.TotalDays)), Is.EqualTo((double[])[30, 10]));
    }

    [Test]
    public async Task A_key_comes_back_while_its_lease_lives_but_the_claim_of_a_lock_does_not([Values] bool hasEnded)
    {
        LeaseId lease = (await Node.Store.Leases.GrantAsync(TimeSpan.FromHours(1), new LeaseId(0xab))).Id;
        await Node.Store.PutAsync("a/service"u8.ToArray(), "up"u8.ToArray(), lease);
        await Node.Store.PutAsync("a/lock/ab"u8.ToArray(), "holder"u8.ToArray(), lease);
        CommandRun deleted = await LoomAsync("del a/ --prefix");
        if (hasEnded)
        {
            await Node.Store.Leases.RevokeAsync(lease);
        }

        CommandRun run = await FollowAsync(deleted);

        Assert.That(
            (run.Code, string.Join(' ', All())),
            Is.EqualTo(hasEnded ? (4, "") : (0, "a/service=up")),
            run.Error
        );
    }

    [TestCase("del loom/ --prefix", false)]
    [TestCase("del loom/ --prefix", true)]
    [TestCase("jobs purge mail --state waiting", false)]
    public async Task Jobs_come_back_into_a_paused_queue_and_keep_their_place(string delete, bool wasPaused)
    {
        JobQueue queue = Node.Store.Jobs("mail");
        Task EnqueueAsync(string id) =>
            queue.EnqueueAsync(
                id,
                new JobOptions
                {
                    Kind = "mail",
                    Id = id,
                    OrderKey = "ann",
                }
            );
        await (wasPaused ? queue.PauseAsync() : Task.CompletedTask);
        await EnqueueAsync("c");
        await EnqueueAsync("b");
        CommandRun deleted = await LoomAsync(delete);
        await EnqueueAsync("a");

        CommandRun run = await FollowAsync(deleted);

        Assert.That((run.Code, (await queue.GetStatusAsync()).IsPaused), Is.EqualTo((0, true)), run.Error);
        await LoomAsync(run.Error.Split("then run: loom ")[1].Split('\n')[0]);
        ConcurrentQueue<string> ran = [];
        using CancellationTokenSource stop = new();
        Task worker = queue.RunWorkerAsync((job, token) => Task.Run(() => ran.Enqueue(job.Id), token), stop.Token);
        await Wait.UntilAsync(() => ran.Count == 3);
        await stop.CancelAsync();
        await worker.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Assert.That(string.Concat(ran), Is.EqualTo("cba"));
    }

    // The child's end has its place in the journal only from the revision of its key, which the revert cannot keep.
    [Test]
    public async Task A_workflow_that_comes_back_replays_its_results_in_their_first_order()
    {
        JobQueue queue = Node.Store.Jobs("flows");
        TaskCompletionSource waits = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await queue.EnqueueAsync("", new JobOptions { Kind = "main", Id = "j" });
        await WorkUntilAsync(waits.Task);
        await queue.SignalAsync("j", new Customer("Ann", ""));

        CommandRun run = await FollowAsync(await LoomAsync("del loom/ --prefix"));
        Assert.That(run.Code, Is.Zero, run.Error);
        await queue.ResumeAsync();
        Task<JobDetails?> ended = queue.WaitForCompletionAsync("j");
        await WorkUntilAsync(ended);

        Assert.That((await ended)!.GetResult<string>(), Is.EqualTo("child step Ann"));

        async Task MainAsync(WorkflowContext job)
        {
            string order = "";
            async Task NoteAsync(Task call, string name)
            {
                await call;
                order += name + " ";
            }

            await Task.WhenAll(
                NoteAsync(job.CallChildAsync("child", "", new JobOptions { Kind = "child" }), "child"),
                NoteAsync(job.StepAsync("step", _ => Wait.UntilAsync(() => order.Length > 0)), "step")
            );
            waits.TrySetResult();
            job.SetResult(order + (await job.WaitForSignalAsync<Customer>(TimeSpan.FromDays(1))).Name);
        }

        async Task WorkUntilAsync(Task done)
        {
            using CancellationTokenSource stop = new();
            Task worker = queue.RunWorkerAsync(
                (job, _) => job.Id == "j" ? job.RunWorkflowAsync(MainAsync, 1) : Task.CompletedTask,
                stop.Token
            );
            await done.WaitAsync(Wait.Timeout);
            await stop.CancelAsync();
            await worker.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    [Test]
    public async Task An_order_between_a_delete_and_its_undo_gets_a_new_id()
    {
        LoomMap<long, string> orders = new(Node.Store, "shop/orders");
        async Task OrderAsync() => await orders.InsertAsync(await Node.Store.NextIdAsync("shop/ids", 2), "order");
        await OrderAsync();
        await OrderAsync();
        CommandRun deleted = await LoomAsync("del shop/ --prefix");
        await OrderAsync();

        Assert.That((await FollowAsync(deleted)).Code, Is.Zero);
        await OrderAsync();
        Assert.That(All(), Has.Exactly(4).StartsWith("shop/orders/"));
    }

    [Test]
    public async Task A_counter_that_has_started_again_is_reported_even_if_it_has_reached_its_old_number(
        [Values] bool startsAgain
    )
    {
        long given = await Node.Store.NextIdAsync("order", 1);
        await PutAsync("orders/1", "first");
        string revert = $"revert loom/ids/ p --rev {Now} --deletes --yes";
        await LoomAsync("del loom/ids/ p");
        if (startsAgain)
        {
            Assert.That(await Node.Store.NextIdAsync("order", 1), Is.EqualTo(given));
        }

        CommandRun run = await LoomAsync(revert);

        bool advisesRestart = run.Error.Contains("restart each process", StringComparison.Ordinal);
        Assert.That((run.Code, advisesRestart), Is.EqualTo((startsAgain ? 4 : 0, startsAgain)), run.Error);
        Assert.That(All(), Has.Exactly(1).StartsWith("orders/1"));
        Assert.That((await LoomAsync(revert)).Code, Is.Zero);
        Assert.That(await Node.Store.NextIdAsync("order", 1), Is.EqualTo(given + 1));
    }

    [Test]
    public async Task A_counter_of_ids_ends_at_the_highest_number_that_it_has_had(
        [Values("kept", "deleted", "reused", "garbage")] string fate
    )
    {
        _ = await Node.Store.NextIdAsync("order", 1);
        string revert = $"revert loom/ --prefix --rev {Now} --yes";
        long given = await Node.Store.NextIdAsync("order", 1);
        await (
            fate switch
            {
                "kept" => Task.CompletedTask,
                "deleted" => DeleteAsync("loom/ids/order"),
                _ => PutAsync("loom/ids/order", fate == "reused" ? "1" : fate),
            }
        );

        CommandRun run = await LoomAsync(revert);

        Assert.That((run.Code, await Node.Store.NextIdAsync("order", 1)), Is.EqualTo((0, given + 1)), run.Error);
    }

    // The keys take 60 % of the quota, and their tombstones would take as much again.
    [Test]
    public async Task A_delete_that_would_push_out_its_own_undo_is_refused_until_the_operator_accepts_that()
    {
        await Node.Store.Cluster.ChangeSettingAsync("quota", "2MiB");
        await Task.WhenAll(Enumerable.Range(0, 40).Select(i => PutAsync($"a/{i:D2}".PadRight(31_000, 'x'), "")));
        long good = Now;

        CommandRun refused = await LoomAsync("del a/ --prefix --yes");
        Assert.That((refused.Code, Now), Is.EqualTo((1, good)));
        Assert.That(refused.Error, Does.Contain("could not be undone").And.Contain("add --no-undo"));
        Assert.That((await LoomAsync("del a/00 a/02")).Error, Does.Contain("to undo this"));

        CommandRun deleted = await LoomAsync("del a/ --prefix --no-undo");
        Assert.That((deleted.Output, deleted.Error), Is.EqualTo(("38\n", "")));
        await Wait.UntilAsync(() => Node.Store.Status.CompactRevision.Number > good);
    }

    /// <summary>Puts a key with the lease that a time to live of 30 days would have got some days ago.</summary>
    private async Task PutOldCardAsync(string key, int days)
    {
        TimeSpan month = TimeSpan.FromDays(30);
        LeaseId lease = LeaseIds.Draw(Node.Store.Time.GetUtcNow().AddDays(-days), month);
        await Node.Store.Leases.GrantAsync(month, lease, LeaseTraits.EndsWithKeys, CancellationToken.None);
        await Node.Store.PutAsync(Bytes.Strict.GetBytes(key), "1"u8.ToArray(), lease);
    }
}
