using Loom.Core.Model;
using Loom.Raft;
using Loom.Store.Mvcc;
using Loom.Store.State;

namespace Loom.Store.Rules;

/// <summary>
/// Decides a put. It never overwrites anything: it stages a new version of the key at the next revision.
/// </summary>
/// <remarks>
/// While a key exists, each put raises its version by one and keeps its create revision. After a delete, the key starts
/// again with version 1. A put without a lease detaches the key from its old lease.
/// </remarks>
internal static class PutRule
{
    /// <summary>
    /// Decides a put that is a command of its own. A transaction calls the checks and <see cref="Stage"/> itself.
    /// </summary>
    public static Decision Decide(PutOperation put, StagedView state, bool wantsResult)
    {
        // The order follows etcd, which checks the lease first here, but the key first inside a transaction.
        LoomErrorCode refusal = CheckLease(put, state.Leases);
        if (refusal == 0)
        {
            refusal = CheckKey(put, state);
        }

        PutResult? result = null;
        if (refusal == 0)
        {
            refusal = Stage(put, state, wantsResult, out result);
        }

        return refusal != 0
            ? Decision.Refuse(refusal, state.Batch.BeginRevision)
            : new Decision(new Outcome(0, 0, state.Revision, 0), result);
    }

    /// <summary>
    /// Returns LeaseNotFound if the put names a lease that does not exist, and otherwise 0. A lease that is due still
    /// exists until an entry ends it.
    /// </summary>
    public static LoomErrorCode CheckLease(PutOperation put, LeaseTable leases) =>
        put.Lease != LeaseId.None && !leases.TryFindUsable(put.Lease.Number, out _) ? LoomErrorCode.LeaseNotFound : 0;

    /// <summary>
    /// Returns KeyNotFound if the put wants to keep the value or the lease of a key that does not exist, and otherwise
    /// 0.
    /// </summary>
    public static LoomErrorCode CheckKey(PutOperation put, IReadState state) =>
        (put.KeepValue || put.KeepLease) && !state.TryGetHead(put.Key, out _) ? LoomErrorCode.KeyNotFound : 0;

    /// <summary>Stages the new version of the key in the batch.</summary>
    /// <returns>0, or the code of a refusal. KeyNotFound means that the put wants to keep the value or lease of a key
    /// that an earlier operation of the same transaction has deleted.</returns>
    public static LoomErrorCode Stage(PutOperation put, StagedView state, bool wantsResult, out PutResult? result)
    {
        result = null;
        if (!put.RequiredIndexes.IsEmpty)
        {
            state.IndexedPuts.Add(put);
        }

        bool keeps = put.KeepValue || put.KeepLease;
        KeyValue? previous = ReadPrevious(put, state, wantsResult);
        if (keeps && previous is null)
        {
            return LoomErrorCode.KeyNotFound;
        }

        ReadOnlyMemory<byte> value = put.KeepValue ? previous!.Value : put.Value;
        if (put.Adds)
        {
            LoomErrorCode refusal = Add(previous, ref value, state);
            if (refusal != 0)
            {
                return refusal;
            }
        }
        else if (put.StampsDate)
        {
            value = DateStamp.Apply(value, state.Date);
        }

        bool exists = state.TryGetHeadToPut(put.Key, out KeyHead head);
        long revision = state.Batch.BeginRevision + 1;
        long version = exists ? head.Version + 1 : 1;
        state.Batch.Put(
            put.Key,
            value,
            exists ? head.Create : revision,
            version,
            put.KeepLease || put.Adds ? previous?.Lease.Number ?? 0 : put.Lease.Number
        );
        result = wantsResult
            ? new PutResult { Revision = new Revision(revision), Previous = put.IncludePrevious ? previous : null }
            : null;
        return 0;
    }

    /// <summary>Reads the pair that a put replaces, if its outcome or its response needs that.</summary>
    private static KeyValue? ReadPrevious(PutOperation put, StagedView state, bool wantsResult)
    {
        if (put.ReadsRecord)
        {
            return state.Find(put.Key, 0);
        }

        return put.IncludePrevious && state.Responses.Previous(KeyRange.Single(put.Key), wantsResult) is [{ } pair]
            ? pair
            : null;
    }

    /// <summary>
    /// Adds the amount in <paramref name="value"/> to the key's stored number, and replaces <paramref name="value"/>
    /// with the sum. A missing key counts as 0. Returns the code of a refusal, or 0.
    /// </summary>
    private static LoomErrorCode Add(KeyValue? previous, ref ReadOnlyMemory<byte> value, StagedView state)
    {
        long? number = previous is null ? 0 : StoredNumber.Read(previous.Value.Span);
        if (number is not { } stored)
        {
            return LoomErrorCode.UnreadableRecord;
        }

        Int128 sum = (Int128)stored + StoredNumber.Read(value.Span)!.Value;
        if (sum != (long)sum)
        {
            return LoomErrorCode.Overflow;
        }

        state.Sum = (long)sum;
        value = StoredNumber.Write((long)sum);
        return 0;
    }
}
