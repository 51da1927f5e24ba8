using System.Buffers;
using System.Globalization;
using System.IO.Pipelines;
using System.Text.Json;
using System.Text.Json.Nodes;
using Loom.Raft;
using Loom.Store;

namespace Loom.AspNetCore.Page;

/// <summary>One call of the page: who asks, and the JSON object that was sent. Keys and values are base64.</summary>
/// <param name="Store">The store as the caller sees it.</param>
/// <param name="Body">What was sent. A field that is absent is empty.</param>
/// <param name="Token">The caller has left, or the call has taken too long.</param>
internal sealed record PageCall(ILoomStore Store, JsonElement Body, CancellationToken Token)
{
    // Two of the longest keys fit.
    private const int MostBytes = 192 * 1024;

    public static async Task<JsonElement> ReadBodyAsync(HttpRequest request, CancellationToken token)
    {
        ReadResult read = await request.BodyReader.ReadAtLeastAsync(MostBytes + 1, token).ConfigureAwait(false);
        try
        {
            if (read.Buffer.Length > MostBytes)
            {
                throw new PageRefusal(
                    StatusCodes.Status413PayloadTooLarge,
                    $"A call of the page may have {MostBytes} bytes. Nothing was changed."
                );
            }

            JsonElement body = JsonElement.Parse(read.Buffer.IsEmpty ? "{}"u8 : read.Buffer.ToArray());
            return body.ValueKind == JsonValueKind.Object ? body : throw new JsonException();
        }
        catch (JsonException)
        {
            throw PageRefusal.Wrong("The body of the call is no JSON object.");
        }
        finally
        {
            request.BodyReader.AdvanceTo(read.Buffer.End);
        }
    }

    public static JsonArray List(IEnumerable<JsonNode?> items) => new([.. items]);

    public static string Base64(ReadOnlyMemory<byte> bytes) => Convert.ToBase64String(bytes.Span);

    /// <summary>Also true while the store has no users.</summary>
    /// <exception cref="LoomException">The caller is not logged in, or this member knows no users yet.</exception>
    public static async ValueTask<bool> IsRootAsync(ILoomStore caller, CancellationToken token)
    {
        try
        {
            await caller.Auth.RequireRootAsync(token).ConfigureAwait(false);
            return true;
        }
        catch (LoomException refused) when (refused.Code == LoomErrorCode.PermissionDenied)
        {
            return false;
        }
    }

    public string Text(string name) => Read(name, "", static value => value.GetString() ?? "");

    public byte[] Bytes(string name) => Read<byte[]>(name, [], static value => value.GetBytesFromBase64());

    public long Number(string name) => Read(name, 0, static value => value.GetInt64());

    public bool IsSet(string name) => Read(name, false, static value => value.GetBoolean());

    public MemberId Member(string name) =>
        Read(name, MemberId.None, static value => new MemberId(
            ulong.Parse(value.GetString()!, NumberStyles.HexNumber, CultureInfo.InvariantCulture)
        ));

    private T Read<T>(string name, T absent, Func<JsonElement, T> read)
    {
        try
        {
            return Body.TryGetProperty(name, out JsonElement value) && value.ValueKind != JsonValueKind.Null
                ? read(value)
                : absent;
        }
        catch (Exception wrong) when (wrong is InvalidOperationException or FormatException or OverflowException)
        {
            throw PageRefusal.Wrong($"The field '{name}' cannot be read.");
        }
    }
}
