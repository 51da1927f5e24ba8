using Loom.TestNodes;
using Loom.TestSupport;
using Microsoft.Extensions.DependencyInjection;
using NUnit.Framework;

namespace Loom.Jobs.Tests.Steps;

/// <summary>The samples of docs/embed/job-steps.md and job-entities.md whose output those pages show.</summary>
[OnEachStore]
[Needs(Need.Memory)]
internal sealed class WalkthroughSampleTests
{
    private const string Page = "docs/embed/job-steps.md";
    private static readonly SampleConsole Console = new();

    [Test]
    [CountsRuns]
    public async Task A_replay_repeats_the_workflow_and_not_its_finished_step()
    {
        await using SuiteStore test = new();
        await using WorkflowHost host = await StartAsync<Checkout>(test);
        JobQueue jobs = host.Jobs;

        // sample: checkout-enqueue
        await jobs.EnqueueAsync(new Order("piano", Price: 900), new JobOptions { Id = "order-7" });
        // end
        await test.RunJobsAsync(TimeSpan.FromDays(2));
        Console.AssertPageShows(Page, "checkout-enqueue");

        // sample: checkout-journal
        foreach (JobStep step in await jobs.ListStepsAsync("order-7"))
        {
            Console.WriteLine($"{step.Kind} {step.Name}: {step.State}");
        }
        // end
        Console.AssertPageShows(Page, "checkout-journal");

        // sample: checkout-signal
        await jobs.SignalAsync("order-7", new Approval(By: "ann"));
        // end
        await test.RunJobsAsync();
        Console.AssertPageShows(Page, "checkout-signal");
        Assert.That((await jobs.GetAsync("order-7"))!.Info.State, Is.EqualTo(JobState.Done));

        IShop shop = new Partner();

        // sample: verify
        string? journal = await jobs.ExportJournalAsync("order-7");
        await WorkflowReplay.VerifyAsync(journal!, new Checkout(shop));
        // end
        Console.AssertPageShows(Page, "verify");
    }

    [Test]
    public async Task A_trip_without_a_car_is_undone_from_its_last_step_to_its_first()
    {
        await using SuiteStore test = new();
        await using WorkflowHost host = await StartAsync<TripBooker>(test);

        await host.Jobs.EnqueueAsync(new Trip("ann"), new JobOptions { Id = "trip" });
        await test.RunJobsAsync();

        Console.AssertPageShows(Page, "trip");
        Assert.That((await host.Jobs.GetAsync("trip"))!.Info.State, Is.EqualTo(JobState.Dead));
    }

    [Test]
    public async Task An_account_books_its_messages_in_their_order()
    {
        await using SuiteStore test = new();
        await using WorkflowHost host = await StartAsync<Bookkeeper>(test);
        ILoomStore store = test.Store;
        JobQueue jobs = host.Jobs;

        // sample: account-messages
        JobOptions inOrder = new() { OrderKey = "ann" };
        await jobs.EnqueueAsync(new Booking("ann", 500), inOrder);
        string last = await jobs.EnqueueAsync(new Booking("ann", -200), inOrder);

        await jobs.WaitForCompletionAsync(last);
        Console.WriteLine($"balance: {await store.GetAsync<int>("balances/ann")}");
        // end

        Console.AssertPageShows("docs/embed/job-entities.md", "account-messages");
    }

    private static Task<WorkflowHost> StartAsync<T>(SuiteStore test)
        where T : class =>
        WorkflowHost.StartAsync(test, loom =>
            loom.AddJobHandler<T>().Services.AddSingleton<IShop, Partner>().AddSingleton<IAgency, Partner>()
        );

    // sample: checkout
    public sealed record Order(string Item, int Price);

    public sealed class Checkout(IShop shop) : IWorkflow<Order>
    {
        public async Task RunAsync(Order order, WorkflowContext job)
        {
            Console.WriteLine("workflow: first line");

            string payment = await job.StepAsync("charge", order.Price, (price, ct) =>
                shop.ChargeAsync(price, job.IdempotencyKey, ct)
            );
            Console.WriteLine($"workflow: charge returned {payment}");

            Approval approval = await job.WaitForSignalAsync<Approval>(TimeSpan.FromDays(3));
            Console.WriteLine($"workflow: approved by {approval.By}");

            await job.StepAsync("ship", order.Item, (item, ct) => shop.ShipAsync(item, job.IdempotencyKey, ct));
        }
    }

    // end

    // sample: account
    public sealed record Booking(string Account, int Amount);

    public sealed class Bookkeeper : IJobHandler<Booking>
    {
        public async Task RunAsync(Booking payload, JobContext job, CancellationToken cancellationToken)
        {
            Console.WriteLine($"booking {payload.Amount}");
            await job.CompleteAsync(
                async t => await t.UpdateAsync<int>($"balances/{payload.Account}", old => old + payload.Amount),
                cancellationToken
            );
        }
    }

    // end

    public interface IShop
    {
        Task<string> ChargeAsync(int price, string key, CancellationToken ct);

        Task ShipAsync(string item, string key, CancellationToken ct);
    }

    private interface IAgency
    {
        Task BookAsync(string what, string tripId, CancellationToken ct);

        Task CancelIfBookedAsync(string what, string tripId, CancellationToken ct);
    }

    private sealed record Trip(string Traveller);

    private sealed class TripBooker(IAgency agency) : IWorkflow<Trip>
    {
        // sample: trip
        public async Task RunAsync(Trip trip, WorkflowContext job)
        {
            string[] parts = ["flight", "hotel", "car"];
            foreach (string part in parts)
            {
                await job.StepAsync(
                    $"book {part}",
                    part,
                    (what, ct) => agency.BookAsync(what, job.Id, ct),
                    undo: (what, ct) => agency.CancelIfBookedAsync(what, job.Id, ct)
                );
            }
        }
        // end
    }

    /// <summary>The other systems, which print what they are asked to do.</summary>
    private sealed class Partner : IShop, IAgency
    {
        public Task<string> ChargeAsync(int price, string key, CancellationToken ct)
        {
            Console.WriteLine($"shop: charged {price}");
            return Task.FromResult("payment-1");
        }

        public Task ShipAsync(string item, string key, CancellationToken ct)
        {
            Console.WriteLine($"shop: shipped the {item}");
            return Task.CompletedTask;
        }

        public Task BookAsync(string what, string tripId, CancellationToken ct)
        {
            if (what == "car")
            {
                Console.WriteLine("book car: sold out");
                throw new JobFailedException("Sold out.");
            }

            Console.WriteLine($"book {what}");
            return Task.CompletedTask;
        }

        public Task CancelIfBookedAsync(string what, string tripId, CancellationToken ct)
        {
            Console.WriteLine(what == "car" ? "cancel car: nothing to do" : $"cancel {what}");
            return Task.CompletedTask;
        }
    }
}
