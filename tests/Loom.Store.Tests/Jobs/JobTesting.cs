using System.Text;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Jobs;

/// <summary>What the tests of jobs share. The limits only keep a failing test from hanging.</summary>
internal static class JobTesting
{
    public static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    public static byte[] B(string text) => Encoding.UTF8.GetBytes(text);

    public static string S(ReadOnlyMemory<byte> bytes) => Encoding.UTF8.GetString(bytes.Span);

    public static Task<JobClaim> NextAsync(this JobWorker worker) => worker.ClaimAsync().AsTask().WaitAsync(Limit);

    public static async Task<JobInfo> InfoAsync(this LoomJobs jobs, string id) => (await jobs.GetAsync(id))!.Info;

    public static async Task<string[]> IdsAsync(this LoomJobs jobs, JobState? state = null) =>
        [.. (await jobs.AllAsync(state)).Select(job => job.Id)];

    public static async Task<List<JobInfo>> AllAsync(this LoomJobs jobs, JobState? state = null)
    {
        List<JobInfo> all = [];
        await foreach (JobInfo job in jobs.ListAsync(state))
        {
            all.Add(job);
        }

        return all;
    }

    public static Task UntilAsync(this LoomJobs jobs, string id, JobState state) =>
        Wait.UntilAsync(async () => (await jobs.GetAsync(id))?.Info.State == state, $"{id} is {state}");

    public static async Task CancelledAsync(CancellationToken token)
    {
        await Task.Delay(Limit, token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Assert.That(token.IsCancellationRequested, "the token is cancelled");
    }

    /// <summary>
    /// Shows that no job is due, without waiting: a job of the lowest priority is enqueued, and must be the next one.
    /// </summary>
    public static async Task NothingIsDueAsync(this JobWorker worker, LoomJobs jobs)
    {
        string last = (await jobs.EnqueueAsync(default, new JobOptions { Priority = int.MinValue })).Id;
        await using JobClaim next = await worker.NextAsync();
        Assert.That(next.Id, Is.EqualTo(last), "no other job is due");
        await next.CompleteAsync();
        await jobs.RemoveAsync(last);
    }

    public static string[] Keys(ILoomReplica store) =>
        [.. store.Range(new RangeQuery(KeyRange.All)).Pairs.Select(pair => S(pair.Key))];
}
