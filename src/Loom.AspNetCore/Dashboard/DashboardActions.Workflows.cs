using System.Text;
using System.Text.Json;
using Loom.Jobs;

namespace Loom.AspNetCore.Dashboard;

// The actions that root may take on a job that is stuck: send a signal, skip an undo, or terminate the job.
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
        string signalId = call.Text("signalId");
        byte[] json = RequireJson(call.Text("value"));
        if (!JobKeys.IsName(kind) || !JobKeys.IsName(signalId))
        {
            throw DashboardRefusal.Wrong("The kind and the id of a signal each have 1 to 200 characters, without '/'.");
        }

        if (job.Record is not { IsOpen: true, EndsAs: null })
        {
            throw Conflict($"The job {job.Id} has ended, or is being undone.");
        }

        IReadOnlyList<JobStep> steps = await DashboardJob.ListStepsAsync(call, job.Id);
        string effect = DashboardJob.AwaitedSignals(steps).Contains(kind)
            ? "The job awaits a signal of this kind, and goes on with it."
            : "The job awaits no signal of this kind now. It keeps the signal for a later wait. Check the kind.";
        return (effect, () => queue.SignalJsonAsync(job.Id, kind, json, signalId, call.Token));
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
        job.Record is { State: JobState.Dead, UndoError: not null, ParentData: null }
            ? "The undo that has failed counts as done, so do it by hand first. The undos of the earlier steps then run."
            : throw Conflict($"The job {job.Id} has no failed undo of its own. For a child, use the topmost job.");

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
