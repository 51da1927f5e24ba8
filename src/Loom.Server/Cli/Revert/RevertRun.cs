using Loom.Core.Model;
using Loom.Core.Records;
using Loom.Core.Runtime;
using Loom.Jobs;
using Loom.Server.Cli.Shell;

namespace Loom.Server.Cli.Revert;

/// <summary>
/// Applies a plan, with some hundred keys in each transaction, and never with a part of a group. A group stays as it is
/// if one of its keys was written since the plan, so the cluster can serve meanwhile.
/// </summary>
internal sealed class RevertRun(RevertPlan plan, ILoomStore store, ProgressLine progress, CancellationToken token)
{
    private const int BatchKeys = 500;
    private const int BatchBytes = 512 << 10;

    /// <summary>The refusal of a transaction that is not sent, because a foreign key needs another write first.</summary>
    private const LoomErrorCode MustWait = LoomErrorCode.Conflict;

    // Groups to retry at the end, because another record has one of their unique values. That other record may be
    // reverted later, or swap its value with this one. The groups that wait for a foreign key are here too.
    private readonly List<TouchedKey[]> deferred = [];
    private readonly BulkPace pace = new(store.AskPaceAsync);

    public long Written { get; private set; }

    /// <summary>The revision of the first transaction that has brought keys back, or 0 if there was none.</summary>
    public long FirstRevision { get; private set; }

    /// <summary>The revision of the last such transaction.</summary>
    public long LastRevision { get; private set; }

    /// <summary>Whether other clients have written between the first and the last transaction.</summary>
    public bool HasOthersBetween { get; private set; }

    /// <summary>Why the cluster has refused groups, as text for the operator.</summary>
    public SortedSet<string> Reasons { get; } = new(StringComparer.Ordinal);

    /// <summary>Returns whether a plan may need several transactions, so that a failure could leave it half done.</summary>
    public static bool TakesSteps(RevertPlan plan) => plan.Writes > BatchKeys || plan.Groups.Sum(BytesOf) > BatchBytes;

    public async Task ApplyAsync()
    {
        await RaiseCountersAsync();
        await PauseQueuesAsync();
        IEnumerable<TouchedKey[]> ordered = plan.Groups.OrderBy(group => RevertedJobs.OrderOf(group[0].Key));
        await ApplyAsync(ordered, BatchKeys, BatchBytes);

        // Unique values are checked after a whole transaction. So records that swap their values must go in one.
        for (long before = -1; deferred.Count > 0 && Written > before; )
        {
            before = Written;
            TouchedKey[][] again = [.. deferred];
            deferred.Clear();
            await ApplyAsync(again, RevertPlan.MaxGroupKeys, RevertPlan.MaxGroupBytes);
        }

        deferred.ForEach(group =>
            Refuse(group, plan.Tables.MustWait(group) ? MustWait : LoomErrorCode.UniqueViolation)
        );
    }

    private static long BytesOf(TouchedKey[] group) => group.Sum(key => key.RequestBytes);

    /// <summary>Raises each counter by an addition, which cannot conflict with processes that reserve ids meanwhile.</summary>
    private async Task RaiseCountersAsync()
    {
        foreach (TouchedKey key in plan.Keys.Where(key => key.Action == RevertAction.Raise))
        {
            long highest = plan.Mistake.Counters[key].Highest;
            long now = plan.Mistake.Counters[key].Now;
            if (now == 0)
            {
                // The key may hold something that is no number, to which the store cannot add.
                PutOperation zero = new(key.Key, StoredNumber.Write(0));
                await store.TransactAsync(new([Unchanged(key)], [zero], []), null, token);
            }

            await store.IncrementAsync(KeyText.Of(key.Key), highest - now, token);
            Written++;
        }
    }

    private async Task PauseQueuesAsync()
    {
        foreach (string queue in plan.Queues)
        {
            await store.Jobs(queue).PauseAsync(token);

            // If the plan would bring an earlier pause back, that is done now.
            byte[] pause = new JobKeys(queue).Control[QueueControl.Paused];
            Written += plan.Groups.RemoveAll(group => group[0].Key.Span.SequenceEqual(pause));
        }
    }

    private async Task ApplyAsync(IEnumerable<TouchedKey[]> groups, int maxKeys, int maxBytes)
    {
        List<TouchedKey[]> batch = [];
        long keys = 0;
        long bytes = 0;
        foreach (TouchedKey[] group in groups)
        {
            if (keys + group.Length > maxKeys || bytes + BytesOf(group) > maxBytes)
            {
                await ApplyAsync([.. batch]);
                progress.Show("Reverting", (double)Written / plan.Writes);
                await pace.WaitAsync(token);
                batch.Clear();
                keys = 0;
                bytes = 0;
            }

            batch.Add(group);
            keys += group.Length;
            bytes += BytesOf(group);
        }

        await ApplyAsync([.. batch]);
    }

