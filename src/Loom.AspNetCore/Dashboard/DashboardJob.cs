using System.Text.Json.Nodes;
using Loom.Jobs;

namespace Loom.AspNetCore.Dashboard;

/// <summary>
/// Reads one job with its data and its steps from this replica, for the dashboard's page of that job.
/// </summary>
internal static class DashboardJob
{
    private const int MostValueBytes = 64 * 1024;
    private const int MostSteps = 200;
    private const int LongestError = 4100;

    // The max number of stored entries that are read for one timeline. A child job that has ended has two.
    private const int MostEntries = 25_000;

    public static async Task<JsonObject> ReadAsync(DashboardCall call)
    {
        JobQueue queue = DashboardJobs.Queue(call, QueueSurvey.Local(call.Store));
        StoredJob stored = await RequireAsync(queue, call.Text("id"), call.Token);
        JobDetails job = await queue.GetAsync(stored.Id, call.Token) ?? throw Unknown();
        JsonObject response = DashboardJobs.Row(job.Info);
        response["error"] = DashboardJobs.Cut(job.Info.Error, LongestError);
        response["failures"] = DashboardCall.List(job.Info.Failures.Select(Failure));
        response["priority"] = job.Info.Priority;
        response["deadline"] = job.Info.Deadline?.ToUnixTimeMilliseconds();
        response["parent"] = job.Info.ParentId;
        response["parentQueue"] = DashboardJobs.Cut(job.Info.ParentQueue);
        response["awaitsUndo"] = stored.Record.AwaitsUndo;
        response["undoFailed"] = stored.Record is { State: JobState.Dead, UndoError: not null };
        response["retryRefusal"] = DashboardJobs.Cut(job.Info.RetryRefusal, LongestError);
        response["payload"] = Value(job.Payload);
        response["progress"] = Value(job.Progress);
        response["result"] = Value(job.Result);
        response["steps"] = await StepsAsync(call, stored.Id);
        return response;
    }

    public static async Task<StoredJob> RequireAsync(JobQueue queue, string id, CancellationToken token)
    {
        try
        {
            JobKeys.CheckId(id, nameof(id));
        }
        catch (ArgumentException)
        {
            throw DashboardRefusal.Wrong("The id of a job has 1 to 512 characters, and no control character.");
        }

        return (await queue.Reads.JobAsync(id, [], token)).Job ?? throw Unknown();
    }

    public static Task<IReadOnlyList<JobStep>> ListStepsAsync(DashboardCall call, string id) =>
        DashboardJobs.Queue(call, DashboardJobs.Bounded(call, MostEntries)).ListStepsAsync(id, call.Token);

    /// <summary>Returns the kinds and keys of the signals that the job is waiting for.</summary>
    public static IEnumerable<SignalAddress> AwaitedSignals(IEnumerable<JobStep> steps) =>
        steps
            .Where(step => step is { Kind: JobStepKind.Signal, State: JobState.Waiting })
            .Select(step => SignalAddress.OfWait(step.Name));

    private static DashboardRefusal Unknown() =>
        new(
            StatusCodes.Status404NotFound,
            "The queue has no such job. A job that is done is forgotten after an hour by default, or a week if a caller chose its id."
        );

    private static JsonObject Failure(JobFailure failure) =>
        new()
        {
            ["attempt"] = failure.Attempt,
            ["ended"] = failure.EndedAt.ToUnixTimeMilliseconds(),
            ["worker"] = failure.Worker,
            ["error"] = failure.Error,
        };

    private static JsonObject? Value(ReadOnlyMemory<byte> bytes) =>
        bytes.IsEmpty
            ? null
            : new()
            {
                ["value"] = DashboardCall.Base64(bytes[..Math.Min(bytes.Length, MostValueBytes)]),
                ["size"] = bytes.Length,
            };

    /// <summary>
    /// Returns the job's steps for its timeline. Of more than 200, it prefers those that need attention. If the steps
    /// cannot be read, the result has a <c>problem</c> and no <c>total</c>.
    /// </summary>
    private static async Task<JsonObject> StepsAsync(DashboardCall call, string id)
    {
        try
        {
            IReadOnlyList<JobStep> all = await ListStepsAsync(call, id);
            IEnumerable<JobStep> shown = all.Index()
                .OrderBy(step => Urgency(step.Item))
                .Take(MostSteps)
                .OrderBy(step => step.Index)
                .Select(step => step.Item);
            SignalAddress awaited = AwaitedSignals(all).FirstOrDefault();
            return new JsonObject
            {
                ["total"] = all.Count,
                ["rows"] = DashboardCall.List(shown.Select(Step)),
                ["awaitedSignal"] = new JsonObject { ["kind"] = awaited.Kind, ["key"] = awaited.Key },
            };
        }
        catch (OperationCanceledException) when (!call.Token.IsCancellationRequested)
        {
            return new JsonObject { ["problem"] = "This timeline is too large for the page. Run: loom jobs show" };
        }
        catch (LoomException lost) when (lost.Code == LoomErrorCode.Corruption)
        {
            return new JsonObject { ["problem"] = lost.Message };
        }
    }

    private static int Urgency(JobStep step) =>
        step switch
        {
            { UndoState: JobUndoState.Failed } => 0,
            { State: JobState.Dead } => 1,
            { State: JobState.Waiting or JobState.Running } or { UndoState: JobUndoState.Running } => 2,
            _ => 3,
        };

    private static JsonObject Step(JobStep step) =>
        new()
        {
            ["name"] = DashboardJobs.Cut(step.Name, DashboardJobs.LongestId),
            ["kind"] = DashboardJobs.Text(step.Kind),
            ["state"] = DashboardJobs.Text(step.State),
            ["attempts"] = step.Attempts,
            ["started"] = step.StartedAt.ToUnixTimeMilliseconds(),
            ["ended"] = step.EndedAt?.ToUnixTimeMilliseconds(),
            ["due"] = step.DueAt?.ToUnixTimeMilliseconds(),
            ["worker"] = DashboardJobs.Cut(step.Worker),
            ["error"] = DashboardJobs.FirstLine(step.Error),
            ["queue"] = DashboardJobs.Cut(step.ChildQueue),
            ["undo"] = DashboardJobs.Text(step.UndoState),
            ["undone"] = step.UndoneAt?.ToUnixTimeMilliseconds(),
        };
}
