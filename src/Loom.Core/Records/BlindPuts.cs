using System.Runtime.CompilerServices;
using Loom.Core.Model;

namespace Loom.Core.Records;

/// <summary>
/// Sends puts of records as one request, without a read. If that does not succeed, the caller commits them in a
/// transaction, which finds the cause and fixes it if it can.
/// </summary>
internal static class BlindPuts
{
    /// <summary>Returns the condition under which a put need not read the old record, or null if it must.</summary>
    public static Compare? ConditionOf<TKey, TValue>(MapLayout<TKey, TValue> map, ILoomStore store) =>
        map.Version == 1 && map.Shape.SeenIn(store) is { AllowsBlindPut: true } seen
            ? seen.Key.IsUnchanged(map.VersionKey)
            : null;

    /// <summary>Returns the revision of the puts, or null if a condition has failed or an index has refused them.</summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public static async ValueTask<Revision?> TrySendAsync(
        Writer writer,
        MapIndexes map,
        Transaction puts,
        CancellationToken ct
    )
    {
        try
        {
            TransactionResult result = await writer.Keys.TransactAsync(puts, ct).ConfigureAwait(false);
            return result.Succeeded ? result.Revision : null;
        }
        catch (LoomException refusal) when (IndexRefusal.Is(refusal))
        {
            return null;
        }
        catch (LoomException refusal) when (Refusals.AsksForLess(refusal.Code))
        {
            IndexRefusal.ThrowIfValuesAreTooLarge(puts, [map]);
            throw;
        }
    }
}
