using System.Text;
using System.Text.Json;
using Loom.Jobs;

namespace Loom.AspNetCore.Dashboard;

// The actions that root may take on a job that is stuck: signal, restart, confirm or terminate it, or skip an undo.
internal sealed partial class DashboardActions
{
    /// <summary>
    /// Returns the effect of sending a signal to a job, and a function that sends it. The browser's dialog chooses the
    /// <c>signalId</c>, so a second click after a lost response sends no second signal.
    /// </summary>
    private static async Task<(string, Func<Task>)> PlanSignalAsync(DashboardCall call, JobQueue queue)
    {
        StoredJob job = await DashboardJob.RequireAsync(queue, call.Text("id"), call.Token);
        string kind = call.Text("signalKind");
        string? key = call.Text("signalKey") is { Length: > 0 } given ? given : null;
        string signalId = call.Text("signalId");
        byte[] json = RequireJson(call.Text("value"));
        if (!JobKeys.IsName(kind) || !JobKeys.IsName(signalId))
        {
            throw DashboardRefusal.Wrong("The kind and the id of a signal each have 1 to 200 characters, without '/'.");
        }

        if (key is not null && !SignalAddress.IsKey(key))
        {
            throw DashboardRefusal.Wrong(
                "The key of a signal has up to 200 characters, without '/:' or a leading ':'."
            );
        }

        if (job.Record is not { IsOpen: true, EndsAs: null })
        {
            throw Conflict($"The job {job.Id} has ended, or is being undone.");
        }

        IReadOnlyList<JobStep> steps = await DashboardJob.ListStepsAsync(call, job.Id);
        SignalAddress address = new(kind, key);
        string effect = DashboardJob.AwaitedSignals(steps).Contains(address)
            ? $"The job awaits the signal {address}, and goes on with it."
            : $"No wait of the job is for the signal {address} now. The job keeps it for a handler or a later wait. Check the kind and the key.";
        SignalOptions options = new() { Key = key, DeduplicationId = signalId };
        return (effect, () => queue.SignalJsonAsync(job.Id, kind, json, options, call.Token));
    }

    private static byte[] RequireJson(string text)
    {
        try
        {
            JsonDocument.Parse(text).Dispose();
            return Encoding.UTF8.GetBytes(text);
        }
        catch (JsonException)
        {
            throw DashboardRefusal.Wrong("""The value is no JSON. Write it like this: {"By":"ann"}""");
        }
    }

    private static string EffectOfSkip(StoredJob job) =>
        job.Record switch
        {
            { State: JobState.Dead, UndoError: not null, ParentData: null } =>
                "The undo that has failed counts as done, so do it by hand first. The undos of the earlier steps then run.",
            { Report: not null, ParentData: null } =>
                "The report of the unfinished steps is removed, so check their effects first. Nothing runs.",
            _ => throw Conflict($"The job {job.Id} has no failed undo of its own. For a child, use the topmost job."),
        };

    private static async Task<(string, Func<Task>)> PlanRestartAsync(DashboardCall call, JobQueue queue)
    {
        const int MaxNamedSteps = 50;
        StoredJob job = await DashboardJob.RequireAsync(queue, call.Text("id"), call.Token);
        try
        {
            RestartPlan plan = await queue.PlanRestartAsync(job.Id, call.Token)
                ?? throw Conflict($"The job {job.Id} is neither dead nor cancelled.");
            return (plan.Describe(MaxNamedSteps), () => RequireChangeAsync(queue.RestartAsync(plan, call.Token)));
        }
        catch (RetryRefusedException refusal)
        {
            throw Conflict(refusal.Reason);
        }
    }

    private static async Task<(string, Func<Task>)> PlanConfirmAsync(DashboardCall call, JobQueue queue)
    {
        StoredJob job = await DashboardJob.RequireAsync(queue, call.Text("id"), call.Token);
        byte[] result = call.Text("result") is { Length: > 0 } text ? RequireJson(text) : [];
        return job.Record.IsInDoubt
            ? ("The interrupted work counts as done, and does not run again. The job goes on after it.", () =>
                RequireChangeAsync(queue.ConfirmJsonAsync(job.Id, result, call.Token))
            )
            : throw Conflict($"The job {job.Id} is not parked for an unknown outcome.");
    }

    private static async Task RequireChangeAsync(Task<bool> change)
    {
        if (!await change)
        {
            throw Conflict("The job has changed meanwhile.");
        }
    }

    private static Task<(string, Func<Task>)> PlanTerminateAsync(DashboardCall call, JobQueue queue)
    {
        bool undo = call.Text("undo") switch
        {
            "run" => true,
            "skip" => false,
            _ => throw DashboardRefusal.Wrong("The field undo must be run or skip."),
        };
        string effect =
            "The job and its children end by force, and no catch or finally of theirs runs. "
            + (undo ? "A worker then undoes their steps." : "No step is undone, so what they have made stays.");
        return PlanEachAsync(call, queue, EffectOf, (id, token) => queue.TerminateAsync(id, undo, token));

        ValueTask<string> EffectOf(StoredJob job) =>
            job.Record is { IsOpen: true } or { AwaitsUndo: true, ParentData: null }
                ? new(effect)
                : throw Conflict($"The job {job.Id} has ended.");
    }
}
