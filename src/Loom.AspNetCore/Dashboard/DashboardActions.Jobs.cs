using System.Text.Json.Nodes;
using Loom.Jobs;

namespace Loom.AspNetCore.Dashboard;

// The dashboard's actions on jobs and queues, which only root may take.
internal sealed partial class DashboardActions
{
    /// <summary>
    /// Previews or applies the request's <c>action</c> on its <c>queue</c>, and returns the effect in words. The field
    /// <c>id</c> names a schedule, or jobs with one id in each line.
    /// </summary>
    public async Task<JsonObject> SteerAsync(DashboardCall call, ConnectionInfo connection)
    {
        await call.Store.Auth.RequireRootAsync(call.Token);
        JobQueue queue = DashboardJobs.Queue(call, (write, token) => new(call.Store.TransactAsync(write, null, token)));
        string action = call.Text("action");
        (string effect, Func<Task> apply) = await PlanAsync(call, queue, action);
        if (call.IsSet("apply"))
        {
            await apply();

            // The id of a job is not logged, because it is part of a key, and events name no keys.
            Log(connection, $"Jobs: {action} in the queue {queue.Name}");
        }

        return new JsonObject { ["effect"] = effect };
    }

    private static async Task<(string Effect, Func<Task> Apply)> PlanAsync(
        DashboardCall call,
        JobQueue queue,
        string action
    ) =>
        action switch
        {
            "pause" => (
                "No worker on any server begins a job of this queue. Jobs that run go on, and new ones are taken in.",
                () => queue.PauseAsync(call.Token)
            ),
            "resume" => ("Workers begin the jobs of this queue again.", () => queue.ResumeAsync(call.Token)),
            "retry" => await PlanEachAsync(
                call,
                queue,
                job => EffectOfRetryAsync(call, job, afterCleanUp: false),
                queue.RetryAsync
            ),
            "retry-after-clean-up" => await PlanEachAsync(
                call,
                queue,
                job => EffectOfRetryAsync(call, job, afterCleanUp: true),
                queue.RetryAfterCleanUpAsync
            ),
            "restart" => await PlanRestartAsync(call, queue),
            "confirm" => await PlanConfirmAsync(call, queue),
            "cancel" => await PlanEachAsync(call, queue, job => new(EffectOfCancel(job)), queue.CancelAsync),
            "signal" => await PlanSignalAsync(call, queue),
            "skip-undo" => await PlanEachAsync(call, queue, job => new(EffectOfSkip(job)), queue.SkipFailedUndoAsync),
            "terminate" => await PlanTerminateAsync(call, queue),
            "retry-all" => await PlanAllAsync(
                call,
                [JobState.Dead, JobState.Cancelled],
                "are retried. A job goes on from its last step. If an undo has failed, only the undo is repeated. A job that was undone, or has run a clean-up, is left out.",
                queue.RetryAllAsync
            ),
            "cancel-all" => await PlanAllAsync(
                call,
                [JobState.Waiting, JobState.Running, JobState.Parked],
                "are cancelled with their open children. Their steps are undone. A job with an unknown outcome is left out.",
                queue.CancelAllAsync
            ),
            "delete-all" => await PlanAllAsync(
                call,
                [JobState.Dead, JobState.Cancelled],
                "are deleted for good, with their payloads and steps. No step is undone, and no failed undo is repeated.",
                queue.PurgeAsync
            ),
            "trigger" => await PlanTriggerAsync(call, queue),
            "pause-schedule" => PlanPause(call, queue, isPaused: true),
            "resume-schedule" => PlanPause(call, queue, isPaused: false),
            _ => throw DashboardRefusal.Wrong(
                "The action must be retry, retry-after-clean-up, restart, confirm, cancel, signal, skip-undo, terminate, retry-all, cancel-all, delete-all, pause, resume, trigger, pause-schedule or resume-schedule."
            ),
        };

    /// <summary>
    /// Returns the effect of an action on each job that the request names, and a function that applies it. If the
    /// action does not fit one of the jobs, it is refused for all.
    /// </summary>
    private static async Task<(string, Func<Task>)> PlanEachAsync(
        DashboardCall call,
        JobQueue queue,
        Func<StoredJob, ValueTask<string>> effectOf,
        Func<string, CancellationToken, Task<bool>> change
    )
    {
        // With more ids than a page has rows, the last part keeps its line breaks. No id has one, so it is refused.
        string[] ids = [.. call.Text("id").Split('\n', DashboardJobList.Rows).Distinct()];
        List<string> effects = [];
        foreach (string id in ids)
        {
            effects.Add(await effectOf(await DashboardJob.RequireAsync(queue, id, call.Token)));
        }

        IEnumerable<string> groups = effects
            .CountBy(one => one)
            .Select(one => $"{one.Value} of {ids.Length}: {one.Key}");
        return (effects is [string only] ? only : string.Join('\n', groups), ApplyAsync);

        async Task ApplyAsync()
        {
            bool[] changed = await Task.WhenAll(ids.Select(id => change(id, call.Token)));
            if (changed.Count(one => !one) is > 0 and int left)
            {
                throw left == ids.Length
                    ? Conflict("The job has changed meanwhile.")
                    : new DashboardRefusal(
                        StatusCodes.Status409Conflict,
                        $"{left} of the {ids.Length} jobs have changed meanwhile, and were left out. The action was applied to the others."
                    );
            }
        }
    }

