using System.Collections.Concurrent;
using System.Globalization;
using Loom.Jobs;

namespace Loom.Scenarios.Versions;

/// <summary>
/// The handlers of the golden jobs, which note each run. Golden files hold their journals, so do not change the calls.
/// </summary>
internal sealed class GoldenJobHandlers(TimeProvider time, string worker)
{
    public const int Version = 3;

    private static readonly StepOptions Once = new() { MaxAttempts = 1 };

    private readonly DateTimeOffset start = time.GetUtcNow();

    /// <summary>Whether a job or step of a kind that hangs waits for its token, and so keeps its claim.</summary>
    public bool Hangs { get; init; }

    public ConcurrentQueue<CancellationToken> Hanging { get; } = new();

    public ConcurrentQueue<(string Queue, string What)> Runs { get; } = new();

    /// <summary>A worker runs one job at a time, and retries without jitter, so that each run has the same order.</summary>
    public JobWorkerOptions Options() =>
        new()
        {
            Name = worker,
            MaxConcurrency = 1,
            SilenceTimeout = TimeSpan.FromDays(10),
            DrainTimeout = TimeSpan.Zero,
            RetryPolicy = (_, _) => TimeSpan.FromHours(1),
            DoneRetention = TimeSpan.FromDays(30),
            DeadRetention = TimeSpan.FromDays(30),
        };

    public Task RunAsync(JobContext job, CancellationToken token)
    {
        Func<WorkflowContext, JobInfo, Task>? workflow = job.Info.Kind switch
        {
            "sleeper" => SleeperAsync,
            "saga" => SagaAsync,
            "parent" => ParentAsync,
            "failing-parent" => FailingParentAsync,
            "uncommitted" => UncommittedAsync,
            "loop" => LoopAsync,
            "cleaner" => CleanerAsync,
            "hanging-step" => HangingStepAsync,
            _ => null,
        };
        JobInfo info = job.Info;
        return workflow is null
            ? PlainAsync(job, token)
            : job.RunWorkflowAsync(context => workflow(context, info), Version);
    }

    private async Task PlainAsync(JobContext job, CancellationToken token)
    {
        Note(job.Info, $"progress {job.GetProgress<int>()} {GoldenFacts.Text(job.Payload)}", job.IdempotencyKey);
        switch (job.Info.Kind)
        {
            case "fails":
                throw new HandlerException("boom-always");
            case "flaky" when job.Info.Attempts < 3:
                await job.HeartbeatAsync(job.Info.Attempts * 10, token);
                throw new HandlerException("boom-flaky");
            case "unreadable":
                _ = job.GetPayload<int>();
                break;
            case "hangs":
                await HangAsync(token);
                break;
        }

        job.SetResult($"attempt {job.Info.Attempts}");
    }

    private async Task SleeperAsync(WorkflowContext job, JobInfo info)
    {
        bool isNew = job.IsVersionAtLeast(2);
        string booked = await BookAsync(job, info, "book");
        await job.StepAsync(
            "flaky",
            async _ =>
            {
                int progress = job.GetProgress<int>();
                Note(info, $"flaky {progress}", job.IdempotencyKey);
                await job.HeartbeatAsync(progress + 1);
                return progress > 0 ? progress : throw new HandlerException("boom-step");
            },
            new StepOptions { MaxAttempts = 2 }
        );
        DateTimeOffset tired = job.UtcNow;
        await job.DelayAsync("sleep", TimeSpan.FromHours(3));
        Parcel first = await job.WaitForSignalAsync<Parcel>(TimeSpan.FromHours(2), "door");
        Parcel second = await job.WaitForSignalAsync<Parcel>(TimeSpan.FromHours(2), "door");
        Guid id = job.NewGuid("receipt");
        await job.StepAsync("receipt", _ => Noted(info, "receipt", $"{id}"));
        job.SetResult($"{isNew} {booked} {GoldenFacts.Text(tired)} {first.Number} {second.Number}");
    }

    private async Task SagaAsync(WorkflowContext job, JobInfo info)
    {
        await BookAsync(job, info, "flight");
        await BookAsync(job, info, "hotel", undoFails: job.GetPayload<string>() == "stuck");
        await job.StepAsync("pay", _ => Failed(info, "pay", job.IdempotencyKey), Once);
    }

