using System.Text;
using Loom.Jobs;
using NUnit.Framework;

namespace Loom.TestSupport;

/// <summary>What the tests of jobs share. The limits only keep a failing test from hanging.</summary>
internal static class JobTesting
{
    public static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    /// <summary>Text, numbers and bytes have no kind of their own.</summary>
    public static readonly JobOptions Plain = new() { Kind = "plain" };

    public static byte[] B(string text) => Encoding.UTF8.GetBytes(text);

    public static string S(ReadOnlyMemory<byte> bytes) => Encoding.UTF8.GetString(bytes.Span);

    public static ManualWorker OpenManualWorker(this JobQueue jobs, JobWorkerOptions? options = null) =>
        new(jobs.OpenWorker(options));

    public static Task<string> EnqueuePlainAsync(this JobQueue jobs, JobOptions? options = null) =>
        jobs.EnqueuePlainAsync(ReadOnlyMemory<byte>.Empty, options);

    public static Task<string> EnqueuePlainAsync<T>(this JobQueue jobs, T payload, JobOptions? options = null) =>
        jobs.EnqueueAsync(payload, (options ?? Plain) with { Kind = Plain.Kind });

    public static async Task<JobInfo> InfoAsync(this JobQueue jobs, string id) => (await jobs.GetAsync(id))!.Info;

    /// <summary>In the order of the ids.</summary>
    public static async Task<string[]> IdsAsync(this JobQueue jobs, JobState? state = null) =>
        [.. (await jobs.AllAsync(state)).Select(job => job.Id).Order(StringComparer.Ordinal)];

    public static Task<List<JobInfo>> AllAsync(this JobQueue jobs, JobState? state = null) =>
        jobs.MatchingAsync(new() { State = state });

    public static async Task<List<JobInfo>> MatchingAsync(this JobQueue jobs, JobFilter filter)
    {
        List<JobInfo> all = [];
        await foreach (JobInfo job in jobs.ListAsync(filter))
        {
            all.Add(job);
        }

        return all;
    }

    public static Task UntilAsync(this JobQueue jobs, string id, JobState state) =>
        Wait.UntilAsync(async () => (await jobs.GetAsync(id))?.Info.State == state, $"{id} is {state}");

    public static async Task CancelledAsync(CancellationToken token)
    {
        await Task.Delay(Limit, token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Assert.That(token.IsCancellationRequested, "the token is cancelled");
    }

    /// <summary>
    /// Shows that no job is due, without waiting: a job of the lowest priority is enqueued, and must be the next one.
    /// </summary>
    public static async Task NothingIsDueAsync(this ManualWorker worker, JobQueue jobs)
    {
        string last = await jobs.EnqueuePlainAsync(new JobOptions { Priority = int.MinValue });
        JobContext next = await worker.NextAsync();
        Assert.That(next.Id, Is.EqualTo(last), "no other job is due");
        await next.CompleteAsync();
        await jobs.RemoveAsync(last);
    }

    /// <summary>All keys but those of living workers.</summary>
    public static string[] Keys(ILoomReplica store) =>
        [
            .. store
                .Range(new RangeQuery(KeyRange.All))
                .KeyValues.Select(pair => S(pair.Key))
                .Where(key => !key.Contains("/live/worker/", StringComparison.Ordinal)),
        ];

    public static Task<bool> TryEnqueuePlainAsync<T>(this JobQueue jobs, T payload, JobOptions options) =>
        jobs.TryEnqueueAsync(payload, options with { Kind = options.Kind ?? Plain.Kind });
}