    private static async Task<(string, Func<Task>)> PlanAllAsync(
        DashboardCall call,
        JobState[] states,
        string effect,
        Func<JobFilter, CancellationToken, Task<long>> change
    )
    {
        JobFilter filter = DashboardJobList.FilterOf(call);
        return states.Contains(filter.State!.Value)
            ? (
                $"All {call.Text("state")} jobs of this queue that match the filter (now {await DashboardJobList.CountAsync(call)}) {effect}",
                () => change(filter, call.Token)
            )
            : throw DashboardRefusal.Wrong($"This action is not for {call.Text("state")} jobs.");
    }

    private static (string, Func<Task>) PlanPause(DashboardCall call, JobQueue queue, bool isPaused) =>
        !JobKeys.IsName(call.Text("id")) || call.Store.Get(queue.Keys.Schedule[call.Text("id")]) is null
            ? throw NoSchedule()
            : (
                isPaused
                    ? "The schedule enqueues no job. The jobs that it has enqueued stay."
                    : "The schedule goes on with its next time. The times that have passed are left out.",
                async () =>
                    _ = await queue.SetSchedulePausedAsync(call.Text("id"), isPaused, call.Token)
                        ? true
                        : throw NoSchedule()
            );

    private static DashboardRefusal NoSchedule() =>
        new(StatusCodes.Status404NotFound, "The queue has no such schedule.");

    private static async Task<(string, Func<Task>)> PlanTriggerAsync(DashboardCall call, JobQueue queue)
    {
        string name = JobKeys.IsName(call.Text("id")) ? call.Text("id") : throw NoSchedule();
        await RequireAsync(async () => await queue.PrepareTriggerAsync(name, call.Token) is not null);
        return ("The schedule enqueues one job now. Its next time stays.", () =>
            RequireAsync(async () => await queue.TriggerScheduleAsync(name, call.Token) is not null)
        );

        static async Task RequireAsync(Func<Task<bool>> findsSchedule)
        {
            try
            {
                if (!await findsSchedule())
                {
                    throw NoSchedule();
                }
            }
            catch (LoomException skip) when (skip.Code == LoomErrorCode.JobAlreadyExists)
            {
                throw Conflict("The schedule skips while its last job waits or runs.");
            }
        }
    }

    private static async ValueTask<string> EffectOfRetryAsync(DashboardCall call, StoredJob job, bool afterCleanUp) =>
        job.Record switch
        {
            { State: JobState.Running or JobState.Done } => throw Conflict(
                $"The job {job.Id} is {DashboardJobs.Text(job.State)}. Only a waiting, parked, dead or cancelled job can be retried."
            ),
            { Kind: null } => throw Conflict($"The record of the job {job.Id} cannot be read."),
            { IsInDoubt: true } =>
                "The interrupted work runs again. If it was done after all, it happens twice, so check the other system first.",
            { IsParked: true } =>
                "The workers try the parked job again. Without a fixed version, it is parked once more.",
            { IsOpen: true } =>
                "The job is due at once, and so is the next attempt of a step or an undo. A sleep, or a wait for a signal or a child, goes on.",
            { ParentQueue: { } queue } when JobKeys.ParentOf(job.Id) is { } parent =>
                "This job is a child, so its parent is retried. For the parent: "
                    + await EffectOfRetryAsync(
                        call,
                        await DashboardJob.RequireAsync(
                            DashboardJobs.Queue(queue, QueueSurvey.Local(call.Store), call.Store.Time),
                            parent,
                            call.Token
                        ),
                        afterCleanUp
                    ),
            { EndsAs: { } end } =>
                $"Only the undo is repeated. No step runs again, and the job then ends as {DashboardJobs.Text(end)}.",
            { RetryRefusal: { } reason, IsUndone: false } when afterCleanUp =>
                $"{reason} The job goes on from its last step all the same, so make sure that nothing it needs was reversed.",
            { RetryRefusal: { } reason } => throw Conflict($"The job {job.Id} cannot go on. {reason}"),
            _ => "The job gets all its attempts again, and goes on from its last step or progress.",
        };

    private static string EffectOfCancel(StoredJob job) =>
        job.Record switch
        {
            { AwaitsUndo: true, EndsAs: null, ParentData: null } => "The finished steps of the job are undone.",
            { IsOpen: false } => throw Conflict(
                $"The job {job.Id} is {DashboardJobs.Text(job.State)}. Only a waiting or running job can be cancelled."
            ),
            { EndsAs: not null } => throw Conflict(
                $"The job {job.Id} is being stopped and undone already. If that does not end, end it by force."
            ),
            _ =>
                "The job is cancelled with its open children, and is never completed. Its workflow may clean up, and its steps are undone."
                    + (job.Record.ParentData is null ? "" : " Its parent fails too, unless it catches the failure."),
        };

    private static DashboardRefusal Conflict(string why) =>
        new(StatusCodes.Status409Conflict, $"{why} Nothing was changed.");
}