    /// <summary>
    /// Applies some groups in one transaction. If it is refused, each half is retried separately, so that one bad group
    /// does not block the others.
    /// </summary>
    private async Task ApplyAsync(TouchedKey[][] batch)
    {
        if (batch.Length == 0 || await TryWithLeasesAsync([.. batch.SelectMany(group => group)]) is not { } refusal)
        {
            return;
        }

        if (batch.Length > 1)
        {
            await ApplyAsync(batch[..(batch.Length / 2)]);
            await ApplyAsync(batch[(batch.Length / 2)..]);
        }
        else if (Refusals.AsksForLess(refusal) && batch[0].Length > 1 && !Array.Exists(batch[0], key => key.WasPut))
        {
            // This cluster's limits are lower than the plan has assumed, so the deleted keys come back in steps.
            await ApplyAsync([.. batch[0].OrderBy(key => RevertedJobs.OrderOf(key.Key)).Chunk(1)]);
        }
        else if (refusal is LoomErrorCode.UniqueViolation or MustWait)
        {
            deferred.Add(batch[0]);
        }
        else
        {
            Refuse(batch[0], refusal);
        }
    }

    private void Refuse(TouchedKey[] group, LoomErrorCode refusal)
    {
        Array.ForEach(group, key => key.Action = RevertAction.Refused);
        Reasons.Add(
            refusal switch
            {
                0 when plan.Tables.HasRows =>
                    "a key, a row's parent or a table's definition was written while the revert ran",
                MustWait => "a foreign key needs the write of a row that is not reverted",
                0 => "a key was written while the revert ran",
                LoomErrorCode.UniqueViolation => "another record has taken a unique value",
                LoomErrorCode.OutdatedMap => "an index cannot read an old value",
                LoomErrorCode.LeaseNotFound => "a lease has ended",
                _ => "a transaction is too large for the cluster's limits",
            }
        );
    }

    /// <summary>
    /// Writes keys as <see cref="TryAsync"/> does. The lease of a time to live has ended with its last key, so it is
    /// granted again for the time that it had left.
    /// </summary>
    private async Task<LoomErrorCode?> TryWithLeasesAsync(TouchedKey[] keys)
    {
        LoomErrorCode? refusal = await TryAsync(keys);
        if (refusal != LoomErrorCode.LeaseNotFound)
        {
            return refusal;
        }

        IEnumerable<LeaseId> leases = keys.Where(key => key.Action != RevertAction.Delete)
            .Select(key => key.Good.Lease);
        foreach (LeaseId[] some in leases.Distinct().Chunk(64))
        {
            await Task.WhenAll(some.Select(GrantAgainAsync));
        }

        return await TryAsync(keys);
    }

    private async Task GrantAgainAsync(LeaseId lease)
    {
        if (LeaseIds.ExpiryOf(lease) - store.Time.GetUtcNow() is { } left)
        {
            // A value that has expired since the plan must not fail its group, so its lease lasts until the write.
            TimeSpan time = TimeSpan.FromSeconds(Math.Max(left.TotalSeconds, 5));
            _ = await SharedLeases.TryGrantAsync(store, lease, time, LeaseTraits.None, token);
        }
    }

    /// <summary>Tries to bring keys back in one transaction.</summary>
    /// <returns>Null if it was applied, the code 0 if a key has changed since the plan, and otherwise the code of the
    /// refusal.</returns>
    private async Task<LoomErrorCode?> TryAsync(TouchedKey[] keys)
    {
        if (plan.Tables.MustWait(keys))
        {
            return MustWait;
        }

        try
        {
            Transaction writes = new(
                [.. keys.Select(Unchanged), .. plan.Tables.ConditionsOf(keys)],
                [.. keys.Select(plan.OperationOf)],
                []
            );
            TransactionResult result = await store.TransactAsync(writes, null, token);
            if (!result.Succeeded)
            {
                return default(LoomErrorCode);
            }

            Array.ForEach(keys, key => key.IsWritten = true);
            Written += keys.Length;
            HasOthersBetween |= LastRevision > 0 && result.Revision.Number > LastRevision + 1;
            LastRevision = result.Revision.Number;
            FirstRevision = FirstRevision == 0 ? LastRevision : FirstRevision;
            return null;
        }
        catch (LoomException refusal) when (IsOfOneWrite(refusal.Code) || Refusals.AsksForLess(refusal.Code))
        {
            return refusal.Code;
        }
    }

    private static Compare Unchanged(TouchedKey key) => Conditions.ModRevision(key.Key) == key.ModRevision;

    private static bool IsOfOneWrite(LoomErrorCode code) =>
        code is LoomErrorCode.UniqueViolation or LoomErrorCode.OutdatedMap or LoomErrorCode.LeaseNotFound;
}
