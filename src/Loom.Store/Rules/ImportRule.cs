using Loom.Core.Model;
using Loom.Raft;
using Loom.Store.Commands;
using Loom.Store.Mvcc;
using Loom.Store.State;

namespace Loom.Store.Rules;

/// <summary>
/// Decides the steps of an import from etcd, which are the only writes that bring their own revisions. Between the
/// first step and the last, the store takes no other write and serves no key (rules I1 to I3).
/// </summary>
internal static class ImportRule
{
    // The index stores a flag in the same integer as the sub-revision, and a restore must be able to raise the
    // revision.
    private const int MaxSub = (1 << 30) - 2;
    private const long MaxRevision = long.MaxValue / 2;

    /// <summary>
    /// Returns the error code with which a command is refused while data is being imported from etcd, or 0 if it may
    /// pass. Logins, users and alarms keep working.
    /// </summary>
    public static LoomErrorCode Stops(ImportState? import, Command command) =>
        import is null || command.Kind.Has(CommandTraits.PassesImport) ? 0 : LoomErrorCode.NotInitialized;

    public static Decision Decide(ImportStep step, StagedView state)
    {
        LoomErrorCode refusal = step switch
        {
            ImportBegin begin => Begin(begin, state),
            _ when state.Import?.Run != step.Run => LoomErrorCode.ImportRefused,
            ImportRecords records => Add(records, state),
            ImportLeases leases => Grant(leases.Leases, state),
            ImportFinish finish => Finish(finish, state),
            _ => throw new ArgumentOutOfRangeException(nameof(step)),
        };
        return refusal != 0
            ? Decision.Refuse(refusal, state.Batch.BeginRevision)
            : new Decision(new Outcome(0, 0, state.Revision, 0), null);
    }

    /// <summary>Returns whether a record is valid by itself, whatever the store holds.</summary>
    public static bool IsWellFormed(in ImportedRecord record) =>
        record.Main is > 1 and <= MaxRevision
        && record.Sub is >= 0 and <= MaxSub
        && record.Key.Length is > 0 and <= OperationLimits.MaxKeyBytes
        && (
            record.IsTombstone
                ? record is { Create: 0, Lease: 0, Value.IsEmpty: true }
                : record.Version > 0 && record.Create > 0 && record.Create <= record.Main
        );

    /// <summary>
    /// Returns whether a record from etcd that is above the compacted revision may be imported next. There must be no
    /// gaps, because watches need every revision, and the index derives a key's older versions from its newest one.
    /// </summary>
    /// <param name="record">The record.</param>
    /// <param name="next">The position that follows the previous record.</param>
    /// <param name="compacted">The compacted revision.</param>
    /// <param name="live">The create revision and version of the key, or zeros if the key does not exist.</param>
    public static bool Follows(
        in ImportedRecord record,
        RecordKey next,
        long compacted,
        (long Create, long Version) live
    )
    {
        RecordKey at = new(record.Main, record.Sub);
        return (at == next || at == new RecordKey(Math.Max(next.Main, compacted) + 1, 0))
            && (
                record.IsTombstone
                    ? live.Version > 0
                    : record.Version == live.Version + 1
                        && record.Create == (live.Version > 0 ? live.Create : record.Main)
            );
    }

    private static LoomErrorCode Begin(ImportBegin begin, StagedView state)
    {
        // Imported records have no tails, so an index that exists already would miss them.
        bool mayBegin = state.Import is { } running
            ? running.Source == begin.Source
            : state.Revision == MachineState.Initial.Revision && state.Leases.Count == 0 && state.Catalog.IsEmpty;
        state.Batch.SetImport(new ImportState(begin.Source, begin.Run, state.Import?.NextSub ?? 0));
        return mayBegin ? 0 : LoomErrorCode.ImportRefused;
    }

    private static LoomErrorCode Add(ImportRecords step, StagedView state)
    {
        long compacted = Math.Max(step.Compacted, state.CompactRevision);
        RecordKey next = new(state.Revision, state.Import!.NextSub);
        SortedSet<long> newLeases = [];
        foreach (ImportedRecord record in step.Records)
        {
            RecordKey at = new(record.Main, record.Sub);
            if (at.CompareTo(next) < 0 && state.Batch.Span.IsEmpty)
            {
                // An earlier attempt of this step has already added the record.
                continue;
            }

            if (!IsWellFormed(record) || !MayCome(record, next, compacted, state))
            {
                return LoomErrorCode.ImportRefused;
            }

            if (record.Lease != 0 && !state.Leases.TryFind(record.Lease, out _))
            {
                newLeases.Add(record.Lease);
            }

            state.Batch.Add(
                new Change(
                    at,
                    record.IsTombstone,
                    record.Key,
                    record.Value,
                    record.Create,
                    record.Version,
                    record.Lease
                )
            );
            next = at with { Sub = at.Sub + 1 };
        }

        next = step.Records.Count == 0 && compacted > next.Main ? new RecordKey(compacted, 0) : next;
        state.Batch.MoveTo(next.Main);
        state.Batch.SetImport(state.Import with { NextSub = next.Sub });
        if (compacted > 0)
        {
            // Compact even if the store is already compacted there, because the new records may have replaced versions
            // of that revision.
            state.Batch.CompactTo = Math.Min(compacted, next.Main);
        }

        return compacted > MaxRevision ? LoomErrorCode.ImportRefused
            : state.Leases.Count + newLeases.Count > LeaseTable.MaxLeases ? LoomErrorCode.TooManyLeases
            : 0;
    }

    private static bool MayCome(in ImportedRecord record, RecordKey next, long compacted, StagedView state) =>
        record.Main <= compacted
            ? new RecordKey(record.Main, record.Sub).CompareTo(next) >= 0
            : Follows(
                record,
                next,
                compacted,
                state.TryGetHead(record.Key, out KeyHead head) ? (head.Create, head.Version) : default
            );

    private static LoomErrorCode Grant(IReadOnlyList<ImportedLease> leases, StagedView state)
    {
        int count = state.Leases.Count;
        foreach (ImportedLease lease in leases)
        {
            if (lease.Id == 0 || lease.Seconds is < 1 or > Lease.MaxSeconds)
            {
                return LoomErrorCode.ImportRefused;
            }

            count += state.Leases.TryFind(lease.Id, out _) ? 0 : 1;
            state.Batch.SetLease(Lease.From(lease.Id, lease.Seconds, state.ClusterTime));
        }

        return count > LeaseTable.MaxLeases ? LoomErrorCode.TooManyLeases : 0;
    }

    private static LoomErrorCode Finish(ImportFinish finish, StagedView state)
    {
        state.Batch.SetImport(null);
        if (finish.Revision != state.Revision)
        {
            return LoomErrorCode.ImportRefused;
        }

        if (finish.Users.IsEmpty)
        {
            return 0;
        }

        try
        {
            AuthState joined = state.Auth.Join(AuthStateCodec.Decode(finish.Users.Span));
            state.Batch.Auth = joined;
            return !joined.IsWithinLimits ? LoomErrorCode.AuthLimitExceeded
                : joined.IsEnabled && joined.FindUser(AuthUser.Root) is not { IsRoot: true }
                    ? LoomErrorCode.RootRoleMissing
                : 0;
        }
        catch (RaftException)
        {
            // This also covers an unknown format. The bytes come from a caller, and must not stop a member.
            return LoomErrorCode.ImportRefused;
        }
    }
}
