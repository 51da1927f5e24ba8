using Loom.TestNodes;
using Loom.TestSupport;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using NUnit.Framework;

namespace Loom.Jobs.Tests;

/// <summary>The samples of docs/embed/jobs.md that send a receipt, with what they print.</summary>
[OnEachStore]
internal sealed class ReceiptSampleTests
{
    private const string Page = "docs/embed/jobs.md";
    private static readonly SampleConsole Console = new();

    [Test]
    [Needs(Need.Memory)]
    public async Task A_receipt_is_sent_in_its_third_attempt()
    {
        await using SuiteStore test = new();
        using IHost host = await StartAsync(test, new MailService(failures: 2));
        ILoomStore store = test.Store;

        Task sending = SendAsync();
        await Wait.UntilAsync(async () => await store.Jobs("mail").GetAsync("receipt-7") is not null, "it is enqueued");
        await test.RunJobsAsync(TimeSpan.FromSeconds(5));
        await sending;

        Console.AssertPageShows(Page, "receipt-enqueue");
        await host.StopAsync();

        async Task SendAsync()
        {
            // sample: receipt-enqueue
            JobQueue jobs = store.Jobs("mail");
            await jobs.EnqueueAsync(new Receipt("ann@example.com"), new JobOptions { Id = "receipt-7" });

            JobDetails? ended = await jobs.WaitForCompletionAsync("receipt-7"); // only to show the result
            Console.WriteLine($"{ended!.Info.State} after {ended.Info.Attempts} attempts");
            // end
        }
    }

    [Test]
    public async Task An_order_and_its_receipt_are_stored_together_or_not_at_all()
    {
        await using SuiteStore test = new();
        ILoomStore store = test.Store;
        JobQueue jobs = store.Jobs("mail");

        await OrderAsync();
        Assert.That(await store.DeleteAsync("orders/8"), Is.True);
        LoomException? refusal = await Assert.CatchAsync<LoomException>(OrderAsync);

        Assert.That(refusal!.Code, Is.EqualTo(LoomErrorCode.JobAlreadyExists));
        Assert.That(store.Local().Get("orders/8"), Is.Null);

        async Task OrderAsync()
        {
            // sample: receipt-outbox
            await store.CommitAsync(t =>
            {
                t.Put("orders/8", "2 apples");
                t.Enqueue(jobs, new Receipt("ann@example.com"), new JobOptions { Id = "receipt-8" });
            });
            // end
        }
    }

    [Test]
    [Needs(Need.Memory)]
    public async Task A_dead_receipt_is_listed_and_sent_by_a_retry()
    {
        await using SuiteStore test = new();
        using IHost host = await StartAsync(test, new MailService(failures: 2));
        JobQueue jobs = test.Store.Jobs("mail");

        // sample: receipt-attempts
        await jobs.EnqueueAsync(new Receipt("bob@example.com"), new JobOptions { Id = "receipt-9", MaxAttempts = 2 });
        // end
        await test.RunJobsAsync(TimeSpan.FromSeconds(2));

        // sample: receipt-dead
        await foreach (JobInfo dead in jobs.ListAsync(JobState.Dead))
        {
            Console.WriteLine($"{dead.Id} is dead: {dead.Failures[^1].Error}");
            await jobs.RetryAsync(dead.Id);
        }
        // end
        await test.RunJobsAsync();

        Console.AssertPageShows(Page, "receipt-dead");
        Assert.That((await jobs.GetAsync("receipt-9"))!.Info.State, Is.EqualTo(JobState.Done));
        await host.StopAsync();
    }

    private static async Task<IHost> StartAsync(SuiteStore test, MailService mail)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { EnvironmentName = "Development" });
        builder.Configuration["Loom:DataDirectory"] = "unused";
        // sample: receipt-host
        LoomBuilder loom = builder.Services.AddLoom(builder.Configuration.GetSection("Loom"));
        loom.AddJobHandler<ReceiptSender>("mail");
        // end
        builder.Services.AddSingleton(mail);
        builder.Services.UseSuiteStore(test);
        IHost host = builder.Build();
        await host.StartAsync();
        return host;
    }

    // sample: receipt-handler
    [JobKind("receipt")] // optional: without it, the kind is the type's full name
    public sealed record Receipt(string To);

    public sealed class ReceiptSender(MailService mail) : IJobHandler<Receipt>
    {
        public async Task RunAsync(Receipt payload, JobContext job, CancellationToken cancellationToken)
        {
            Console.WriteLine($"attempt {job.Info.Attempts}: sending to {payload.To}");
            await mail.SendAsync(payload.To, job.IdempotencyKey, cancellationToken);
        }
    }

    // end

    /// <summary>A mail server whose first calls fail.</summary>
    public sealed class MailService(int failures)
    {
        private int calls;

        public Task SendAsync(string to, string key, CancellationToken ct)
        {
            ct.ThrowIfCancellationRequested();
            ArgumentException.ThrowIfNullOrEmpty(to);
            ArgumentException.ThrowIfNullOrEmpty(key);
            if (Interlocked.Increment(ref calls) <= failures)
            {
                throw new IOException("The mail server is down.");
            }

            return Task.CompletedTask;
        }
    }
}
