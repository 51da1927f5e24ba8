namespace Loom.Scenarios.Typed;

/// <summary>
/// Compares what the callers of a workload were told with what the store has applied. The order of the revisions must
/// agree with real time, and the workload's model must accept it. Together that is strict serializability.
/// </summary>
internal static class HistoryChecker
{
    /// <summary>Checks the calls that have ended so far. The applications may still run.</summary>
    public static async Task<List<Finding>> CheckAsync(TypedWorkload workload, TransactionRecord[] told)
    {
        List<Finding> found = [];
        Revision end = await workload.Setup.Store.ReadBarrierAsync();
        Dictionary<string, TransactionRecord> history = [];
        await foreach (KeyValue pair in ReadLogAsync(workload.Setup, end))
        {
            TransactionRecord applied = LoomSerializer.Json<TransactionRecord>().Deserialize(pair.Value);
            history[applied.Id] = applied with { Revision = pair.ModRevision.Number };
            if (pair.Version != 1)
            {
                found.Add(new(Anomaly.AppliedTwice, $"{applied.Id} was applied {pair.Version} times"));
            }
        }

        foreach (TransactionRecord call in told)
        {
            if (CheckOutcome(call, history.GetValueOrDefault(call.Id)?.Revision) is { } wrong)
            {
                found.Add(wrong);
            }
            else if (call.End == CallEnd.Committed)
            {
                history[call.Id] = call;
            }
        }

        TransactionRecord[] serial =
        [
            .. history.Values.OrderBy(one => one.Revision).ThenBy(one => !one.Writes).ThenBy(one => one.Began),
        ];
        return [.. found, .. CheckOrder(serial), .. await workload.CheckAsync(serial, end)];
    }

    private static Finding? CheckOutcome(TransactionRecord call, long? appliedAt) =>
        call.End switch
        {
            CallEnd.Unexpected => new(Anomaly.UnexpectedError, $"{call.Map}: {call.Error}"),
            CallEnd.Committed when appliedAt != (call.Writes ? call.Revision : null) => new(
                Anomaly.LostWrite,
                $"{call.Id} was acknowledged with revision {call.Revision}, but the log has [{appliedAt}]"
            ),
            CallEnd.NotApplied or CallEnd.Refused when appliedAt is not null => new(
                Anomaly.FailedButApplied,
                $"{call.Id} has failed, but is revision {appliedAt}: {call.Error}"
            ),
            _ => null,
        };

    private static IEnumerable<Finding> CheckOrder(TransactionRecord[] serial)
    {
        long latestBegin = 0;
        foreach (TransactionRecord transaction in serial)
        {
            if (transaction.Ended < latestBegin)
            {
                yield return new(
                    Anomaly.Order,
                    $"{transaction.Id} ended before a transaction began that comes before it"
                );
            }

            latestBegin = Math.Max(latestBegin, transaction.Began);
        }
    }

    private static async IAsyncEnumerable<KeyValue> ReadLogAsync(WorkloadSetup setup, Revision end)
    {
        KeyRange rest = KeyRange.Prefix(setup.LogPrefix);
        while (
            await setup.Store.RangeAsync(new RangeQuery(rest) { Revision = end, Limit = 2000 })
                is { KeyValues: [.., var last] page }
        )
        {
            foreach (KeyValue pair in page)
            {
                yield return pair;
            }

            rest = rest with { Start = (byte[])[.. last.Key.Span, 0] };
        }
    }
}
