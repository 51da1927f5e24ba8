using System.Text;
using Google.Protobuf;
using Grpc.Core;
using Loom.Client.Protos;

namespace Loom.Client.Translation;

/// <summary>
/// The limits and the error format of a batch, on which a client and its server agree. A batch is one request that
/// carries several calls.
/// </summary>
internal static class BatchFormat
{
    /// <summary>The max number of calls in a batch. A server refuses a batch with more.</summary>
    public const int MaxCalls = 64;

    /// <summary>
    /// The max size of all calls in a batch. A server refuses a batch whose operations are larger, because it decodes
    /// them all at once.
    /// </summary>
    public const int MaxBytes = 64 << 10;

    /// <summary>
    /// Packs the error of one call, so that the client can treat it as that of a call that was sent alone.
    /// </summary>
    public static CallFailure ToFailure(RpcException error)
    {
        CallFailure failure = new() { Status = (int)error.StatusCode, Detail = error.Status.Detail };
        foreach (Metadata.Entry trailer in error.Trailers)
        {
            failure.Trailers[trailer.Key] = ByteString.CopyFrom(trailer.ValueBytes);
        }

        return failure;
    }

    /// <summary>Unpacks what <see cref="ToFailure"/> has packed.</summary>
    public static RpcException ToException(CallFailure failure)
    {
        Metadata trailers = [];
        foreach ((string name, ByteString value) in failure.Trailers)
        {
            if (name.EndsWith(Metadata.BinaryHeaderSuffix, StringComparison.Ordinal))
            {
                trailers.Add(name, value.ToByteArray());
            }
            else
            {
                trailers.Add(name, value.ToString(Encoding.ASCII));
            }
        }

        return new RpcException(new Status((StatusCode)failure.Status, failure.Detail), trailers);
    }
}
