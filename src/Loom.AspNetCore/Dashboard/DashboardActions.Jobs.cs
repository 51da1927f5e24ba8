using System.Text.Json.Nodes;
using Loom.Store;

namespace Loom.AspNetCore.Dashboard;

// What root may do to jobs and queues.
internal sealed partial class DashboardActions
{
    /// <summary>The <c>action</c> retry or cancel on the job <c>id</c>, or pause or resume on its <c>queue</c>.</summary>
    public async Task<JsonObject> SteerAsync(DashboardCall call, ConnectionInfo connection)
    {
        await call.Store.Auth.RequireRootAsync(call.Token);
        LoomJobs queue = DashboardJobs.Queue(call, (write, token) => call.Store.TransactAsync(write, null, token));
        string action = call.Text("action");
        string effect = action switch
        {
            "pause" =>
                "No worker on any server begins a job of this queue. Jobs that run go on, and new ones are taken in.",
            "resume" => "Workers begin the jobs of this queue again.",
            "retry" => EffectOfRetry((await DashboardJob.RequireAsync(call)).Info),
            "cancel" => EffectOfCancel((await DashboardJob.RequireAsync(call)).Info),
            _ => throw DashboardRefusal.Wrong("The action must be retry, cancel, pause or resume."),
        };
        if (call.IsSet("apply"))
        {
            await ApplyAsync(call, queue, action);

            // The id of a job is part of a key, and events name no keys.
            Log(connection, $"Jobs: {action} in the queue {queue.Name}");
        }

        return new JsonObject { ["effect"] = effect };
    }

    private static async Task ApplyAsync(DashboardCall call, LoomJobs queue, string action)
    {
        if (action is "pause" or "resume")
        {
            await (action == "pause" ? queue.PauseAsync(call.Token) : queue.ResumeAsync(call.Token));
            return;
        }

        string id = call.Text("id");
        if (!await (action == "retry" ? queue.RetryAsync(id, call.Token) : queue.CancelAsync(id, call.Token)))
        {
            throw Conflict(
                "The job has changed meanwhile, or it is a step that waits for other steps or for its graph."
            );
        }
    }

    private static string EffectOfRetry(JobInfo job) =>
        job switch
        {
            { State: JobState.Running or JobState.Done } => throw Conflict(
                "Only a waiting, dead or cancelled job can be retried."
            ),
            { State: JobState.Waiting } => "The job is due at once.",
            { IsGraph: true } or { Graph: not null } => "The graph goes on with all its steps that are not done.",
            _ => "The job gets all its attempts again, and goes on from its last progress.",
        };

    private static string EffectOfCancel(JobInfo job) =>
        job switch
        {
            { State: not (JobState.Waiting or JobState.Running) } => throw Conflict(
                "Only a waiting or running job can be cancelled."
            ),
            { IsGraph: true } => "The graph is cancelled, with all its steps that have not ended.",
            { Graph: not null } => "The step is cancelled, and its graph fails.",
            _ => "The job is cancelled. If it runs, the store refuses further writes of its worker.",
        };

    private static DashboardRefusal Conflict(string why) =>
        new(StatusCodes.Status409Conflict, $"{why} Nothing was changed.");
}
