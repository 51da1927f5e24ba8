namespace Loom.Store.Model;

/// <summary>
/// What the quota knows of the keys of jobs (Jobs/JobKeys). It goes by the keys, so that it also holds for a producer
/// that calls through etcd's API.
/// </summary>
internal static class JobKeyForm
{
    public static bool IsJobKey(ReadOnlySpan<byte> key) => key.StartsWith("loom/jobs/"u8);

    /// <summary>
    /// Whether a transaction enqueues a job. One under the claim of a running job does not count: if it were refused,
    /// that job could not end.
    /// </summary>
    public static bool AddsBacklog(Transaction transaction) =>
        Enqueues(transaction)
        && !transaction.Compares.Any(compare => compare.Number > 0 && Names(compare, "/live/claim/"u8));

    private static bool Enqueues(Transaction transaction)
    {
        for (int i = 0; i < transaction.Compares.Count; i++)
        {
            if (transaction.Compares[i] is { Number: 0 } missing && Names(missing, "/live/job/"u8))
            {
                return true;
            }
        }

        return Enqueues(transaction.Success) || Enqueues(transaction.Failure);
    }

    private static bool Enqueues(IReadOnlyList<Operation> branch)
    {
        for (int i = 0; i < branch.Count; i++)
        {
            if (branch[i] is NestedOperation nested && Enqueues(nested.Transaction))
            {
                return true;
            }
        }

        return false;
    }

    private static bool Names(Compare compare, ReadOnlySpan<byte> family)
    {
        ReadOnlySpan<byte> key = compare.Range.Start.Span;
        if (compare is not { Target: CompareTarget.Create, Result: CompareResult.Equal } || !IsJobKey(key))
        {
            return false;
        }

        // The name of a queue has no slash, but the id of a job may.
        key = key["loom/jobs/".Length..];
        return key[Math.Max(0, key.IndexOf((byte)'/'))..].StartsWith(family);
    }
}
