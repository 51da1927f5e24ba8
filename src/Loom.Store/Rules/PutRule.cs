using Loom.Raft;
using Loom.Store.Model;
using Loom.Store.Mvcc;
using Loom.Store.State;

namespace Loom.Store.Rules;

/// <summary>
/// Put: version + 1 and the create revision kept while the key lives; after a deletion it is born again with version 1.
/// A put without a lease detaches the old one.
/// </summary>
internal static class PutRule
{
    public static Decision Decide(PutOperation put, StagedView state, bool wantsResult)
    {
        // etcd looks at the lease first here, and at the key first inside a transaction.
        LoomErrorCode refusal = CheckLease(put, state.Leases);
        if (refusal == 0)
        {
            refusal = CheckKey(put, state);
        }

        PutResult? result = null;
        refusal = refusal != 0 ? refusal : Stage(put, state, wantsResult, out result);
        return refusal != 0
            ? Decision.Refuse(refusal, state.Batch.BeginRevision)
            : new Decision(new Outcome(0, 0, state.Revision, 0), result);
    }

    /// <summary>The lease must be there; one that is due and has not ended yet is.</summary>
    public static LoomErrorCode CheckLease(PutOperation put, LeaseTable leases) =>
        put.Lease != LeaseId.None && !leases.TryFind(put.Lease.Number, out _) ? LoomErrorCode.LeaseNotFound : 0;

    /// <summary>Keeping a value or lease needs one.</summary>
    public static LoomErrorCode CheckKey(PutOperation put, IReadState state) =>
        (put.KeepValue || put.KeepLease) && !state.TryGetHead(put.Key, out _) ? LoomErrorCode.KeyNotFound : 0;

    /// <summary>
    /// Returns a refusal, or 0. KeyNotFound: the key that the put wants to keep something of is gone, which only an earlier
    /// operation of the same transaction can bring about.
    /// </summary>
    public static LoomErrorCode Stage(PutOperation put, StagedView state, bool wantsResult, out PutResult? result)
    {
        result = null;
        if (!put.IndexedValues.IsEmpty)
        {
            state.IndexedPuts.Add(put);
        }

        if (put.OnlyReindexes)
        {
            result = wantsResult ? new PutResult { Revision = new Revision(state.Revision) } : null;
            return 0;
        }

        bool keeps = put.KeepValue || put.KeepLease;
        KeyValue? previous = put.ReadsRecord || (put.IncludePrevious && wantsResult) ? state.Find(put.Key, 0) : null;
        if (keeps && previous is null)
        {
            return LoomErrorCode.KeyNotFound;
        }

        ReadOnlyMemory<byte> value = put.KeepValue ? previous!.Value : put.Value;
        if (put.Adds && Add(previous, ref value, state) is not 0 and var refusal)
        {
            return refusal;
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

    /// <summary>Turns the amount in <paramref name="value"/> into the sum. A missing key counts as 0.</summary>
    private static LoomErrorCode Add(KeyValue? previous, ref ReadOnlyMemory<byte> value, StagedView state)
    {
        if ((previous is null ? 0 : StoredNumber.Read(previous.Value.Span)) is not { } stored)
        {
            return LoomErrorCode.UnreadableRecord;
        }

        Int128 sum = (Int128)stored + StoredNumber.Read(value.Span)!.Value;
        if (sum != (long)sum)
        {
            return LoomErrorCode.Overflow;
        }

        (state.Sum, value) = ((long)sum, StoredNumber.Write((long)sum));
        return 0;
    }
}
