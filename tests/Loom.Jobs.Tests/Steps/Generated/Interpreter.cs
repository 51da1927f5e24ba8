namespace Loom.Jobs.Tests.Steps.Generated;

/// <summary>Runs a generated workflow as a real one. Each replay has its own object.</summary>
/// <param name="job">The job.</param>
/// <param name="step">Calls a step on the job, and returns its name and a space.</param>
internal sealed class Interpreter(WorkflowContext job, Func<WorkflowContext, Part, Task<string>> step)
{
    private readonly HashSet<string> signals = [];

    /// <summary>Sets the job's result to the names of the steps that it counts on.</summary>
    public async Task RunJobAsync(Part body)
    {
        job.OnSignal<Approval>(signal => signals.Add(signal.By));
        job.SetResult(await RunAsync(body));
    }

    private async Task<string> RunAsync(Part part)
    {
        switch (part.Statement)
        {
            case Statement.Delay:
                await job.DelayAsync(part.Name, TimeSpan.FromHours(part.Hours));
                return "";
            case Statement.Condition:
                await job.WaitUntilAsync(part.Name, () => signals.Contains(part.Name), TimeSpan.FromHours(part.Hours));
                return "";
            case Statement.WhenAll:
                return string.Concat(await Task.WhenAll(part.Parts.Select(RunAsync)));
            case Statement.FanOut:
                return string.Concat(await job.FanOutAsync(part.Name, part.Parts, RunAsync));
            case Statement.Child:
                return await job.CallChildAsync<string, string>(part.Name, part.Parts[0].Name, StepQueue.Of("main"));
            case Statement.Sequence:
                return await SequenceAsync(part);
            case Statement.Race:
                return await RaceAsync(part);
            case Statement.Catch:
                return await CatchAsync(part);
            case Statement.Finally:
                return await FinallyAsync(part);
            default:
                return await step(job, part);
        }
    }

    private async Task<string> SequenceAsync(Part part)
    {
        string all = "";
        foreach (Part next in part.Parts)
        {
            all += await RunAsync(next);
        }

        return all;
    }

    private async Task<string> RaceAsync(Part part)
    {
        RaceWinner<string> winner = await job.RaceAsync(
            part.Name,
            part.Parts.Select<Part, Func<Task<string>>>(one => () => RunAsync(one))
        );
        return winner.Value;
    }

    private async Task<string> CatchAsync(Part part)
    {
        try
        {
            return await RunAsync(part.Parts[0]);
        }
        catch (StepFailedException)
        {
            return "";
        }
    }

    private async Task<string> FinallyAsync(Part part)
    {
        try
        {
            return await RunAsync(part.Parts[0]);
        }
        finally
        {
            await job.CleanUpAsync(part.Name, () => RunAsync(part.Parts[1]));
        }
    }
}
