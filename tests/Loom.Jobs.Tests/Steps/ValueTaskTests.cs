using Loom.TestNodes;
using NUnit.Framework;

namespace Loom.Jobs.Tests.Steps;

/// <summary>A step and its undo may each return a Task or a ValueTask.</summary>
[OnEachStore]
[Needs(Need.Memory)]
internal sealed class ValueTaskTests
{
    [Test]
    public async Task The_calls_of_a_store_are_steps_that_run_once()
    {
        await using StepQueue queue = new();
        ILoomStore store = queue.Test.Store;
        await store.PutAsync("k", 7);
        queue.Test.KillsWorkerAfterEachStep = true;
        queue["main"] = async job =>
        {
            long id = await job.StepAsync("id", ct => store.NextIdAsync("ids", ct));
            int read = await job.StepAsync("read", ct => store.GetAsync<int>("k", ct));
            await job.StepAsync("change", async ct =>
            {
                await store.PutAsync("k", 8, ct);
            });
            job.SetResult($"{id} {read}");
        };

        await queue.BeginAsync(advance: TimeSpan.FromMinutes(1));

        Assert.That((await queue.EndAsync()).GetResult<string>(), Is.EqualTo("1 7"));
    }

    [Test]
    public async Task Each_pair_of_step_and_undo_is_awaited_and_passes_its_result()
    {
        await using StepQueue queue = new();
        async ValueTask NoteAsync(string text)
        {
            await Task.Yield();
            await queue.Note(text);
        }

        queue["main"] = async job =>
        {
            await job.StepAsync("1", _ => Task.FromResult("a"), (result, _) => NoteAsync(result));
            await job.StepAsync("2", _ => ValueTask.FromResult("b"), (result, _) => queue.Note(result));
            await job.StepAsync("3", _ => ValueTask.FromResult("c"), (result, _) => NoteAsync(result));
            await job.StepAsync("4", async _ => await ValueTask.FromResult("d"), (result, _) => NoteAsync(result));
            await job.StepAsync("5", _ => ValueTask.FromResult("e"), async (result, _) => await NoteAsync(result));
            await job.StepAsync("6", _ => queue.Note("F"), _ => NoteAsync("f"));
            await job.StepAsync("7", _ => NoteAsync("G"), _ => queue.Note("g"));
            await job.StepAsync("8", _ => NoteAsync("H"), _ => NoteAsync("h"));
            await job.StepAsync("9", async _ => await NoteAsync("I"), async _ => await NoteAsync("i"));
            throw new JobFailedException("no");
        };

        await queue.BeginAsync();

        Assert.That(queue.Notes, Is.EqualTo("F, G, H, I, i, h, g, f, e, d, c, b, a"));
    }

    [Test]
    public async Task A_ValueTask_that_was_not_awaited_is_no_result([Values] bool hasResult)
    {
        await using StepQueue queue = new();
        queue["main"] = job =>
            hasResult
                ? job.StepAsync("s", _ => Task.FromResult(new ValueTask<int>(1)))
                : job.StepAsync("s", _ => Task.FromResult(ValueTask.CompletedTask));

        JobInfo job = await queue.BeginAsync();

        Assert.That(job.IsParked);
        Assert.That(job.Error, Does.Contain("is a task"));
    }
}
