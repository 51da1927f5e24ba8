namespace Loom.Core.Model;

/// <summary>
/// Refuses a watch that is invalid whatever the store holds: one of an empty range, or from a negative revision.
/// </summary>
internal static class WatchChecks
{
    private static readonly RequestError EmptyRange = new(
        LoomErrorCode.InvalidRequest,
        "the watched range is empty: its end is not above its start. Give a greater end, or none for one key"
    );
    private static readonly RequestError NegativeRevision = new(
        LoomErrorCode.InvalidRequest,
        "a watch cannot begin at a negative revision. Give one that a write or read returned, or none"
    );

    public static void Check(WatchQuery query)
    {
        ArgumentNullException.ThrowIfNull(query);
        RequestError? error = OperationChecks.Check(new RangeQuery(query.Range))
            ?? (
                query.Range.IsEmpty() ? EmptyRange
                : query.From.Number < 0 ? NegativeRevision
                : null
            );
        if (error is { } found)
        {
            throw Refusals.ToException(found);
        }
    }
}
