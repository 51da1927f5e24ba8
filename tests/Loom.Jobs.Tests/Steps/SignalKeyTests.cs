using Loom.TestNodes;
using NUnit.Framework;
using static System.TimeSpan;
using static Loom.Jobs.Tests.Steps.StepQueue;

namespace Loom.Jobs.Tests.Steps;

/// <summary>Goal: a signal reaches only the wait that it is meant for, and a mistake with a key is reported (J11).</summary>
[OnEachStore]
[Needs(Need.Memory)]
public sealed class SignalKeyTests
{
    [Test]
    public async Task Each_branch_of_a_fan_out_gets_its_own_parcel()
    {
        await using StepQueue queue = new() { DoneRetention = FromDays(1) };
        queue.Test.KillsWorkerAfterEachStep = true;
        queue["main"] = job => job.FanOutAsync("parcels", ["a", "b", "c/1"], key => InvoiceAsync(queue, job, key));
        await queue.BeginAsync();

        await queue.Jobs.SignalAsync(Id, new Purchase(2), For("b"));
        await queue.ExpectAsync(JobState.Waiting, "b: 2");
        await queue.Test.Store.CommitAsync(t => t.Signal(queue.Jobs, Id, new Purchase(3), For("c/1")));
        await queue.ExpectAsync(JobState.Waiting, "b: 2, c/1: 3");
        await queue.Jobs.SignalOrEnqueueAsync("", Of("main") with { Id = Id }, new Purchase(1), For("a"));
        await queue.ExpectAsync(JobState.Done, "b: 2, c/1: 3, a: 1");
    }

    [Test]
    public async Task The_sample_of_the_guide_invoices_only_the_parcel_that_has_come()
    {
        await using StepQueue queue = new();
        Shop shop = new(queue);
        JobQueue jobs = queue.Jobs;
        string[] items = ["piano", "stool"];
        queue["main"] = async job =>
        {
            // sample: keyed-wait
            await job.FanOutAsync("parcels", items, async item =>
            {
                Parcel parcel = await job.WaitForSignalAsync<Parcel>(TimeSpan.FromDays(3), key: item);
                await job.StepAsync($"invoice {item}", ct => shop.InvoiceAsync(item, parcel.Weight, ct));
            });
            // end
        };
        queue.Start();
        await queue.EnqueueAsync(id: "order-7");

        // sample: keyed-signal
        await jobs.SignalAsync("order-7", new Parcel(Weight: 12), new SignalOptions { Key = "stool" });
        // end
        await queue.Test.RunJobsAsync();

        Assert.That(queue.Notes, Is.EqualTo("stool: 12"));
        Assert.That((await queue.InfoAsync("order-7")).WaitDescription, Is.EqualTo("signal 'parcel/piano#1'"));
    }

    [Test]
    public async Task A_release_that_swaps_two_waits_does_not_swap_their_answers()
    {
        await using StepQueue queue = new();
        queue["main"] = job => AskAsync(job, "legal", "finance");
        await queue.BeginAsync();
        await queue.Jobs.SignalAsync(Id, new Approval("lea"), For("legal"));
        await queue.RunAsync();

        queue["main"] = job => AskAsync(job, "finance", "legal");
        await queue.Jobs.SignalAsync(Id, new Approval("fin"), For("finance"));

        await queue.ExpectAsync(JobState.Done, "finance: fin, legal: lea");
        Assert.That(
            (await queue.Jobs.ListStepsAsync(Id)).Select(step => step.Name),
            Is.SupersetOf((string[])["approve/legal#1", "approve/finance#1"])
        );

        async Task AskAsync(WorkflowContext job, params string[] keys)
        {
            Approval[] all = await Task.WhenAll(keys.Select(key => job.WaitForSignalAsync<Approval>(FromDays(1), key)));
            await queue.Step(job, $"{keys[0]}: {all[0].By}, {keys[1]}: {all[1].By}");
        }
    }

