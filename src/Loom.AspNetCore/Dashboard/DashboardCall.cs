using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Grpc.Core;
using Loom.AspNetCore.Calls;

namespace Loom.AspNetCore.Dashboard;

/// <summary>
/// One API call from the dashboard's page: the caller, and the JSON object that was sent. Keys and values of the store
/// are sent as base64.
/// </summary>
/// <param name="Store">The view of the store with the caller's rights.</param>
/// <param name="Body">The JSON object that was sent. A field that is absent reads as empty.</param>
/// <param name="Token">Is cancelled when the caller has disconnected, or the call has taken too long.</param>
internal sealed record DashboardCall(ILoomReplica Store, JsonElement Body, CancellationToken Token)
{
    // The max size of a call's body. Two keys of the max length fit.
    private const int MostBytes = 192 * 1024;

    // The max number of JSON values in a body. A call is one flat object with a few fields.
    private const int MostValues = 64;

    /// <summary>
    /// Returns a view of the member's memory budget for requests, with the smaller limits on bytes and JSON values that
    /// apply to one request from the dashboard.
    /// </summary>
    public static RequestBudget Within(RequestBudget budget) => budget.With(MostBytes, MostValues);

    public static async Task<JsonElement> ReadBodyAsync(JsonBody sent, CancellationToken token)
    {
        try
        {
            ReadOnlyMemory<byte>? text = await sent.ReadAsync(token);
            JsonElement body = JsonElement.Parse(text is { } bytes ? bytes.Span : "{}"u8);
            return body.ValueKind == JsonValueKind.Object ? body : throw new JsonException();
        }
        catch (JsonBodyException refused) when (refused.Code != StatusCode.InvalidArgument)
        {
            throw refused.Code == StatusCode.DeadlineExceeded ? new OperationCanceledException()
            : refused.IsBusy ? DashboardRefusal.Busy("requests")
            : new DashboardRefusal(
                StatusCodes.Status413PayloadTooLarge,
                $"A call of the page may have {MostBytes} bytes and {MostValues} JSON values. Nothing was changed."
            );
        }
        catch (Exception wrong) when (wrong is JsonException or JsonBodyException)
        {
            throw DashboardRefusal.Wrong("The body of the call is no JSON object.");
        }
    }

    public static JsonArray List(IEnumerable<JsonNode?> items) => new([.. items]);

    public static string Base64(ReadOnlyMemory<byte> bytes) => Convert.ToBase64String(bytes.Span);

    /// <summary>
    /// Returns whether the caller has root's rights, which every caller has while users are not enabled.
    /// </summary>
    /// <exception cref="LoomException">The caller is not logged in, or this member has no data and so knows no users
    /// yet.</exception>
    public static async ValueTask<bool> IsRootAsync(ILoomReplica caller, CancellationToken token)
    {
        try
        {
            await caller.Auth.RequireRootAsync(token);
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
            throw DashboardRefusal.Wrong($"The field '{name}' cannot be read.");
        }
    }
}
