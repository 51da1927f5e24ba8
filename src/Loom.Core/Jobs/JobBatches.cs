namespace Loom.Store.Jobs;

/// <summary>Puts the writes of many jobs into few entries of the log.</summary>
internal static class JobBatches
{
    public const int MostInEntry = 1000;

    /// <summary>Three levels of so many leave a fourth of the default 128 operations to the caller's transaction.</summary>
    private const int Width = 24;

    /// <summary>The same operations as a tree. The store limits the lists along one path, and not their sum.</summary>
    public static IReadOnlyList<Operation> Pack(IReadOnlyList<Operation> operations) =>
        operations.Count <= Width
            ? operations
            : Pack([.. operations.Chunk(Width).Select(part => new NestedOperation(new Transaction([], part, [])))]);

    public static Transaction Together(IEnumerable<Transaction> parts) =>
        new([], Pack([.. parts.Select(part => new NestedOperation(part))]), []);

    /// <summary>A smaller request may pass.</summary>
    public static bool IsTooLarge(LoomException refusal) =>
        refusal.Code
            is LoomErrorCode.RequestTooLarge
                or LoomErrorCode.TooManyOperations
                or LoomErrorCode.TooMuchWork
                or LoomErrorCode.ResponseTooLarge;

    /// <summary>Runs transactions in their order. They must have conditions, and write different keys.</summary>
    /// <param name="run">Runs one entry.</param>
    /// <param name="parts">Each one is atomic, and the whole is not.</param>
    /// <param name="token">Stops the waiting.</param>
    /// <param name="tooLarge">Gets a part that the store refuses even alone. Null: that refusal is thrown.</param>
    /// <returns>How many have succeeded. Those of a response that was lost once are not counted.</returns>
    public static async Task<int> RunAsync(
        TransactionRunner run,
        IEnumerable<Transaction> parts,
        CancellationToken token,
        Action<Transaction, LoomException>? tooLarge = null
    )
    {
        int succeeded = 0;
        foreach (Transaction[] entry in parts.Chunk(MostInEntry))
        {
            succeeded += await SendAsync(entry).ConfigureAwait(false);
        }

        return succeeded;

        async Task<int> SendAsync(Transaction[] some)
        {
            try
            {
                Transaction whole = some is [var only] ? only : Together(some);
                return Succeeded(whole, await run(whole, token).ConfigureAwait(false));
            }
            catch (LoomException refusal) when (IsTooLarge(refusal) && some.Length > 1)
            {
                int first = await SendAsync(some[..(some.Length / 2)]).ConfigureAwait(false);
                return first + await SendAsync(some[(some.Length / 2)..]).ConfigureAwait(false);
            }
            catch (LoomException refusal) when (IsTooLarge(refusal) && tooLarge is not null)
            {
                tooLarge(some[0], refusal);
                return 0;
            }
        }
    }

    private static int Succeeded(Transaction sent, TransactionResult result) =>
        sent.Compares.Count > 0
            ? (result.Succeeded ? 1 : 0)
            : sent
                .Success.Zip(result.Results)
                .Sum(one => Succeeded(((NestedOperation)one.First).Transaction, (TransactionResult)one.Second));
}
