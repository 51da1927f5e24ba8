using Loom.Jobs.Tests.Steps;
using Loom.TestNodes;
using NUnit.Framework;
using static System.TimeSpan;
using static Loom.Jobs.Tests.Steps.StepQueue;

namespace Loom.Jobs.Tests;

/// <summary>Goal: no record that a producer writes into its queue makes Loom write outside that queue (J15).</summary>
[OnEachStore]
[Needs(Need.Memory)]
public sealed class ForgedJobTests
{
    private const string ChildId = Id + "/:c";

    private static readonly JobKeys Own = new("q");
    private static readonly JobKeys Other = new("other");
    private static readonly JobRecord Plain = new()
    {
        Kind = "main",
        Nonce = 1,
        MaxAttempts = 1,
    };

    [Test]
    public async Task A_job_with_a_forged_parent_ends_within_its_queue(
        [Values("prefix", "data", "queue", "sibling", "next")] string forged,
        [Values("claim", "takeover", "cancel", "cancel all", "transaction")] string how
    )
    {
        await using StepQueue queue = new();
        queue["main"] = job => queue.Step(job, "ran");
        JobRecord child = forged switch
        {
            "prefix" => Plain with { ParentQueue = "q", ParentData = "settings/" },
            "data" => ChildIn(Other) with { ParentQueue = "q" },
            "queue" => ChildIn(Own) with { ParentQueue = "other" },
            "sibling" => ChildIn(Other),
            _ => Plain with { Next = (ChildIn(Other) with { HasMailbox = true }).ToBytes() },
        };

        // The other queue has a real parent of this id, which has called its child in its own queue.
        await PutAsync(queue, Other.Later.Put(Id, Plain.ToBytes()), EntryIn(Other, "other", ChildIn(Other)));
        await PutAsync(queue, EntryIn(Own, "q", child));
        await PutAsync(queue, (how == "takeover" ? Own.Running : Own.Ready).Put(ChildId, child.ToBytes()));
        KeyValue[] before = Outside(queue);

        await (
            how switch
            {
                "cancel" => queue.Jobs.CancelAsync(ChildId),
                "cancel all" => queue.Jobs.CancelAllAsync(new()),
                "transaction" => queue.Test.Store.CommitAsync(t => t.Cancel(queue.Jobs, ChildId)),
                _ => Task.CompletedTask,
            }
        );
        queue.Start();
        JobInfo info = (await queue.EndAsync(ChildId)).Info;

        Assert.That(Outside(queue), Is.EqualTo(before));
        Assert.That((info.State, queue.Notes), Is.EqualTo((JobState.Dead, "")));
        Assert.That(info.Error, Does.Contain("has not called it"));
    }

    [Test]
    public async Task A_parent_that_is_forged_during_the_claim_is_not_told()
    {
        await using StepQueue queue = new();
        queue.Plain("main", (_, _) => PutAsync(queue, Own.Running.Put(ChildId, ChildIn(Other).ToBytes())));
        await PutAsync(queue, Own.Ready.Put(ChildId, Plain.ToBytes()));

        queue.Start();
        await queue.EndAsync(ChildId);

        Assert.That(Outside(queue), Is.Empty);
    }

    [Test]
    public async Task A_forged_journal_stops_no_child_of_another_parent(
        [Values("other", "no/name")] string named,
        [Values] bool byForce
    )
    {
        await using StepQueue queue = new();
        await PutAsync(queue, Other.Ready.Put(ChildId, ChildIn(Other).ToBytes()));
        await PutAsync(
            queue,
            Own.Ready.Put(Id, (Plain with { HasSteps = true }).ToBytes()),
            EntryIn(Own, named, ChildIn(Other))
        );
        KeyValue[] before = Outside(queue);

        await (byForce ? queue.Jobs.TerminateAsync(Id, undo: true) : queue.Jobs.CancelAsync(Id));
        queue.Start();
        await queue.RunAsync(FromMinutes(10));

        Assert.That(Outside(queue), Is.EqualTo(before));
    }

    [Test]
    public async Task A_forged_journal_enqueues_nothing_elsewhere(
        [Values("queue", "parent")] string forged,
        [Values] bool isRetry
    )
    {
        await using StepQueue queue = new(async job =>
        {
            await job.CallChildAsync("c", 1, Of("child"));
            await job.DelayAsync("rest", FromDays(1));
        });
        queue["child"] = job => isRetry ? queue.Fail(job, "book") : queue.Step(job, "book");
        await queue.BeginAsync();
        KeyValue pair = queue
            .Test.Store.Local()
            .Range(KeyRange.Single(queue.Keys.Single(key => key.EndsWith("/Child/c", StringComparison.Ordinal))))
            .KeyValues[0];
        StepRecord entry = StepRecord.Read("Child/c", pair.Value, pair.ModRevision.Number);
        entry =
            forged == "queue"
                ? entry with
                {
                    Queue = "other",
                }
                : entry with
                {
                    Child = (ChildIn(Other) with { HasMailbox = true }).ToBytes(),
                };
        await PutAsync(queue, new PutOperation(pair.Key, entry.ToBytes()));

        await (isRetry ? queue.Jobs.RetryAsync(Id) : queue.Jobs.CancelAsync(Id));
        JobInfo info = await queue.RunAsync();

        Assert.That(Outside(queue), Is.Empty);
        Assert.That(info.State, Is.EqualTo(forged == "queue" ? JobState.Parked : JobState.Dead));
        Assert.That(await queue.Jobs.TerminateAsync(Id, undo: false), Is.EqualTo(forged == "queue" || !isRetry));
    }

    [Test]
    public async Task Real_children_may_go_back_and_forth_between_queues()
    {
        await using StepQueue queue = new(job => job.CallChildAsync("c", 1, Of("there"), "other"));
        queue["there"] = job => job.CallChildAsync("c", 1, Of("stay"));
        queue["stay"] = job => job.CallChildAsync("c", 1, Of("back"), "q");
        queue["back"] = job => job.WaitForSignalAsync<Purchase>(FromDays(1));
        queue.Start(queue: "other");
        await queue.BeginAsync();

        await queue.Test.Store.CommitAsync(t => t.Signal(queue.Jobs, "j/:c/:c/:c", new Purchase(1)));

        Assert.That((await queue.RunAsync()).State, Is.EqualTo(JobState.Done));
    }

    private static JobRecord ChildIn(JobKeys parent) =>
        Plain with
        {
            ParentQueue = parent.Queue,
            ParentData = parent.DataOf(Plain).Text(""),
            StopKeys = parent.StopKeyOf(Plain),
        };

    private static PutOperation EntryIn(JobKeys parent, string childQueue, JobRecord child) =>
        parent.StepsOf(Plain).Put("Child/c", new StepRecord { Queue = childQueue, Child = child.ToBytes() }.ToBytes());

    private static async Task PutAsync(StepQueue queue, params Operation[] puts) =>
        await queue.Test.Store.TransactAsync(new Transaction([], puts, []));

    private static KeyValue[] Outside(StepQueue queue) =>
        [
            .. queue
                .Test.Store.Local()
                .Range(KeyRange.All)
                .KeyValues.Where(pair => !pair.Key.Span.StartsWith("loom/jobs/q/"u8)),
        ];
}
