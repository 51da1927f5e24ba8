using Loom.Server.Cli.Shell;
using Loom.Store.Model;

namespace Loom.Server.Cli.Revert;

/// <summary>
/// Applies the writes of a plan, some hundreds in each transaction. A key that was written since the plan stays as it
/// is. So the cluster can serve meanwhile, and running the command again continues a revert that was interrupted.
/// </summary>
internal sealed class RevertRun(ILoomStore store, ProgressLine progress, CancellationToken token)
{
    private const int BatchWrites = 500;
    private const int BatchBytes = 512 << 10;
    private const int MaxNamedKeys = 10;

    /// <summary>
    /// The max number of records that the revert retries at its end, because another record had their value in a unique
    /// index. Beyond it, such a record is not retried.
    /// </summary>
    private const int MaxDeferred = 10_000;

    // Records to retry at the end, because another record has their unique value. That other record may be reverted
    // later, or swap its value with this one.
    private readonly List<RevertWrite> deferred = [];
    private bool isLastTry;

    public long Written { get; private set; }

    /// <summary>
    /// The number of keys that were not reverted, because they were written meanwhile, or are records whose unique
    /// value is taken.
    /// </summary>
    public long Conflicts { get; private set; }

    public List<string> ConflictKeys { get; } = [];

    /// <summary>The revision of the last write that this revert has made, or 0 if it has made none.</summary>
    public long LastRevision { get; private set; }

    /// <summary>
    /// Returns whether the writes of a revert may need several transactions, so that a failure could leave only some of
    /// them applied.
    /// </summary>
    public static bool TakesSteps(WriteSpool writes) => writes.Count > BatchWrites || writes.AddedBytes > BatchBytes;

    public async Task ApplyAsync(RevertPlan plan)
    {
        foreach (RevertWrite[] batch in Batches(plan.Writes.ReadAll()))
        {
            await ApplyAsync(batch);
            progress.Show("Reverting", (double)(Written + Conflicts) / plan.Writes.Count);
        }

        isLastTry = true;

        // Unique values are checked after a whole transaction. So records that swap their values must go in one.
        await ApplyAsync([.. deferred]);
    }

    private static IEnumerable<RevertWrite[]> Batches(IEnumerable<RevertWrite> writes)
    {
        List<RevertWrite> batch = [];
        long bytes = 0;
        foreach (RevertWrite write in writes)
        {
            if (batch.Count == BatchWrites || (batch.Count > 0 && bytes + write.Bytes > BatchBytes))
            {
                yield return [.. batch];
                batch.Clear();
                bytes = 0;
            }

            batch.Add(write);
            bytes += write.Bytes;
        }

        yield return [.. batch];
    }

    /// <summary>
    /// Applies some writes of a revert in one transaction. If it is refused, each half is retried separately, so that
    /// one bad write does not block the others.
    /// </summary>
    private async Task ApplyAsync(RevertWrite[] batch)
    {
        if (batch.Length == 0 || await TryAsync(batch) is not { } refusal)
        {
            return;
        }

        if (batch.Length > 1)
        {
            await ApplyAsync(batch[..(batch.Length / 2)]);
            await ApplyAsync(batch[(batch.Length / 2)..]);
        }
        else if (refusal == LoomErrorCode.UniqueViolation && !isLastTry && deferred.Count < MaxDeferred)
        {
            deferred.Add(batch[0]);
        }
        else if (++Conflicts <= MaxNamedKeys)
        {
            ConflictKeys.Add(DataWriter.Printable(batch[0].Key));
        }
    }

    /// <summary>
    /// Tries to apply some writes of a revert in one transaction, and returns why that was refused, or null if they
    /// were applied.
    /// </summary>
    /// <returns>Null if it was applied, the code 0 if a key has changed since the plan, and otherwise the code of the
    /// refusal.</returns>
    private async Task<LoomErrorCode?> TryAsync(RevertWrite[] batch)
    {
        try
        {
            Transaction writes = new(
                [.. batch.Select(write => write.Condition)],
                [.. batch.Select(write => write.Operation)],
                []
            );
            TransactionResult result = await store.TransactAsync(writes, null, token);
            if (!result.Succeeded)
            {
                return default(LoomErrorCode);
            }

            Written += batch.Length;
            LastRevision = result.Revision.Number;
            return null;
        }
        catch (LoomException refusal)
            when (IsOfOneWrite(refusal.Code) || (batch.Length > 1 && Refusals.AsksForLess(refusal.Code)))
        {
            return refusal.Code;
        }
    }

    private static bool IsOfOneWrite(LoomErrorCode code) =>
        code is LoomErrorCode.UniqueViolation or LoomErrorCode.OutdatedMap or LoomErrorCode.LeaseNotFound;
}
