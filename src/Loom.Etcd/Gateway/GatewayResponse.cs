using System.Buffers;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Google.Protobuf;
using Grpc.Core;
using Loom.AspNetCore.Calls;
using Microsoft.AspNetCore.WebUtilities;

namespace Loom.Etcd.Gateway;

/// <summary>
/// Writes the gateway's HTTP responses in the formats of grpc-gateway v1: a message, an error, or a piece of a stream.
/// </summary>
internal static class GatewayResponse
{
    // The initial size of a line's buffer. Most events fit, and a larger one makes it grow.
    private const int LineBytes = 1024;

    private static readonly JsonWriterOptions Options = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        SkipValidation = true,
    };

    public static async Task WriteAsync(HttpResponse response, IMessage message, CancellationToken cancellationToken)
    {
        Begin(response, StatusCode.OK);
        JsonMessage.Write(response.BodyWriter, message);
        response.ContentLength = response.BodyWriter.UnflushedBytes;
        await response.BodyWriter.FlushAsync(cancellationToken);
    }

    /// <summary>
    /// Sends one message of a stream at once, as one line in one HTTP chunk. Most clients read lines, but
    /// python-etcd3gw takes each chunk for a message.
    /// </summary>
    public static async Task WritePieceAsync(
        HttpResponse response,
        IMessage message,
        CancellationToken cancellationToken
    )
    {
        if (!response.HasStarted)
        {
            Begin(response, StatusCode.OK);
        }

        ArrayBufferWriter<byte> line = new(LineBytes);
        line.Write("{\"result\":"u8);
        JsonMessage.Write(line, message);
        line.Write("}\n"u8);
        await response.BodyWriter.WriteAsync(line.WrittenMemory, cancellationToken);
    }

    /// <summary>
    /// Sends the error that ends a stream. If messages were sent before, the HTTP status has gone out already, and only
    /// the body tells of the error.
    /// </summary>
    public static Task WritePieceAsync(HttpResponse response, Status error, CancellationToken cancellationToken)
    {
        if (!response.HasStarted)
        {
            Begin(response, error.StatusCode);
        }

        int status = ErrorResponse.HttpStatus(error.StatusCode);
        return WriteAsync(
            response,
            writer =>
            {
                writer.WriteStartObject("error");
                writer.WriteNumber("grpc_code", (int)error.StatusCode);
                writer.WriteNumber("http_code", status);
                writer.WriteString("message", error.Detail);
                writer.WriteString("http_status", ReasonPhrases.GetReasonPhrase(status));
                writer.WriteEndObject();
            },
            cancellationToken
        );
    }

    public static Task WriteTextAsync(HttpResponse response, int status)
    {
        response.StatusCode = status;
        response.ContentType = "text/plain; charset=utf-8";
        response.Headers.XContentTypeOptions = "nosniff";
        string text = ReasonPhrases.GetReasonPhrase(status) + "\n";
        response.ContentLength = Encoding.ASCII.GetByteCount(text);
        return response.WriteAsync(text, response.HttpContext.RequestAborted);
    }

    public static void Begin(HttpResponse response, StatusCode code)
    {
        response.StatusCode = ErrorResponse.HttpStatus(code);
        response.ContentType = "application/json";
        if (code == StatusCode.OK)
        {
            response.Headers["Grpc-Metadata-Content-Type"] = "application/grpc";
        }
    }

    private static async Task WriteAsync(
        HttpResponse response,
        Action<Utf8JsonWriter> properties,
        CancellationToken cancellationToken
    )
    {
        using (Utf8JsonWriter writer = new(response.BodyWriter, Options))
        {
            writer.WriteStartObject();
            properties(writer);
            writer.WriteEndObject();
        }

        await response.BodyWriter.FlushAsync(cancellationToken);
    }
}
