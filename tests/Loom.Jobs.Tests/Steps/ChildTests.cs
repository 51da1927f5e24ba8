using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static System.TimeSpan;
using static Loom.Jobs.Tests.Steps.StepQueue;

namespace Loom.Jobs.Tests.Steps;

/// <summary>Goal: a child belongs to its parent, in each retry, cancel and undo.</summary>
[OnEachStore]
[Needs(Need.Memory)]
public sealed class ChildTests
{
    [TestCase(500)]
    [TestCase(10_000, Category = Tier.Full)]
    [Category(Tier.Slow)]
    public async Task Many_children_work_of_which_some_may_fail(int count)
    {
        await using StepQueue queue = new();
        int runs = 0;
        queue.Plain("square", async (job, ct) =>
        {
            Interlocked.Increment(ref runs);
            job.SetResult(2 * job.GetPayload<int>());
            await (job.GetPayload<int>() % 100 == 0 ? job.FailAsync("no", retry: false, ct) : Task.CompletedTask);
        });
        queue["main"] = async job =>
        {
            async Task<int> CallAsync(int number)
            {
                try
                {
                    return await job.CallChildAsync<int, int>($"{number}", number, Of("square"), queue: "other");
                }
                catch (StepFailedException)
                {
                    return 0;
                }
            }

            job.SetResult((await Task.WhenAll(Enumerable.Range(0, count).Select(CallAsync))).Sum());
        };
        queue.Start(options => options.MaxConcurrency = 64, "other");

        await queue.BeginAsync();

        int expected = Enumerable.Range(0, count).Where(number => number % 100 != 0).Sum(number => 2 * number);
        Assert.That(((await queue.EndAsync()).GetResult<int>(), runs), Is.EqualTo((expected, count)));
        JobQueueStatus other = await queue.Test.Store.Jobs("other").GetStatusAsync();
        Assert.That((other.Done, other.Dead), Is.EqualTo((count - (count / 100), 0)));
        await queue.Test.RunJobsAsync(FromDays(15));
        Assert.That(queue.Keys, Is.Empty);
    }

    [Test]
    public async Task Children_count_for_the_concurrency_key_of_their_parent()
    {
        await using StepQueue queue = new(job => job.CallChildAsync("vm", 1, Of("vm")));
        queue.Plain("vm", (job, _) => queue.Note(job.Info.ConcurrencyKey ?? "none"));

        await queue.BeginAsync(new() { ConcurrencyKey = "tenant" });

        Assert.That(queue.Notes, Is.EqualTo("tenant"));
    }

