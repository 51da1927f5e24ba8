using Loom.Store.Model;
using Loom.Store.Mvcc;
using Loom.Store.State;

namespace Loom.Store.Rules;

/// <summary>Ends leases and deletes their keys, within the budget of one command (rule S12).</summary>
/// <remarks>
/// The end of a lease cannot be refused, however many keys it has. As in etcd, they go at one revision if the budget
/// allows that. Otherwise the command deletes the first ones, and leaves the lease <see cref="Lease.IsEnding"/>. Such a
/// lease is due, so the leader proposes its expiry until no key is left.
/// </remarks>
internal static class LeaseEnds
{
    /// <summary>The max number of keys in one step of a lease that ends in several.</summary>
    private const int StepKeys = 8192;

    /// <summary>The factor by which a step shrinks after it has exceeded the budget.</summary>
    private const int Shrink = 32;

    /// <summary>
    /// Stages the end of the first leases, or a part of the first one. Returns how many leases it has changed.
    /// </summary>
    /// <exception cref="WorkExceededException">The command has only the budget of a first try, and needs more.</exception>
    public static int Stage(List<Lease> leases, StagedView state)
    {
        if (leases.Count == 0)
        {
            return 0;
        }

        // The first lease is tried alone before it is split, so that its neighbours never cost it its one revision.
        if (!leases[0].IsEnding && (TryStage(leases, int.MaxValue, state) || TryStageFirst(leases, state)))
        {
            return state.Batch.Leases.Length;
        }

        for (int keys = StepKeys; keys > 1; keys /= Shrink)
        {
            if (TryStage([leases[0]], keys, state))
            {
                return 1;
            }
        }

        // One key must always go. Its index entries are no more than its puts could write.
        state.Meter.Start(long.MaxValue);
        _ = TryStage([leases[0]], 1, state);
        return 1;
    }

    private static bool TryStageFirst(List<Lease> leases, StagedView state) =>
        leases.Count > 1 && TryStage([leases[0]], int.MaxValue, state);

    /// <summary>
    /// Deletes up to <paramref name="maxKeys"/> keys of each lease, with their index entries. Returns false, and stages
    /// nothing, if that exceeds the budget.
    /// </summary>
    private static bool TryStage(List<Lease> leases, int maxKeys, StagedView state)
    {
        try
        {
            foreach (Lease lease in leases)
            {
                DeleteKeys(lease, maxKeys, state);
            }

            // Deletes of records are never refused, and no fill key has a lease.
            _ = state.Indexes.Complete();
            return true;
        }
        catch (WorkExceededException) when (state.Meter.Budget >= WorkBudget.MinBytes)
        {
            state.Batch.Discard();
            state.Meter.Start(state.Meter.Budget);
            return false;
        }
    }

    private static void DeleteKeys(in Lease lease, int maxKeys, StagedView state)
    {
        foreach (ReadOnlyMemory<byte> key in state.Leases.KeysOf(lease.Id).Take(maxKeys))
        {
            // Each key must also leave the table of leases.
            state.Meter.Charge(2 * WorkMeter.KeyBytes);
            state.Batch.Delete(key);
        }

        if (state.Leases.KeyCountOf(lease.Id) <= maxKeys)
        {
            state.Batch.EndLease(lease);
        }
        else
        {
            state.Batch.SetLease(lease.Ending());
        }
    }
}
