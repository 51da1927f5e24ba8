namespace Loom.Core.Model;

/// <summary>The part of <see cref="OperationChecks"/> for requests that name secondary indexes.</summary>
internal static class IndexChecks
{
    private const int MaxNameBytes = 1024;
    private const int MaxDefinitionBytes = 64 << 10;
    private const int MaxRequired = 64;

    private static readonly RequestError NoRead = new(
        LoomErrorCode.InvalidRequest,
        "a read of an index must stay inside that index, follow its order, and be no part of a write"
    );
    private static readonly RequestError NoChange = new(
        LoomErrorCode.InvalidRequest,
        "a change of the catalog needs a transaction of its own, a map whose name has up to 1,024 bytes, and a definition of up to 64 KiB or a shape of up to 512 KiB"
    );

    private static readonly RequestError NoScan = new(
        LoomErrorCode.InvalidRequest,
        "a step of a query must be complete, stay inside one map or one index, and be no part of a transaction"
    );

    public static RequestError? Check(RangeQuery query) =>
        query.Scan is not null && !IsValidScan(query) ? NoScan
        : query.Source == RangeSource.Keys
        || (
            query
                is {
                    SortTarget: SortTarget.Key,
                    IsFiltered: false,
                    Range.IsSingle: false,
                    Source: not RangeSource.Matches
                }
            && (query.Source is RangeSource.Catalog or RangeSource.Shapes || MapKeys.IndexOf(query.Range) is not null)
        )
            ? null
        : NoRead;

    public static RequestError? Check(Compare compare) =>
        compare.Source == RangeSource.Keys
        || (
            compare
                is {
                    Source: RangeSource.Matches,
                    Target: CompareTarget.Mod,
                    Operator: CompareOperator.Less,
                    Number: > 1
                }
            && IsInRecords(compare.Range)
            && MatchCondition.Read(compare.Value.Span) is not null
        )
        || (
            (compare.Target, compare.Operator)
                is
                    (CompareTarget.Count, CompareOperator.Equal)
                    or
                    (CompareTarget.Mod, CompareOperator.Less)
            && compare.Source is RangeSource.Index or RangeSource.IndexAsIs
            && MapKeys.IndexOf(compare.Range) is not null
        )
            ? null
            : NoRead;

    /// <summary>Checks the operations of a whole request, of which at least one reads or changes an index.</summary>
    public static RequestError? Check(Transaction request)
    {
        if (request.Success is not [IndexOperation first, ..])
        {
            return request.IsReadOnly ? null : NoRead;
        }

        return
            request.Failure.Count == 0
            && request.Success.All(one => one is IndexOperation change && IsValid(change, first))
            ? null
            : NoChange;
    }

    /// <summary>Returns whether a put is that of a record, and its list of required indexes is well formed.</summary>
    public static bool HasValidRequirements(PutOperation put)
    {
        PackedParts ids = new(put.RequiredIndexes);
        for (int count = 0; count < MaxRequired && ids.MoveNext(); count++)
        {
            // Only the framing is checked.
        }

        return ids.IsAtEnd && MapKeys.PartOf(put.Key.Span, out _) == MapPart.Record;
    }

    /// <summary>Returns the fault of a read inside a transaction, which must not be the step of a query.</summary>
    public static RequestError? CheckInside(RangeQuery query) => query.Scan is null ? null : NoScan;

    private static bool IsValidScan(RangeQuery query) =>
        (query.Source == RangeSource.Index || (query.Source == RangeSource.Keys && IsInRecords(query.Range)))
        && !query.Range.IsSingle
        && query.Scan!.IsValidWithin(query.Range);

    private static bool IsInRecords(KeyRange range) =>
        MapKeys.PartOf(range.Start.Span, out int nameLength) == MapPart.Record
        && new MapKeys(range.Start[..nameLength]).Records.Covers(range);

    private static bool IsValid(IndexOperation change, IndexOperation first)
    {
        if (
            change.Action != first.Action
            || Math.Max(change.Map.Length, change.Index.Length) > MaxNameBytes
            || change.Text.Length > MaxTextBytesOf(change.Action)
            || !MapKeys.IsName(change.Map)
        )
        {
            return false;
        }

        // One command builds one index, because a step counts a record's other values only as far as they are installed.
        return change is { ReadsRecords: false, Action: not IndexAction.Fill }
            || (
                change.Index.Span.SequenceEqual(first.Index.Span)
                && new MapKeys(change.Map).Records.Covers(change.Records)
                && change.Records.IsSingle == (change.Action == IndexAction.IndexRecord)
            );
    }

    private static int MaxTextBytesOf(IndexAction action) =>
        action switch
        {
            IndexAction.SetShape => StoredShape.MaxBytes,
            IndexAction.Fill => IndexOperation.MaxFillBytes,
            IndexAction.NoteProblem => IndexOperation.MaxProblemBytes,
            _ => MaxDefinitionBytes,
        };
}
