using Google.Protobuf;
using Grpc.Core;
using Loom.AspNetCore.Calls.Admission;
using Loom.Core.Commands;
using Loom.Raft.Model;

namespace Loom.AspNetCore.Clients;

/// <summary>
/// Decodes the operations of Loom.Client, and words the refusal of a request that this server does not understand
/// (rule P9).
/// </summary>
internal static class DataDecoding
{
    /// <summary>
    /// Decodes an operation, and charges its objects to the caller. The gate has seen only its bytes, and a few of them
    /// can become an object of a hundred.
    /// </summary>
    /// <exception cref="LoomException">Overloaded, if the caller's share has no room for the objects.</exception>
    public static Operation Decode(ByteString operation, ServerCallContext context)
    {
        long before = GC.GetAllocatedBytesForCurrentThread();
        Operation decoded = Decode(operation);
        long bytes = GC.GetAllocatedBytesForCurrentThread() - before;
        if (
            bytes > CallGate.CallBytes / 8
            && CallTicket.Of(context.GetHttpContext()) is { } ticket
            && !ticket.TryTake(bytes)
        )
        {
            throw CallGate.ShareUsedUp(ticket.Account);
        }

        return decoded;
    }

    /// <summary>Decodes the operation of a read or a write.</summary>
    /// <exception cref="LoomException">FeatureNotSupported if a newer version has written it, or InvalidRequest if it
    /// is malformed.</exception>
    public static Operation Decode(ByteString operation)
    {
        try
        {
            return OperationReader.Decode(operation.Memory);
        }
        catch (CommandFormatException fault)
        {
            throw fault.IsUnknownVersion ? Newer(fault.Message) : Invalid(fault.Message);
        }
    }

    public static LoomException UnknownField() => Newer("It has an unknown field, or an unknown value in a field.");

    public static LoomException Invalid(string why) => new(LoomErrorCode.InvalidRequest, $"{why} Nothing was applied.");

    private static LoomException Newer(string why) =>
        new(
            LoomErrorCode.FeatureNotSupported,
            $"This server supports the feature level {FeatureLevel.Newest}, and does not understand the request. {why} Nothing was applied. Upgrade the servers to the version of the client."
        );
}
