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

    private static Task PayAsync(JobClaim job, CancellationToken _) => job.StepAsync("pay", _ =>
        {
            job.CommitWithStep(_ => ValueTask.FromException(new IOException("no such account")));
            return Task.CompletedTask;
        });
}