    [TestCase("a", null, "'purchase' without a key")]
    [TestCase(null, "a", "'purchase' with the key 'a'")]
    [TestCase("a", "A", "'purchase' with the key 'A'")]
    public async Task A_signal_with_another_key_stays_unread_and_is_named(string? awaited, string? sent, string error)
    {
        await using StepQueue queue = new();
        queue["main"] = job => InvoiceAsync(queue, job, awaited);
        await queue.BeginAsync();

        await queue.Jobs.SignalAsync(Id, new Purchase(1), For(sent));

        Assert.That((await queue.ExpectAsync(JobState.Waiting, "")).Error, Does.Contain(error));
        Assert.That((await queue.ExpectAsync(JobState.Dead, "", FromDays(2))).Error, Does.Contain(error));
    }

    [Test]
    public async Task A_forgotten_key_is_named_although_a_child_is_at_work()
    {
        await using StepQueue queue = new();
        queue["child"] = job => job.DelayAsync("month", FromDays(30));
        queue["main"] = job => Task.WhenAll(InvoiceAsync(queue, job, "a"), job.CallChildAsync("c", 1, Of("child")));
        await queue.BeginAsync();

        await queue.Jobs.SignalAsync(Id, new Purchase(1));

        Assert.That((await queue.RunAsync()).Error, Does.Contain("'purchase' without a key"));
    }

    [Test]
    public async Task A_handler_gets_the_signals_of_all_keys_in_their_order()
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            List<int> amounts = [];
            job.OnSignal<Purchase>(purchase => amounts.Add(purchase.Amount));
            await job.WaitUntilAsync("three", () => amounts.Count == 3);
            await queue.Step(job, string.Concat(amounts));
        };
        await queue.BeginAsync();

        await queue.Jobs.SignalAsync(Id, new Purchase(1), For("b"));
        await queue.Jobs.SignalAsync(Id, new Purchase(2));
        await queue.Jobs.SignalAsync(Id, new Purchase(3), For("a"));

        await queue.ExpectAsync(JobState.Done, "123");
    }

    [Test]
    public async Task Two_waits_that_cannot_be_told_apart_park_the_job_until_it_follows_the_advice(
        [Values(null, "same")] string? shared,
        [Values] bool usesKeys
    )
    {
        await using StepQueue queue = new();
        queue["main"] = job => job.FanOutAsync("parcels", ["a", "b"], _ => InvoiceAsync(queue, job, shared));
        JobInfo parked = await queue.BeginAsync();
        Assert.That(parked.State, Is.EqualTo(JobState.Parked));
        Assert.That(parked.Error, Does.Contain("own key").And.Contain("one wait after the other"));

        queue["main"] = async job =>
        {
            Task<Purchase> WaitAsync(string key) =>
                job.WaitForSignalAsync<Purchase>(FromDays(1), usesKeys ? key : shared);
            Purchase[] both = usesKeys
                ? await Task.WhenAll(WaitAsync("a"), WaitAsync("b"))
                : [await WaitAsync("a"), await WaitAsync("b")];
            await queue.Step(job, $"{both[0].Amount}{both[1].Amount}");
        };
        queue.Start();
        await queue.Jobs.SignalAsync(Id, new Purchase(2), For(usesKeys ? "b" : shared));
        await queue.Jobs.SignalAsync(Id, new Purchase(1), For(usesKeys ? "a" : shared));

        await queue.ExpectAsync(JobState.Done, usesKeys ? "12" : "21");
    }

    [Test]
    public async Task A_key_that_no_wait_could_have_is_refused([Values("", ":a", "a/:b", "a\tb")] string key)
    {
        await using StepQueue queue = new();

        Assert.That(() => queue.Jobs.SignalAsync(Id, new Purchase(1), For(key)), Throws.ArgumentException);
    }

    private static SignalOptions For(string? key) => new() { Key = key };

    private static async Task InvoiceAsync(StepQueue queue, WorkflowContext job, string? key)
    {
        Purchase parcel = await job.WaitForSignalAsync<Purchase>(FromDays(1), key);
        await queue.Step(job, $"{key}: {parcel.Amount}");
    }

    [JobKind("parcel")]
    private sealed record Parcel(int Weight);

    private sealed class Shop(StepQueue queue)
    {
        public Task InvoiceAsync(string item, int weight, CancellationToken ct) =>
            queue.Note($"{item}: {weight}").WaitAsync(ct);
    }
}
