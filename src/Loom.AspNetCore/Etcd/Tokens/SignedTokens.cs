using System.Buffers;
using System.Buffers.Text;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Grpc.Core;
using Loom.Store;

namespace Loom.AspNetCore.Etcd.Tokens;

/// <summary>
/// Tokens of the kind <c>jwt</c>, as etcd's: a signed statement of the user's name, the auth revision at which the
/// password was right, and when it ends. Each member with the key takes them, and none keeps them. The state still ends
/// them (A3): with the user, the password, and authentication.
/// </summary>
internal sealed class SignedTokens(TokenKey key, TimeSpan timeToLive, TimeProvider? time = null)
{
    private readonly TimeProvider time = time ?? TimeProvider.System;
    private readonly string header = Encode(new JsonObject { ["alg"] = key.Method, ["typ"] = "JWT" });

    /// <exception cref="RpcException">Only the public key is here.</exception>
    public void RequireIssuer()
    {
        if (key.Sign is null)
        {
            throw new RpcException(
                new Status(StatusCode.Unknown, "auth: token signing attempted with verify-only key")
            );
        }
    }

    public string Issue(string user, long authRevision)
    {
        RequireIssuer();
        JsonObject claims = new()
        {
            ["exp"] = (time.GetUtcNow() + timeToLive).ToUnixTimeSeconds(),
            ["revision"] = authRevision,
            ["username"] = user,
        };
        string signed = $"{header}.{Encode(claims)}";
        return $"{signed}.{Base64Url.EncodeToString(key.Sign!(Encoding.ASCII.GetBytes(signed)))}";
    }

    /// <summary>Whose token it is; null: it is none of these, or its time is over.</summary>
    public LoomIdentity? Read(string token)
    {
        int dot = token.LastIndexOf('.');
        int first = token.IndexOf('.', StringComparison.Ordinal);
        if (
            first < 0
            || first == dot
            || !TryDecode(token.AsSpan(dot + 1), out byte[] signature)
            || !key.Verify(Encoding.UTF8.GetBytes(token[..dot]), signature)
        )
        {
            return null;
        }

        // What is read from here on was written by a holder of the key.
        return TryDecode(token.AsSpan(first + 1, dot - first - 1), out byte[] claims) ? Read(claims) : null;
    }

    private LoomIdentity? Read(byte[] claims)
    {
        try
        {
            using JsonDocument document = JsonDocument.Parse(claims);
            JsonElement root = document.RootElement;
            double now = time.GetUtcNow().ToUnixTimeMilliseconds() / 1000.0;
            bool isNow =
                (!root.TryGetProperty("exp", out JsonElement end) || now < end.GetDouble())
                && (!root.TryGetProperty("nbf", out JsonElement begin) || now >= begin.GetDouble());
            return
                isNow
                && root.TryGetProperty("username", out JsonElement user)
                && user.GetString() is { Length: > 0 } name
                && root.TryGetProperty("revision", out JsonElement revision)
                ? LoomIdentity.OfUser(name, (long)revision.GetDouble())
                : null;
        }
        catch (Exception exception) when (exception is JsonException or InvalidOperationException or FormatException)
        {
            return null;
        }
    }

    private static string Encode(JsonObject part) =>
        Base64Url.EncodeToString(Encoding.UTF8.GetBytes(part.ToJsonString()));

    private static bool TryDecode(ReadOnlySpan<char> text, out byte[] bytes)
    {
        bytes = new byte[Base64Url.GetMaxDecodedLength(text.Length)];

        // TryDecodeFromChars would throw for a letter that does not belong there.
        bool isDone = Base64Url.DecodeFromChars(text, bytes, out _, out int length) == OperationStatus.Done;
        Array.Resize(ref bytes, length);
        return isDone;
    }
}
