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
        queue["main"] = job => new Interpreter(job, Attempt).RunJobAsync(parts[job.GetPayload<string>()]);
        queue.Test.KillsWorkerAfterEachStep = random.Next(4) == 0;
        worker = queue.Start(Configure);
    }

    /// <summary>Whether the steps that were refused succeed from now on.</summary>
    public bool IsMended { get; set; }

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
            if (breaks || (step.Statement == Statement.Refused && !IsMended))
            {
                throw new JobFailedException("Refused.");
            }
        }
    }
}
