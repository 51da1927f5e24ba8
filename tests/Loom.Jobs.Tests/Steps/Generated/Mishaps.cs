using Loom.TestSupport;
using static Loom.Jobs.Tests.Steps.StepQueue;

namespace Loom.Jobs.Tests.Steps.Generated;

/// <summary>
/// Runs the workers of a generated workflow whose steps act on a <see cref="World"/>. Between an effect and its record, a
/// worker may die, pause or be replaced by a deployment, the job may be cancelled, or the response may be lost.
/// </summary>
internal sealed class Mishaps
{
    private const int MaxMishaps = 5;
    private static readonly int[] PauseSeconds = [1, 10, 30, 600, 100_000];

    private readonly StepQueue queue;
    private readonly World world;
    private readonly Random random;
    private readonly Dictionary<string, Form> forms;
    private readonly Dictionary<string, DateTimeOffset> downUntil = [];
    private readonly Dictionary<string, Worker> workers = [];

    // The name of the worker of each claim, by the claim's token and job.
    private readonly Dictionary<string, string> holders = [];
    private readonly List<(Worker Worker, DateTimeOffset Until)> pauses = [];
    private readonly Lock gate = new();
    private int mishaps;

    public Mishaps(StepQueue queue, World world, Part body, Random random)
    {
        this.queue = queue;
        this.world = world;
        this.random = random;
        Dictionary<string, Part> parts = body.All.ToDictionary(part => part.Name);
        forms = parts.ToDictionary(one => one.Key, _ => (Form)random.Next(Enum.GetValues<Form>().Length));
        queue["main"] = job => new Interpreter(job, StepAsync).RunJobAsync(parts[job.GetPayload<string>()]);
        queue.Plain("plain", async (job, token) =>
            job.SetResult(
                await ActAsync(parts[job.GetPayload<string>()], job.IdempotencyKey, job.FencingToken + job.Id, token)
            )
        );
        queue.Claimed = NoteHolder;
        for (int count = random.Next(1, 3); count > 0; count--)
        {
            StartWorker();
        }
    }

    private enum Form
    {
        Plain,
        Undo,
        UndoWithResult,
        AtMostOnce,
        AtMostOnceWithUndo,
        PlainChild,
        AtMostOncePlainChild,
    }

    /// <summary>Whether the steps that were refused succeed from now on.</summary>
    public bool IsMended { get; set; }

    /// <summary>When the next paused worker resumes, or null if none is paused.</summary>
    public DateTimeOffset? NextResume
    {
        get
        {
            lock (gate)
            {
                return pauses.Count == 0 ? null : pauses.Min(pause => pause.Until);
            }
        }
    }

    private DateTimeOffset Now => queue.Test.Time.GetUtcNow();

    public bool HasUndo(string step) => forms[step] is Form.Undo or Form.UndoWithResult or Form.AtMostOnceWithUndo;

    public async Task ResumeDueAsync()
    {
        Worker[] due;
        lock (gate)
        {
            due = [.. pauses.Where(pause => pause.Until <= Now).Select(pause => pause.Worker)];
            pauses.RemoveAll(pause => due.Contains(pause.Worker));
        }

        foreach (Worker worker in due)
        {
            world.Note("RESUME");
            await worker.Process.ResumeAsync();
        }
    }

    private void NoteHolder(JobContext job)
    {
        lock (gate)
        {
            holders[job.FencingToken + job.Id] = job.Info.Worker!;
        }
    }

    private void StartWorker()
    {
        string name = $"w{workers.Count}";
        workers[name] = queue.Start(options =>
        {
            options.Name = name;
            options.RepeatedCrashDelay = TimeSpan.Zero;
            options.DrainTimeout = TimeSpan.FromMilliseconds(50);
            options.DoneRetention = TimeSpan.FromDays(5000);
            options.DeadRetention = options.DoneRetention;
        });
    }

    private bool IsOnce(Part step) =>
        forms[step.Name] is Form.AtMostOnce or Form.AtMostOnceWithUndo or Form.AtMostOncePlainChild;

