using Loom.TestNodes;
using NUnit.Framework;
using static System.TimeSpan;
using static Loom.Jobs.Tests.Steps.StepQueue;

namespace Loom.Jobs.Tests.Steps;

/// <summary>Goal: what a transaction says about a job, or together with a step, takes effect whole or is refused.</summary>
[OnEachStore]
[Needs(Need.Memory)]
public sealed class JobTransactionTests
{
    [Test]
    public async Task The_transaction_of_a_step_has_the_idempotency_key_of_that_step()
    {
        await using StepQueue queue = new();
        string? sent = null;
        queue["main"] = job => job.StepAsync("pay", _ =>
            {
                sent = job.IdempotencyKey;
                job.CommitWithStep(t => t.Put("payment", job.IdempotencyKey));
                return Task.CompletedTask;
            });

        await queue.BeginAsync();

        Assert.That(
            queue.Test.Store.Local().Get("payment")!.Value.ToArray(),
            Is.EqualTo(System.Text.Encoding.UTF8.GetBytes(sent!))
        );
    }

    [Test]
    public async Task A_step_awaits_a_transaction_whose_function_returns_a_value_task()
    {
        await using StepQueue queue = new(PayAsync);

        Assert.That((await queue.BeginAsync(new() { MaxAttempts = 1 })).Error, Does.Contain("no such account"));
    }

    [Test]
    public async Task A_result_that_is_too_large_undoes_nothing_also_if_its_step_commits_records()
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            await queue.Step(job, "first");
            await job.StepAsync(
                "large",
                async _ =>
                {
                    await queue.Note("large");
                    job.CommitWithStep(t => t.Put("record", "x"));
                    return new byte[8 << 20];
                },
                options: new() { MaxAttempts = 2 }
            );
        };

        JobInfo dead = await queue.BeginAsync(advance: FromMinutes(1));

        Assert.That((dead.IsParked, queue.Notes), Is.EqualTo((true, "first, large")));
    }

    [Test]
    public async Task One_transaction_changes_a_job_twice(
        [Values("signals", "cancel", "enqueue", "replace")] string how
    )
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            await job.WaitForSignalAsync<Purchase>(FromDays(1));
            await job.WaitForSignalAsync<Purchase>(FromDays(1));
        };
        queue["next"] = _ => Task.CompletedTask;
        queue.Start();
        await (how == "enqueue" ? Task.CompletedTask : queue.EnqueueAsync());
        await queue.Test.RunJobsAsync();

        await queue.Test.Store.CommitAsync(t =>
        {
            if (how == "enqueue")
            {
                t.Enqueue(queue.Jobs, "", Of("main") with { Id = Id });
            }

            t.Signal(queue.Jobs, Id, new Purchase(1));
            t.Signal(queue.Jobs, Id, new Purchase(2));
            if (how is "cancel" or "replace")
            {
                t.Cancel(queue.Jobs, Id);
            }

            if (how == "replace")
            {
                t.Enqueue(queue.Jobs, "", Of("next") with { Id = Id, ReplaceExisting = true });
            }
        });

        Assert.That((await queue.RunAsync()).State, Is.EqualTo(how == "cancel" ? JobState.Cancelled : JobState.Done));
        await queue.Test.RunJobsAsync(FromDays(15));
        Assert.That(queue.Keys, Is.Empty);
    }

    private static Task PayAsync(WorkflowContext job) => job.StepAsync("pay", _ =>
        {
            job.CommitWithStep(_ => ValueTask.FromException(new IOException("no such account")));
            return Task.CompletedTask;
        });
}
