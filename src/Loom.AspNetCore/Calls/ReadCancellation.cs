using Grpc.Core;

namespace Loom.AspNetCore.Calls;

/// <summary>Chooses the token that ends a read when its caller has left.</summary>
internal static class ReadCancellation
{
    /// <summary>Returns the call's token, or none for a single key, whose read costs less than that token.</summary>
    public static CancellationToken Of(RangeQuery query, ServerCallContext context) =>
        query.Range.IsSingle ? CancellationToken.None : context.CancellationToken;

    /// <summary>Returns the call's token, or none for a write, which goes on whether its caller waits or not.</summary>
    public static CancellationToken Of(Transaction transaction, ServerCallContext context) =>
        transaction.IsReadOnly ? context.CancellationToken : CancellationToken.None;
}
