using Google.Protobuf;
using Grpc.Core;
using Loom.Client.Translation;

namespace Loom.AspNetCore.Calls;

/// <summary>Recognizes a call that Loom.Client has sent as a plain POST, and writes its refusal (<see cref="PostFormat"/>).</summary>
internal static class PostResponse
{
    public static bool IsExpected(HttpRequest request) =>
        request.ContentType == PostFormat.ContentType && HttpMethods.IsPost(request.Method);

    public static Task RefuseAsync(HttpResponse response, RpcException refusal)
    {
        byte[] failure = BatchFormat.ToFailure(refusal).ToByteArray();
        response.StatusCode = ErrorResponse.HttpStatus(refusal.StatusCode);
        response.ContentType = PostFormat.ContentType;
        response.ContentLength = failure.Length;
        return response.BodyWriter.WriteAsync(failure).AsTask();
    }
}
