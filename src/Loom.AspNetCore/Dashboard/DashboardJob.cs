using System.Text.Json.Nodes;
using Loom.Store;
using Loom.Store.Jobs;

namespace Loom.AspNetCore.Dashboard;

/// <summary>One job, with its data and its steps, read from this replica.</summary>
internal static class DashboardJob
{
    private const int MostValueBytes = 64 * 1024;
    private const int MostSteps = 100;
    private const int LongestError = 2000;

    public static async Task<JsonObject> ReadAsync(DashboardCall call)
    {
        JobDetails job = await RequireAsync(call);
        JsonObject response = DashboardJobs.Row(job.Info);
        response["error"] = DashboardJobs.Cut(job.Info.Error, LongestError);
        response["failures"] = DashboardCall.List(job.Info.Failures.Select(Failure));
        response["concurrencyKey"] = DashboardJobs.Cut(job.Info.ConcurrencyKey);
        response["priority"] = job.Info.Priority;
        response["graph"] = job.Info.Graph;
        response["payload"] = Value(job.Payload);
        response["progress"] = Value(job.Progress);
        response["result"] = Value(job.Result);
        response["steps"] = job.Info.IsGraph ? await StepsAsync(call, job.Info.Id) : null;
        return response;
    }

    /// <summary>The job <c>id</c> of <c>queue</c>.</summary>
    public static async Task<JobDetails> RequireAsync(DashboardCall call)
    {
        try
        {
            return await DashboardJobs.Queue(call, QueueSurvey.Local(call.Store)).GetAsync(call.Text("id"), call.Token)
                ?? throw new DashboardRefusal(
                    StatusCodes.Status404NotFound,
                    "The queue has no such job. A job that is done is forgotten after an hour by default."
                );
        }
        catch (ArgumentException)
        {
            throw DashboardRefusal.Wrong("The id of a job has 1 to 512 characters, and no control character.");
        }
    }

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

    /// <summary>Of a large graph, the steps that need attention. Without <c>total</c>: it is too large to be read.</summary>
    private static async Task<JsonObject> StepsAsync(DashboardCall call, string id)
    {
        IReadOnlyList<JobInfo> all;
        try
        {
            all = await DashboardJobs.Queue(call, DashboardJobs.Bounded(call)).ListStepsAsync(id, call.Token);
        }
        catch (OperationCanceledException) when (!call.Token.IsCancellationRequested)
        {
            return new JsonObject { ["rows"] = new JsonArray() };
        }

        JobInfo[] shown = all.Count <= MostSteps ? [.. all] : [.. all.OrderBy(Urgency).Take(MostSteps)];
        return new JsonObject
        {
            ["total"] = all.Count,
            ["done"] = all.Count(step => step.State == JobState.Done),
            ["rows"] = DashboardCall.List(shown.Select(step => Step(step, id, all.Count <= MostSteps ? shown : []))),
        };
    }

    private static int Urgency(JobInfo step) =>
        step.State switch
        {
            JobState.Dead => 0,
            JobState.Running => 1,
            JobState.Waiting => 2,
            _ => 3,
        };

    /// <summary><c>after</c> has the indexes of the step that added this one, of those it waits for, and of the steps that those added.</summary>
    private static JsonObject Step(JobInfo step, string graph, JobInfo[] others)
    {
        const string Separator = JobKeys.StepSeparator;
        string parent = step.Id[..step.Id.LastIndexOf(Separator, StringComparison.Ordinal)];
        string siblings = parent + Separator;
        HashSet<string> names = [.. step.After];
        bool IsBefore(string other) =>
            other == parent
            || (
                other.StartsWith(siblings, StringComparison.Ordinal)
                && names.Contains(other[siblings.Length..].Split(Separator)[0])
            );

        JsonObject row = DashboardJobs.Row(step);
        row["name"] = step.Id[(graph.Length + Separator.Length)..].Replace(Separator, " / ", StringComparison.Ordinal);
        row["after"] = DashboardCall.List(
            others.Index().Where(other => IsBefore(other.Item.Id)).Select(other => (JsonNode)other.Index)
        );
        return row;
    }
}
