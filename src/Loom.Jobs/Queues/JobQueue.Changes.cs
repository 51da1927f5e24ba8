using Loom.Core.Records;

namespace Loom.Jobs;

// The two ways to change one job: in a transaction of its own, or as part of the caller's transaction.
public sealed partial class JobQueue
{
    // A change is tried again only when the job has changed between its read and its write.
    private const int MaxTries = 100;

    /// <summary>
    /// Reads a job, and stores the record that a function makes of it. If the job changes in between, the function runs
    /// again.
    /// </summary>
    /// <returns>False if the job is unknown or the function returns null. Nothing is written then.</returns>
    internal Task<bool> ChangeAsync(string id, Func<JobRecord, JobRecord?> change, CancellationToken token) =>
        ChangeAsync(id, job => job is null ? null : MoveOf(job, change(job.Record)), token);

    internal async Task<bool> ChangeAsync(string id, Func<StoredJob?, List<Operation>?> change, CancellationToken token)
    {
        JobKeys.CheckId(id, nameof(id));
        for (int tries = 0; tries < MaxTries; tries++)
        {
            StoredJob? job = await ReadJobAsync(id, token).ConfigureAwait(false);
            if (change(job) is not { } writes)
            {
                return false;
            }

            if (
                (
                    await run(new(StoredJob.ConditionsOf(Keys, id, job), writes, []), token).ConfigureAwait(false)
                ).Succeeded
            )
            {
                return true;
            }
        }

        throw JobErrors.KeepsChanging($"The job {id}", MaxTries);
    }

    private void RequireSameStore(LoomTransaction transaction)
    {
        ArgumentNullException.ThrowIfNull(transaction);
        transaction.RequireStore(Store, "queue", Name);
    }

    /// <summary>
    /// Adds the change of a job to the caller's transaction. That transaction reads the job, so it runs again if the
    /// job changes before the commit.
    /// </summary>
    private Task PlanAsync(LoomTransaction transaction, string id, Func<StoredJob?, List<Operation>> change) =>
        transaction.PlanAsync(
            async reader =>
            {
                StoredJob? job = await ReadJobAsync(reader, id).ConfigureAwait(false);
                return new NestedOperation(new([], change(job), []));
            },
            () => PlacesOf(id)
        );

    /// <summary>Returns the keys of which one holds a job, whatever its state.</summary>
    private IEnumerable<byte[]> PlacesOf(string id) => Keys.FoldersOf(id).Select(folder => folder[id]);

    /// <summary>Reads a job in order to change it, and checks the parent that it names (rule J15).</summary>
    private async ValueTask<StoredJob?> ReadJobAsync(string id, CancellationToken token)
    {
        (StoredJob? job, _, _) = await Reads.JobAsync(id, [], token).ConfigureAwait(false);
        return await ParentLink.CheckedAsync(run, Keys, job, token).ConfigureAwait(false);
    }

    private async ValueTask<StoredJob?> ReadJobAsync(Reader reader, string id)
    {
        StoredJob? job = StoredJob.Of(Keys, id, await reader.GetManyAsync(PlacesOf(id)).ConfigureAwait(false));
        return await ParentLink.CheckedAsync(ReadParentAsync, Keys, job, default).ConfigureAwait(false);

        // The parent changes often, but not in whether it has called this child. So the commit need not depend on it.
        async ValueTask<TransactionResult> ReadParentAsync(Transaction reads, CancellationToken token)
        {
            RangeQuery[] queries = [.. reads.Success.Cast<RangeOperation>().Select(read => read.Query)];
            RangeResult[] results = await reader
                .Unprotected()
                .RangesAsync(queries, ReadConsistency.Local, token)
                .ConfigureAwait(false);
            return new()
            {
                Revision = results[0].Revision,
                Succeeded = true,
                Results = results,
            };
        }
    }

    private List<Operation>? MoveOf(StoredJob job, JobRecord? next) =>
        next is null ? null : JobWrites.Move(Keys, job.Id, job, next, time.GetUtcNow());
}
