using System.Globalization;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Grpc.Core;

namespace Loom.AspNetCore.Calls;

/// <summary>Writes the error of a call that does not reach gRPC's server, as gRPC or as JSON.</summary>
internal static class ErrorResponse
{
    private static readonly JsonWriterOptions Options = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>
    /// Returns the HTTP status for a gRPC code, by the table of grpc-gateway v1. (v2 has 400 for FailedPrecondition.)
    /// </summary>
    public static int HttpStatus(StatusCode code) =>
        code switch
        {
            StatusCode.OK => 200,
            StatusCode.InvalidArgument or StatusCode.OutOfRange => 400,
            StatusCode.Unauthenticated => 401,
            StatusCode.PermissionDenied => 403,
            StatusCode.NotFound => 404,
            StatusCode.Cancelled => 408,
            StatusCode.AlreadyExists or StatusCode.Aborted => 409,
            StatusCode.FailedPrecondition => 412,
            StatusCode.ResourceExhausted => 429,
            StatusCode.Unimplemented => 501,
            StatusCode.Unavailable => 503,
            StatusCode.DeadlineExceeded => 504,
            _ => 500,
        };

    /// <summary>Responds with an error as JSON, in the format of grpc-gateway v1.</summary>
    public static async Task WriteJsonAsync(HttpResponse response, Status error, CancellationToken cancellationToken)
    {
        response.StatusCode = HttpStatus(error.StatusCode);
        response.ContentType = "application/json";
        using (Utf8JsonWriter writer = new(response.BodyWriter, Options))
        {
            writer.WriteStartObject();
            writer.WriteString("error", error.Detail);
            writer.WriteString("message", error.Detail);
            writer.WriteNumber("code", (int)error.StatusCode);
            writer.WriteEndObject();
        }

        await response.BodyWriter.FlushAsync(cancellationToken);
    }

    /// <summary>
    /// Percent-encodes the text of a status as gRPC does. Printable ASCII stays as it is, so proxies and logs show
    /// plain text.
    /// </summary>
    internal static string Escape(string text) =>
        string.Concat(
            Encoding
                .UTF8.GetBytes(text)
                .Select(one => one is < 32 or > 126 or (byte)'%' ? $"%{one:X2}" : $"{(char)one}")
        );

    /// <summary>
    /// Writes an error into the headers, which is where a gRPC response without a message has its trailers.
    /// </summary>
    public static void WriteGrpc(IHeaderDictionary trailers, RpcException refusal)
    {
        trailers.GrpcStatus = ((int)refusal.StatusCode).ToString(CultureInfo.InvariantCulture);
        trailers.GrpcMessage = Escape(refusal.Status.Detail);
        foreach (Metadata.Entry entry in refusal.Trailers)
        {
            trailers.Append(entry.Key, entry.IsBinary ? Convert.ToBase64String(entry.ValueBytes) : entry.Value);
        }
    }
}
