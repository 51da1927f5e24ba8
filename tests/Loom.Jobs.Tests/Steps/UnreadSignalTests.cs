using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static System.Threading.Timeout;
using static System.TimeSpan;
using static Loom.Jobs.Tests.Steps.StepQueue;

namespace Loom.Jobs.Tests.Steps;

/// <summary>Goal: a signal that was accepted is read once, or the job says why not (J11).</summary>
[OnEachStore]
[Needs(Need.Memory)]
public sealed class UnreadSignalTests
{
    [Test]
    public async Task A_child_keeps_its_unread_signals_for_its_retry()
    {
        await using StepQueue queue = new(job => job.CallChildAsync("c", 1, Of("child")));
        queue.Broken.Add("check");
        queue["child"] = async job =>
        {
            await job.DelayAsync("pause", FromMinutes(1));
            await queue.Fragile(job, "check");
            await ReadAsync(queue, job);
        };
        await queue.BeginAsync();
        await queue.Jobs.SignalAsync("j/:c", new Purchase(7));
        await queue.RunAsync(FromMinutes(2));
        queue.Broken.Clear();

        await queue.Jobs.RetryAsync(Id);

        Assert.That(((await queue.RunAsync()).State, queue.Notes), Is.EqualTo((JobState.Done, "check, 7")));
    }

