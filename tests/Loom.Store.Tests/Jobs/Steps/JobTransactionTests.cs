using NUnit.Framework;
using static System.TimeSpan;
using static Loom.Store.Tests.Jobs.Steps.StepQueue;

namespace Loom.Store.Tests.Jobs.Steps;

/// <summary>Goal: what a transaction says about a job, or together with a step, takes effect whole or is refused.</summary>
public sealed class JobTransactionTests
{
    [Test]
    public async Task The_transaction_of_a_step_has_the_idempotency_key_of_that_step()
    {
        await using StepQueue queue = new();
        string? sent = null;
        queue["main"] = (job, _) => job.StepAsync("pay", _ =>
            {
                sent = job.IdempotencyKey;
                job.CommitWithStep(t => t.Put("payment", job.IdempotencyKey));
                return Task.CompletedTask;
            });

        await queue.BeginAsync();

        Assert.That(
            queue.Test.Store.Get("payment")!.Value.ToArray(),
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
        queue["main"] = async (job, _) =>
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

        Assert.That((dead.State, queue.Notes), Is.EqualTo((JobState.Dead, "first, large")));
    }

    private static Task PayAsync(JobClaim job, CancellationToken _) => job.StepAsync("pay", _ =>
        {
            job.CommitWithStep(_ => ValueTask.FromException(new IOException("no such account")));
            return Task.CompletedTask;
        });
}
