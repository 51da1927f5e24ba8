using System.Text.Json.Nodes;
using Loom.Store;

namespace Loom.AspNetCore.Dashboard;

// What root may do to jobs and queues.
internal sealed partial class DashboardActions
{
    /// <summary>An <c>action</c> on a <c>queue</c>, or on its job or schedule <c>id</c>.</summary>
    public async Task<JsonObject> SteerAsync(DashboardCall call, ConnectionInfo connection)
    {
        await call.Store.Auth.RequireRootAsync(call.Token);
        LoomJobs queue = DashboardJobs.Queue(call, (write, token) => call.Store.TransactAsync(write, null, token));
        string action = call.Text("action");
        (string effect, Func<Task> apply) = await PlanAsync(call, queue, action);
        if (call.IsSet("apply"))
        {
            await apply();

            // The id of a job is part of a key, and events name no keys.
            Log(connection, $"Jobs: {action} in the queue {queue.Name}");
        }

        return new JsonObject { ["effect"] = effect };
    }

    private static async Task<(string Effect, Func<Task> Apply)> PlanAsync(
        DashboardCall call,
        LoomJobs queue,
        string action
    ) =>
        action switch
        {
            "pause" => (
                "No worker on any server begins a job of this queue. Jobs that run go on, and new ones are taken in.",
                () => queue.PauseAsync(call.Token).AsTask()
            ),
            "resume" => ("Workers begin the jobs of this queue again.", () => queue.ResumeAsync(call.Token).AsTask()),
            "retry" => (EffectOfRetry((await DashboardJob.RequireAsync(call)).Info), () =>
                RequireChangeAsync(queue.RetryAsync(call.Text("id"), call.Token))
            ),
            "cancel" => (EffectOfCancel((await DashboardJob.RequireAsync(call)).Info), () =>
                RequireChangeAsync(queue.CancelAsync(call.Text("id"), call.Token))
            ),
            "retry-dead" => (
                $"{await AllDeadAsync(call, queue)} get all their attempts again. A step goes only with its dead graph.",
                () => queue.RetryDeadAsync(call.Token).AsTask()
            ),
            "delete-dead" => (
                $"{await AllDeadAsync(call, queue)} are deleted with their payloads. This cannot be undone. A step goes only with its dead graph.",
                () => queue.PurgeAsync(JobState.Dead, call.Token).AsTask()
            ),
            "trigger" => await PlanTriggerAsync(call, queue),
            _ => throw DashboardRefusal.Wrong(
                "The action must be retry, cancel, pause, resume, retry-dead, delete-dead or trigger."
            ),
        };

    private static async Task<string> AllDeadAsync(DashboardCall call, LoomJobs queue) =>
        $"All dead jobs of this queue, of every kind (now {(await queue.GetStatusAsync(call.Token)).Dead}),";

    private static async Task<(string, Func<Task>)> PlanTriggerAsync(DashboardCall call, LoomJobs queue)
    {
        Transaction trigger = await queue.PrepareTriggerAsync(call.Text("id"), call.Token)
            ?? throw new DashboardRefusal(StatusCodes.Status404NotFound, "The queue has no such schedule.");
        await RequireAsync(trigger with { Success = [] });
        return ("The schedule enqueues one job now. Its next time stays.", () => RequireAsync(trigger));

        async Task RequireAsync(Transaction transaction)
        {
            if (!(await call.Store.TransactAsync(transaction, null, call.Token)).Succeeded)
            {
                throw Conflict("The schedule skips while its last job waits or runs, or it has changed meanwhile.");
            }
        }
    }

    private static async Task RequireChangeAsync(ValueTask<bool> change)
    {
        if (!await change)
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