    [Test]
    public async Task A_signal_that_comes_while_an_idle_job_closes_starts_it_again()
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            try
            {
                await ReadAsync(queue, job, FromHours(1));
            }
            catch (StepFailedException)
            {
                await job.StepAsync("close", _ => SendAsync(queue, 7));
            }
        };

        JobInfo info = await queue.BeginAsync(advance: FromMinutes(70));

        Assert.That((info.State, queue.Notes), Is.EqualTo((JobState.Done, "7")));
    }

    [Test]
    public async Task A_dead_job_keeps_its_signals_for_its_retry_and_refuses_further_ones()
    {
        await using StepQueue queue = new();
        queue.Broken.Add("1");
        queue["main"] = job => ReadAsync(queue, job);
        await SendAsync(queue, 1);
        await SendAsync(queue, 2);
        queue.Start();
        await queue.RunAsync();

        LoomException? refusal = await Assert.CatchAsync<LoomException>(() => SendAsync(queue, 3));
        queue.Broken.Clear();
        await queue.Jobs.RetryAsync(Id);
        await queue.RunAsync();

        Assert.That(refusal, ErrorCode.Is(LoomErrorCode.SignalRefused).And.Message.Contains("Retry it"));
        Assert.That(queue.Notes, Is.EqualTo("1, 2"));
    }

    [Test]
    public async Task The_next_start_of_a_cancelled_job_gets_none_of_its_signals()
    {
        await using StepQueue queue = new();
        queue["main"] = job => ReadAsync(queue, job);
        await SendAsync(queue, 1);
        await queue.Jobs.CancelAsync(Id);

        await SendAsync(queue, 2);
        queue.Start();
        await queue.RunAsync();

        Assert.That(queue.Notes, Is.EqualTo("2"));
    }

    [Test]
    public async Task A_job_that_waits_to_replace_a_loop_lets_it_read_its_signals_first()
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            await ReadAsync(queue, job);
            await job.ContinueAsNewAsync("payload");
        };
        queue["next"] = job => queue.Step(job, "next");
        await queue.BeginAsync();
        await queue.Jobs.PauseAsync();
        await queue.EnqueueAsync(Of("next") with { ReplaceExisting = true });
        await SendAsync(queue, 1);
        await SendAsync(queue, 2);

        await queue.Jobs.ResumeAsync();
        await queue.RunAsync();

        Assert.That(queue.Notes, Is.EqualTo("1, 2, next"));
    }

    [Test]
    public async Task The_id_of_a_signal_is_known_after_several_starts([Values] bool continues)
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            await ReadAsync(queue, job);
            await (continues ? job.ContinueAsNewAsync("payload") : Task.CompletedTask);
        };
        queue.Start();

        foreach (int amount in (int[])[1, 2, 3, 1])
        {
            await SendAsync(queue, amount, signalId: $"{amount}");
            await queue.RunAsync();
        }

        Assert.That(queue.Notes, Is.EqualTo("1, 2, 3"));
    }

    [Test]
    public async Task A_job_that_waits_for_another_kind_names_what_it_has_got()
    {
        await using StepQueue queue = new(job => job.WaitForSignalAsync<Approval>(FromDays(3)));
        await queue.BeginAsync();

        await queue.Jobs.SignalAsync(Id, new Purchase(1));

        Assert.That((await queue.RunAsync()).Error, Does.Contain("'purchase'"));
        Assert.That((await queue.RunAsync(FromDays(4))).Error, Does.Contain("No signal").And.Contain("'purchase'"));
    }

    [Test]
    public async Task A_signal_of_a_derived_type_must_be_sent_as_its_base()
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
            await queue.Step(job, (await job.WaitForSignalAsync<Command>(FromDays(1))).GetType().Name);
        await queue.BeginAsync();

        ArgumentException? refusal = await Assert.CatchAsync<ArgumentException>(() =>
            queue.Jobs.SignalAsync(Id, new Upgrade(2))
        );
        await queue.Jobs.SignalAsync<Command>(Id, new Upgrade(2));
        await queue.RunAsync();

        Assert.That(refusal!.Message, Does.Contain("SignalAsync<Command>"));
        Assert.That(queue.Notes, Is.EqualTo(nameof(Upgrade)));
    }

    [Test]
    public async Task A_signal_of_an_inferred_type_must_be_sent_as_its_closed_base()
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
            await queue.Step(job, (await job.WaitForSignalAsync<Verdict>(FromDays(1))).GetType().Name);
        await queue.BeginAsync();

        await Assert.ThatAsync(
            () => queue.Jobs.SignalAsync(Id, new Accepted()),
            Throws.ArgumentException.With.Message.Contains("SignalAsync<Verdict>")
        );
        await queue.Jobs.SignalAsync<Verdict>(Id, new Accepted());
        await queue.RunAsync();

        Assert.That(queue.Notes, Is.EqualTo(nameof(Accepted)));
    }

    [Test]
    public async Task A_signal_must_be_sent_as_the_base_that_the_options_make_polymorphic([Values] bool isInferred)
    {
        JsonSerializerOptions json = isInferred
            ? new() { InferClosedTypePolymorphism = true }
            : new() { TypeInfoResolver = new DefaultJsonTypeInfoResolver { Modifiers = { ListVotes } } };
        await using StepQueue queue = new(options: new() { JsonOptions = json });
        queue["main"] = async job =>
            await queue.Step(job, (await job.WaitForSignalAsync<Vote>(FromDays(1))).GetType().Name);
        await queue.BeginAsync();

        await Assert.ThatAsync(
            () => queue.Jobs.SignalAsync(Id, new Yes()),
            Throws.ArgumentException.With.Message.Contains("SignalAsync<Vote>")
        );
        await queue.Jobs.SignalAsync<Vote>(Id, new Yes());
        await queue.RunAsync();

        Assert.That(queue.Notes, Is.EqualTo(nameof(Yes)));

        static void ListVotes(JsonTypeInfo type)
        {
            if (type.Type == typeof(Vote))
            {
                type.PolymorphismOptions = new() { DerivedTypes = { new(typeof(Yes), "yes") } };
            }
        }
    }

    private static Task SendAsync(StepQueue queue, int amount, string? signalId = null) =>
        queue.Jobs.SignalOrEnqueueAsync(
            "payload",
            Of("main") with
            {
                Id = Id,
            },
            new Purchase(amount),
            new() { DeduplicationId = signalId }
        );

    private static async Task ReadAsync(StepQueue queue, WorkflowContext job, TimeSpan? timeout = null) =>
        await queue.Fragile(job, $"{(await job.WaitForSignalAsync<Purchase>(timeout ?? InfiniteTimeSpan)).Amount}");

    [JsonDerivedType(typeof(Upgrade), "upgrade")]
    private abstract record Command;

    private sealed record Upgrade(int Level) : Command;

    [JsonPolymorphic(InferClosedTypePolymorphism = true)]
    private closed record Verdict;

    private sealed record Accepted : Verdict;

    private closed record Vote;

    private sealed record Yes : Vote;
}