    private async Task<string> StepAsync(WorkflowContext job, Part step)
    {
        StepOptions options = new() { MaxAttempts = IsOnce(step) ? 1 : null };
        JobOptions child = Of("plain") with { MaxAttempts = IsOnce(step) ? 1 : 30 };
        string result = await (
            forms[step.Name] switch
            {
                Form.Plain or Form.AtMostOnce => job.StepAsync(step.Name, RunAsync, options),
                Form.UndoWithResult => job.StepAsync(step.Name, RunAsync, (_, token) => UndoAsync(token)),
                Form.Undo or Form.AtMostOnceWithUndo => job.StepAsync(step.Name, RunAsync, UndoAsync, options),
                _ => job.CallChildAsync<string, string>(step.Name, step.Name, child),
            }
        );
        world.See(step.Name, job.Id);
        return result;

        Task<string> RunAsync(CancellationToken token) =>
            ActAsync(step, job.IdempotencyKey, job.FencingToken + job.Id, token);

        async Task UndoAsync(CancellationToken token)
        {
            JobInfo info = await queue.InfoAsync(job.Id);
            world.Undo(step.Name, job.IdempotencyKey, isJobStopped: info.EndsAs is not null);
            await StrikeAsync(job.FencingToken + job.Id, token);
        }
    }

    /// <summary>Does the work of a step or a plain child. While its system is down, only the response is lost.</summary>
    private async Task<string> ActAsync(Part step, string key, string claim, CancellationToken token)
    {
        if (step.Statement == Statement.Refused && !IsMended)
        {
            throw new JobFailedException("Refused.");
        }

        world.Act(step.Name, IsOnce(step) ? null : key);
        await StrikeAsync(claim, token);
        return IsDown(step.Name) ? throw new TimeoutException("No response.") : step.Name + " ";
    }

    /// <summary>Returns whether a step's system is down. An outage lasts for hours, so that races and cancels meet it.</summary>
    private bool IsDown(string step)
    {
        lock (gate)
        {
            if (random.Next(6) == 0)
            {
                downUntil.TryAdd(step, Now.AddHours(random.Next(1, 20)));
            }

            return Now < downUntil.GetValueOrDefault(step);
        }
    }

    private Task StrikeAsync(string claim, CancellationToken token)
    {
        lock (gate)
        {
            Worker worker = workers[holders[claim]];
            bool isAway = worker.Stop.IsCancellationRequested || pauses.Exists(pause => pause.Worker == worker);
            int dice = random.Next(16);
            if (dice > 4 || isAway || ++mishaps > MaxMishaps)
            {
                return Task.CompletedTask;
            }

            return dice switch
            {
                0 => Die(worker),
                1 => DeployAsync(worker, token),
                2 => CancelAsync(answers: random.Next(2) == 0, token),
                _ => PauseAsync(worker, TimeSpan.FromSeconds(PauseSeconds[random.Next(PauseSeconds.Length)])),
            };
        }
    }

    private Task Die(Worker worker)
    {
        world.Note("DEATH");
        StartWorker();
        worker.Kill();
        return Task.CompletedTask;
    }

    private async Task DeployAsync(Worker worker, CancellationToken token)
    {
        world.Note("DEPLOYMENT");
        queue.Version++;
        StartWorker();
        await worker.Stop.CancelAsync();
        await JobTesting.CancelledAsync(token);
        token.ThrowIfCancellationRequested();
    }

    /// <summary>Cancels the job. The step then answers, or is interrupted, unless it is one that no cancel reaches.</summary>
    private async Task CancelAsync(bool answers, CancellationToken token)
    {
        world.Note("CANCEL");
        await queue.Jobs.CancelAsync(Id, CancellationToken.None);
        await Task.Delay(TimeSpan.FromMilliseconds(100), answers ? CancellationToken.None : token);
    }

    private Task PauseAsync(Worker worker, TimeSpan length)
    {
        world.Note($"PAUSE {length}");
        pauses.Add((worker, Now + length));
        worker.Process.Pause();
        return worker.Process.Simulated.WaitWhilePausedAsync();
    }
}
