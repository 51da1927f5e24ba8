namespace Loom.TestSupport;

/// <summary>For tests that need a long log.</summary>
internal static class OwnEntries
{
    /// <summary>A put that shares its entry with no other write, because it compares a value (P7).</summary>
    public static Task PutAloneAsync(this ILoomStore store, byte[] key, byte[] value)
    {
        Compare any = new(KeyRange.Single(key), CompareTarget.Value, CompareOperator.Equal);
        Operation[] put = [new PutOperation(key, value)];
        return store.TransactAsync(new Transaction([any], put, put));
    }
}