    private async Task ParentAsync(WorkflowContext job, JobInfo info)
    {
        string result = await job.CallChildAsync<string, string>("done", "small", new() { Kind = "ok" });
        try
        {
            await job.CallChildAsync("dead", "small", new() { Kind = "fails", MaxAttempts = 1 });
        }
        catch (StepFailedException failure)
        {
            result += $" {failure.IsCausedBy<HandlerException>()}";
        }

        await job.CallChildAsync("open", job.GetPayload<string>(), new() { Kind = job.Id });
        job.SetResult(result);
    }

    private async Task FailingParentAsync(WorkflowContext job, JobInfo info)
    {
        await job.CallChildAsync("booked", "2", new() { Kind = "loop" });
        await job.StepAsync("pay", _ => Failed(info, "pay", job.IdempotencyKey), Once);
    }

    private async Task UncommittedAsync(WorkflowContext job, JobInfo info) =>
        await job.StepAsync(
            "charge",
            async _ =>
            {
                await Noted(info, "charge", job.IdempotencyKey);
                job.CommitWithStep(_ => Failed(info, "commit", ""));
                return "charged";
            },
            undo: (result, _) => Noted(info, $"undo {result}", job.IdempotencyKey),
            new StepOptions { MaxAttempts = 2 }
        );

    private async Task LoopAsync(WorkflowContext job, JobInfo info)
    {
        int round = int.Parse(job.GetPayload<string>(), CultureInfo.InvariantCulture);
        await BookAsync(job, info, $"round-{round}-{job.IsVersionAtLeast(2)}");
        if (round > 0)
        {
            await job.DelayAsync("rest", TimeSpan.FromHours(1));
        }

        if (round < 2)
        {
            await job.ContinueAsNewAsync($"{round + 1}");
        }
    }

    private async Task CleanerAsync(WorkflowContext job, JobInfo info)
    {
        try
        {
            await job.StepAsync("work", _ => Failed(info, "work", job.IdempotencyKey), Once);
        }
        finally
        {
            await job.CleanUpAsync("tidy", () => job.StepAsync("sweep", _ => Noted(info, "sweep", job.IdempotencyKey)));
        }
    }

    private async Task HangingStepAsync(WorkflowContext job, JobInfo info)
    {
        await BookAsync(job, info, "book");
        string result = await job.StepAsync(
            "call",
            async token =>
            {
                Note(info, "call", job.IdempotencyKey);
                await HangAsync(token);
                return "called";
            },
            new StepOptions { MaxAttempts = job.GetPayload<int>() }
        );
        job.SetResult(result);
    }

    private Task<string> BookAsync(WorkflowContext job, JobInfo info, string name, bool undoFails = false) =>
        job.StepAsync(
            name,
            $"{name} input",
            async (_, _) =>
            {
                await Noted(info, name, job.IdempotencyKey);
                return $"{name} result";
            },
            undo: (input, result, _) =>
                undoFails
                    ? Failed(info, $"undo {input} {result}", job.IdempotencyKey)
                    : Noted(info, $"undo {input} {result}", job.IdempotencyKey),
            new StepOptions { MaxAttempts = 2 }
        );

    private Task HangAsync(CancellationToken token)
    {
        if (!Hangs)
        {
            return Task.CompletedTask;
        }

        Hanging.Enqueue(token);
        return Task.Delay(Timeout.Infinite, token);
    }

    private Task Noted(JobInfo job, string what, string key)
    {
        Note(job, what, key);
        return Task.CompletedTask;
    }

    private Task Failed(JobInfo job, string what, string key)
    {
        Note(job, what, key);
        return Task.FromException(new HandlerException($"boom-{what.Split(' ')[0]}"));
    }

    // A key comes from a random number in the job's record, so it is only known for a job that was loaded.
    private void Note(JobInfo job, string what, string key) =>
        Runs.Enqueue(
            (
                job.Queue,
                $"{GoldenFacts.Text(time.GetUtcNow())} {job.Id} #{job.Attempts} {what} {(job.CreatedAt < start ? key : "new")}"
            )
        );

    [JobKind("parcel")]
    internal sealed record Parcel(int Number);

    /// <summary>Has no stack trace, which would put the paths of a checkout into the stored error.</summary>
    private sealed class HandlerException(string message) : Exception(message)
    {
        public override string? StackTrace => null;

        public override string ToString() => Message;
    }
}
