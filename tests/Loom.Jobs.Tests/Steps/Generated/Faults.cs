namespace Loom.Jobs.Tests.Steps.Generated;

/// <summary>Runs the workers of a generated workflow, makes its steps fail, and plays the operator who retries.</summary>
internal sealed class Faults
{
    private const int MaxDeaths = 2;

    private readonly StepQueue queue;
    private readonly Random random;
    private readonly HashSet<(string Step, bool IsUndo)> broken = [];
    private StepQueue.Worker worker;
    private int deaths;

    public Faults(StepQueue queue, Part body, Random random)
    {
        this.queue = queue;
        this.random = random;
        Dictionary<string, Part> parts = body.All.ToDictionary(part => part.Name);
        queue["main"] = job => new Interpreter(job, StepAsync).RunJobAsync(parts[job.GetPayload<string>()]);
        queue.Test.KillsWorkerAfterEachStep = random.Next(4) == 0;
        worker = queue.Start(Configure);
    }

    private void Configure(JobWorkerOptions options)
    {
        options.RepeatedCrashDelay = TimeSpan.Zero;
        options.DoneRetention = TimeSpan.FromDays(5000);
        options.DeadRetention = options.DoneRetention;
        options.OnDead = (job, _) =>
            job.Error!.Contains("A retry repeats", StringComparison.Ordinal)
                ? queue.Jobs.RetryAsync(job.Id, CancellationToken.None)
                : Task.CompletedTask;
    }

    private Task<string> StepAsync(WorkflowContext job, Part step)
    {
        return step.HasUndo
            ? job.StepAsync(
                step.Name,
                step.Name,
                (name, _) => ActAsync(name, isUndo: false),
                (name, _, _) => ActAsync(name, isUndo: true)
            )
            : job.StepAsync(step.Name, _ => ActAsync(step.Name, isUndo: false));

        Task<string> ActAsync(string name, bool isUndo)
        {
            Attempt(step, isUndo);
            job.CommitWithStep(t => t.Put((isUndo ? "undid/" : "did/") + name, 1));
            return Task.FromResult(name + " ");
        }
    }

    private void Attempt(Part step, bool isUndo)
    {
        lock (broken)
        {
            int dice = random.Next(12);
            if (dice == 0)
            {
                throw new IOException("Try again.");
            }

            if (dice == 1 && deaths++ < MaxDeaths)
            {
                StepQueue.Worker dying = worker;
                worker = queue.Start(Configure);
                dying.Kill();
            }

            bool breaks = (isUndo ? step.UndoBreaksOnce : step.BreaksOnce) && broken.Add((step.Name, isUndo));
            if (breaks || step.Statement == Statement.Refused)
            {
                throw new JobFailedException("Refused.");
            }
        }
    }
}
