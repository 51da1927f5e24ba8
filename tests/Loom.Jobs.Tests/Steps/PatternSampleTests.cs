using System.Collections.Concurrent;
using Loom.TestNodes;
using Loom.TestSupport;
using Microsoft.Extensions.DependencyInjection;
using NUnit.Framework;

namespace Loom.Jobs.Tests.Steps;

/// <summary>The samples of docs/embed/job-entities.md, and the saga of job-steps.md.</summary>
[OnEachStore]
[Needs(Need.Memory)]
internal sealed class PatternSampleTests
{
    [TestCase("bob", JobState.Done, "ann -5, bob 5")]
    [TestCase("closed", JobState.Dead, "ann -5, ann 5")]
    public async Task A_saga_refunds_when_its_deposit_fails(string to, JobState end, string booked)
    {
        await using SuiteStore test = new() { KillsWorkerAfterEachStep = true };
        World world = new();
        await using WorkflowHost host = await StartAsync<Mover>(test, world);

        await host.Jobs.EnqueueAsync(new Transfer("ann", to, 5), new JobOptions { Id = "t" });
        await test.RunJobsAsync(TimeSpan.FromMinutes(30));

        Assert.That(((await host.Jobs.GetAsync("t"))!.Info.State, world.Notes), Is.EqualTo((end, booked)));
    }

    [Test]
    public async Task An_update_is_accepted_until_the_record_says_that_it_is_too_late()
    {
        await using SuiteStore test = new();
        await using WorkflowHost host = await StartAsync<Shipper>(test, new World());
        ILoomStore store = test.Store;
        JobQueue jobs = store.Jobs(host.Jobs.Name);
        await jobs.EnqueueAsync(new Shipment(), new JobOptions { Id = "o" });

        Assert.That(await UpdateAsync("o"), Is.True);
        await test.RunJobsAsync();
        Assert.That((store.Local().Get<string>("parcels/o"), await UpdateAsync("o")), Is.EqualTo(("parcel", false)));

        async Task<bool> UpdateAsync(string id)
        {
            // sample: update
            bool isAccepted = await store.CommitAsync(async t =>
            {
                if (await t.GetAsync<string>($"parcels/{id}") is not null)
                {
                    return false;
                }

                t.Signal(jobs, id, new NewAddress("Elm Street 4"));
                return true;
            });
            // end
            return isAccepted;
        }
    }

    [Test]
    public async Task The_jobs_of_an_entity_run_one_after_the_other_also_across_their_waits()
    {
        await using SuiteStore test = new();
        World world = new();
        await using WorkflowHost host = await StartAsync<Teller>(test, world);
        JobQueue jobs = host.Jobs;

        await jobs.EnqueueAsync(new Deposit("ann", 500), new JobOptions { OrderKey = "ann" });
        await jobs.EnqueueAsync(new Deposit("ann", 1), new JobOptions { OrderKey = "ann" });
        await test.RunJobsAsync(TimeSpan.FromHours(9));

        Assert.That(world.Notes, Is.EqualTo("ann 500, ann 1"));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_digest_has_each_comment_of_its_day_once()
    {
        await using SuiteStore test = new();
        World world = new();
        await using WorkflowHost host = await StartAsync<Digester>(test, world);
        JobQueue jobs = host.Jobs;

        foreach (string text in (string[])["a", "b", "c", "d"])
        {
            // sample: collect
            await jobs.SignalOrEnqueueAsync(new Digest("ann"), new JobOptions { Id = "digest-ann" }, new Comment(text));
            // end
            await test.RunJobsAsync(TimeSpan.FromHours(13));
        }

        Assert.That(world.Notes, Is.EqualTo("ann ab, ann cd"));
    }

    private static Task<WorkflowHost> StartAsync<T>(SuiteStore test, World world)
        where T : class => WorkflowHost.StartAsync(test, loom => loom.AddJobHandler<T>().Services.AddSingleton(world));

    private sealed record Transfer(string From, string To, int Amount);

    private sealed record Shipment;

    private sealed record NewAddress(string Street);

    private sealed record Deposit(string Account, int Amount);

    private sealed record Digest(string User);

    private sealed record Comment(string Text);

    private sealed class Mover(World bank) : IWorkflow<Transfer>
    {
        public async Task RunAsync(Transfer transfer, WorkflowContext job)
        {
            // sample: saga
            await job.StepAsync("withdraw", transfer, (t, ct) =>
                bank.BookAsync(t.From, -t.Amount, job.IdempotencyKey, ct)
            );
            try
            {
                await job.StepAsync("deposit", transfer, (t, ct) =>
                    bank.BookAsync(t.To, t.Amount, job.IdempotencyKey, ct)
                );
            }
            catch (Exception e) when (e is StepFailedException or JobCanceledException)
            {
                await job.CleanUpAsync("refund", () =>
                    job.StepAsync("refund", transfer, (t, ct) =>
                        bank.BookAsync(t.From, t.Amount, job.IdempotencyKey, ct)
                    )
                );
                throw;
            }
            // end
        }
    }

    private sealed class Shipper(World carrier) : IWorkflow<Shipment>
    {
        public async Task RunAsync(Shipment payload, WorkflowContext job)
        {
            await job.WaitForSignalAsync<NewAddress>(TimeSpan.FromDays(1));

            // sample: status
            await job.StepAsync("ship", async ct =>
            {
                string parcel = await carrier.ShipAsync(job.IdempotencyKey, ct);
                job.CommitWithStep(t => t.Put($"parcels/{job.Id}", parcel));
            });
            // end
        }
    }

    private sealed class Teller(World bank) : IWorkflow<Deposit>
    {
        public async Task RunAsync(Deposit deposit, WorkflowContext job)
        {
            await job.DelayAsync("clearing", TimeSpan.FromMinutes(deposit.Amount));
            await job.StepAsync("book", ct => bank.BookAsync(deposit.Account, deposit.Amount, job.IdempotencyKey, ct));
        }
    }

    private sealed class Digester(World mail) : IWorkflow<Digest>
    {
        // sample: digest
        public async Task RunAsync(Digest digest, WorkflowContext job)
        {
            List<Comment> comments = [];
            DateTimeOffset end = job.UtcNow.AddDays(1);
            try
            {
                while (true)
                {
                    comments.Add(await job.WaitForSignalAsync<Comment>(end - job.UtcNow));
                }
            }
            catch (StepFailedException)
            {
                await job.StepAsync("send", comments, (all, ct) => mail.SendAsync(digest.User, all, ct));
            }
        }
        // end
    }

    /// <summary>The other systems, which note what they are asked to do.</summary>
    private sealed class World
    {
        private readonly ConcurrentQueue<string> notes = [];

        public string Notes => string.Join(", ", notes);

        public Task BookAsync(string account, int amount, string key, CancellationToken ct) =>
            account == "closed"
                ? throw new JobFailedException($"The booking {key} is refused.")
                : NoteAsync($"{account} {amount}", ct);

        public async Task<string> ShipAsync(string key, CancellationToken ct)
        {
            await NoteAsync(key, ct);
            return "parcel";
        }

        public Task SendAsync(string user, List<Comment> comments, CancellationToken ct) =>
            NoteAsync($"{user} {string.Concat(comments.Select(comment => comment.Text))}", ct);

        private Task NoteAsync(string text, CancellationToken ct) => Task.Run(() => notes.Enqueue(text), ct);
    }
}
