using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Core.Tests.Records;

/// <summary>Runs the first sample of the guide on subscriptions. The others are those of samples/Postgres.</summary>
[OnEachStore]
internal sealed class SubscriptionSampleTests
{
    private static readonly SampleConsole Console = new();

    [Test]
    public async Task A_subscription_gets_a_copy_and_then_the_changes()
    {
        await using SuiteStore test = new();
        LoomMap<long, string> names = test.Store.Map<long, string>("names");
        await names.PutAsync(1, "Ann");
        await names.PutAsync(2, "Bob");

        using CancellationTokenSource stop = new();
        CountedPrinter printer = new(names);
        Task running = printer.RunAsync(stop.Token);
        await Wait.UntilAsync(() => printer.Count == 2);
        await names.PutAsync(1, "Anna");
        await names.DeleteAsync(2);
        await Wait.UntilAsync(() => printer.Count == 4);

        await stop.CancelAsync();
        await running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Console.AssertPageShows("docs/embed/subscriptions.md", "subscription-printer");
    }

    // sample: subscription-printer
    public class Printer(LoomMap<long, string> names) : LoomSubscription<long, string>(names, "printer")
    {
        // A console cannot remember which batch it has got last. A database can, as the next example shows.
        public override Task<string?> GetPositionAsync(CancellationToken cancellationToken) =>
            Task.FromResult<string?>(PositionNotKept);

        public override Task BeginCopyAsync(SubscriptionBatch<long, string> batch, CancellationToken cancellationToken)
        {
            Console.WriteLine("a copy starts");
            return Task.CompletedTask;
        }

        public override Task HandleAsync(SubscriptionBatch<long, string> batch, CancellationToken cancellationToken)
        {
            string source = batch.CopyReason is null ? "change" : "copy";
            foreach (LoomChange<long, string> change in batch.Changes)
            {
                Console.WriteLine($"{source}: {change.Kind} {change.Key} ({change.Value ?? "no value"})");
            }

            return Task.CompletedTask;
        }
    }

    // end

    /// <summary>Counts the changes that were printed, so that the test can wait for them.</summary>
    private sealed class CountedPrinter(LoomMap<long, string> names) : Printer(names)
    {
        private int count;

        public int Count => Volatile.Read(ref count);

        public override async Task HandleAsync(
            SubscriptionBatch<long, string> batch,
            CancellationToken cancellationToken
        )
        {
            await base.HandleAsync(batch, cancellationToken);
            Interlocked.Add(ref count, batch.Changes.Count);
        }
    }
}
