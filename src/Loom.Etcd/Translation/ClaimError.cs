using Grpc.Core;

namespace Loom.Etcd.Translation;

/// <summary>Builds the errors of etcd's lock and election services.</summary>
/// <remarks>In etcd these services are clients of their own server, and pass its errors on as plain text. So each error
/// has the code Unknown and etcd's text, which clients compare. Loom makes one exception: an error that says that this
/// member cannot respond now stays Unavailable, so that the client tries another member.</remarks>
internal static class ClaimError
{
    public const string NoLeader = "election: no leader";
    public const string NotLeaderText = "election: not leader";
    public const string MissingLeader = "\"leader\" field must be provided";
    public const string SessionExpired = "mutex: session is expired";

    public static RpcException NotLeader() => Unknown(NotLeaderText, []);

    public static RpcException From(LoomException exception, string claimLost)
    {
        RpcException known = EtcdError.From(exception);
        return exception.Code == LoomErrorCode.LockWaitAborted ? Unknown(claimLost, known.Trailers)
            : known.StatusCode == StatusCode.Unavailable ? known
            : Unknown(known.Status.Detail, known.Trailers);
    }

    public static RpcException Unknown(string text) => Unknown(text, []);

    private static RpcException Unknown(string text, Metadata trailers) =>
        new(new Status(StatusCode.Unknown, text), trailers);
}