    [Test]
    public async Task A_child_without_a_result_is_not_read_as_zero()
    {
        await using StepQueue queue = new(job => job.CallChildAsync<int, decimal>("price", 1, Of("vm")));
        queue["vm"] = _ => Task.CompletedTask;
        Assert.That((await queue.BeginAsync()).Error, Does.Contain("Ask for a nullable type"));

        queue["main"] = job => job.CallChildAsync<int, decimal?>("price", 1, Of("vm"));
        await queue.Jobs.RetryAsync(Id);

        Assert.That((await queue.RunAsync()).State, Is.EqualTo(JobState.Done));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task One_retry_wakes_all_that_belongs_to_the_job([Values(Id, Id + "/:b")] string retried)
    {
        await using StepQueue queue = new();
        bool isBroken = true;
        queue["child"] = async job =>
        {
            string name = job.GetPayload<string>();
            await queue.Step(job, name, hasUndo: false);
            await job.DelayAsync("pause", FromMinutes(name[0] - 'a'));
            await (name == "b" && isBroken ? queue.Fail(job, "end b") : queue.Step(job, "end " + name, hasUndo: false));
        };
        queue["main"] = job =>
            Task.WhenAll("abc".Select(name => job.CallChildAsync($"{name}", $"{name}", Of("child"))));
        JobInfo dead = await queue.BeginAsync(advance: FromMinutes(2));
        Assert.That(dead.Error, Does.StartWith("The child 'b' has failed"));
        Assert.That((await queue.InfoAsync(Id + "/:c")).State, Is.EqualTo(JobState.Done));
        Assert.That((await queue.Jobs.GetStatusAsync()) is { Dead: 1, Cancelled: 0 }, "one failed job is one dead job");

        isBroken = false;
        Assert.That(await queue.Jobs.RetryAsync(retried));

        Assert.That((await queue.RunAsync(FromMinutes(1))).State, Is.EqualTo(JobState.Done));
        Assert.That(queue.Notes.Split(", "), Is.EquivalentTo(["a", "b", "c", "end a", "end b", "end b", "end c"]));
    }

    [Test]
    public async Task The_steps_inside_finished_and_open_children_are_undone_before_those_of_the_parent()
    {
        await using StepQueue queue = new();
        queue["disk"] = job => queue.Step(job, job.GetPayload<string>()[..^1000] + " disk");
        queue["vm"] = async job =>
        {
            string name = job.GetPayload<string>();
            await queue.Step(job, name);
            await job.CallChildAsync("disk", name + new string('x', 1000), Of("disk"));
            await job.DelayAsync("boot", FromDays(name == "second" ? 99 : 0));
        };
        queue["main"] = async job =>
        {
            await queue.Step(job, "network");
            await job.CallChildAsync("1", "first", Of("vm"));
            await job.CallChildAsync("2", "second", Of("vm"));
        };
        await queue.BeginAsync(advance: FromDays(30));
        Assert.That(await queue.Jobs.GetAsync(Id + "/:1"), Is.Null, "the first child is forgotten by now");

        await queue.Jobs.CancelAsync(Id);

        Assert.That((await queue.RunAsync()).State, Is.EqualTo(JobState.Cancelled));
        Assert.That(
            queue.Notes,
            Is.EqualTo(
                "network, first, first disk, second, second disk, "
                    + "undo second disk, undo second, undo first disk, undo first, undo network"
            )
        );
        await queue.Test.RunJobsAsync(FromDays(15));
        Assert.That(queue.Keys, Is.Empty);
    }

    [Test]
    public async Task Children_that_ran_side_by_side_are_undone_side_by_side()
    {
        await using StepQueue queue = new();
        (int undoing, TaskCompletionSource all) = (0, new(TaskCreationOptions.RunContinuationsAsynchronously));
        queue["vm"] = job =>
            job.StepAsync(
                "create",
                _ => Task.CompletedTask,
                _ => Interlocked.Increment(ref undoing) == 5 && all.TrySetResult() ? all.Task : all.Task
            );
        queue["main"] = async job =>
        {
            await Task.WhenAll(
                Enumerable.Range(0, 5).Select(number => job.CallChildAsync($"{number}", number, Of("vm")))
            );
            await queue.Fail(job, "dns");
        };

        Assert.That((await queue.BeginAsync()) is { State: JobState.Dead, IsUndone: true });
    }

    [Test]
    public async Task A_failed_undo_of_a_child_holds_up_its_parent_and_one_retry_repeats_it([Values] bool catches)
    {
        await using StepQueue queue = new();
        bool isBroken = true;
        queue["vm"] = async job =>
        {
            await job.StepAsync(
                "vm",
                _ => queue.Note("vm"),
                _ => isBroken ? throw new IOException("locked") : queue.Note("undo vm")
            );
            await queue.Fail(job, "boot");
        };
        queue["main"] = async job =>
        {
            await queue.Step(job, "network");
            try
            {
                await job.CallChildAsync("vm", 1, Of("vm"));
            }
            catch (StepFailedException) when (catches) { }
        };

        JobInfo dead = await queue.BeginAsync(new() { MaxAttempts = 1 });
        Assert.That(
            (dead.State, dead.EndsAs, queue.Notes),
            Is.EqualTo((JobState.Dead, JobState.Dead, "network, vm, boot"))
        );
        Assert.That(dead.Error, Does.StartWith("The undo of the child 'vm' has failed").And.Contain("locked"));

        isBroken = false;
        await queue.Jobs.RetryAsync(Id);
        Assert.That((await queue.RunAsync()) is { State: JobState.Dead, EndsAs: null, IsUndone: true });
        Assert.That(queue.Notes, Is.EqualTo("network, vm, boot, undo vm, undo network"));
    }

    [Test]
    public async Task A_child_with_the_order_key_of_a_job_above_it_is_refused([Values("last", "middle")] string kind)
    {
        await using StepQueue queue = new();
        queue["middle"] = job => job.CallChildAsync("vm", 1, Of("last") with { OrderKey = "c7" });
        queue["main"] = job => job.CallChildAsync("vm", 1, Of(kind) with { OrderKey = kind == "last" ? "c7" : null });

        JobInfo dead = await queue.BeginAsync(new() { OrderKey = "c7", MaxAttempts = 1 });

        dead = kind == "last" ? dead : await queue.InfoAsync(Id + "/:vm");
        Assert.That(dead.Error, Does.Contain("wait for ever"));
    }

    [Test]
    public async Task Children_with_one_order_key_run_in_the_order_of_their_calls()
    {
        await using StepQueue queue = new();
        int[] numbers = [.. Enumerable.Range(0, 60)];
        queue["child"] = job => queue.Note($"{job.GetPayload<int>()}");
        queue["main"] = job =>
            Task.WhenAll(numbers.Select(one => job.CallChildAsync($"{one}", one, Of("child") with { OrderKey = "k" })));

        await queue.BeginAsync();

        Assert.That(queue.Notes, Is.EqualTo(string.Join(", ", numbers)));
    }

    [Test]
    [Needs(Need.Replica)]
    public async Task A_worker_that_may_not_write_to_the_parents_queue_leaves_the_child_to_another()
    {
        await using StepQueue queue = new(job => job.CallChildAsync("vm", 1, Of("child"), queue: "other"));
        queue["child"] = job => queue.Note("by a worker with all rights");
        await queue.BeginAsync();
        ILoomAuth auth = queue.Test.Store.Auth;
        await auth.AddUserAsync("root", null);
        await auth.GrantRoleAsync("root", "root");
        await auth.AddUserAsync("ann", null);
        await auth.AddRoleAsync("other");
        await auth.GrantPermissionAsync("other", new(PermissionKind.ReadWrite, KeyRange.Prefix("loom/jobs/other/")));
        await auth.GrantRoleAsync("ann", "other");
        await auth.EnableAsync();
        ILoomStore narrow = queue.Test.Store.As(LoomIdentity.FromUser("ann"));
        using CancellationTokenSource stop = new();

        Task running = narrow.Jobs("other").RunWorkerAsync((_, _) => queue.Note("narrow"), stop.Token);
        await queue.RunAsync();
        Assert.That(
            (await queue.Test.Store.Jobs("other").GetAsync(Id + "/:vm"))!.Info.State,
            Is.EqualTo(JobState.Waiting)
        );
        await queue.Test.Store.Jobs("other").EnqueueAsync("", Of("child"));
        await queue.RunAsync();
        queue.Start(queue: "other");

        Assert.That(
            ((await queue.RunAsync()).State, queue.Notes),
            Is.EqualTo((JobState.Done, "narrow, by a worker with all rights"))
        );
        await stop.CancelAsync();
        await running;
    }
}
