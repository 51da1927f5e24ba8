using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Nodes;
using Grpc.Core;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;

namespace Loom.AspNetCore.Calls.Tokens;

/// <summary>
/// Issues and verifies tokens of etcd's kind <c>jwt</c>. Such a token is a signed statement of the user's name, the
/// auth revision at which the password was right, and the expiry.
/// </summary>
/// <remarks>Each member that has the key accepts the tokens, and none stores them. The replicated state can still end a
/// token early: when its user is deleted, the password changes, or authentication is enabled anew (rule A3).</remarks>
internal sealed class SignedTokens(TokenKey key, TimeSpan timeToLive, TimeProvider? time = null)
{
    private readonly TimeProvider time = time ?? TimeProvider.System;
    private readonly JsonWebTokenHandler handler = new() { SetDefaultTimesOnTokenCreation = false };
    private readonly TokenValidationParameters rules = new()
    {
        IssuerSigningKey = key.Verifier,
        ValidAlgorithms = [key.Method],

        // etcd's tokens name no issuer and no audience. Read checks the times, without skew.
        ValidateIssuer = false,
        ValidateAudience = false,
        ValidateLifetime = false,
    };

    /// <summary>
    /// Returns an instance that uses the cluster's agreed date instead of the system clock, so that a member with a
    /// wrong date cannot issue a token for a year (rule T6).
    /// </summary>
    public SignedTokens By(TimeProvider cluster) => time == TimeProvider.System ? new(key, timeToLive, cluster) : this;

    /// <summary>
    /// Throws if this member cannot sign login tokens (JWT), because it has only the key that verifies them.
    /// </summary>
    /// <exception cref="RpcException">The member has only the public key.</exception>
    public void RequireIssuer()
    {
        if (key.Signer is null)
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
        return handler.CreateToken(claims.ToJsonString(), new SigningCredentials(key.Signer, key.Method));
    }

    /// <summary>
    /// Returns the identity in a token, or null if the token is malformed, has a wrong signature, or is not valid at
    /// this time.
    /// </summary>
    [SuppressMessage(
        "ApiDesign",
        "RS0030",
        Justification = "The key is in memory, so the validation completes before it returns."
    )]
    public LoomIdentity? Read(string token)
    {
        // The handler has no keys to fetch, so its task is complete. It returns a failure, and does not throw it.
        TokenValidationResult result = handler.ValidateTokenAsync(token, rules).GetAwaiter().GetResult();
        if (result is not { IsValid: true, SecurityToken: JsonWebToken signed })
        {
            return null;
        }

        // The handler would turn a time in quotes into a number. RFC 7519 allows only numbers.
        using JsonDocument payload = JsonDocument.Parse(Base64UrlEncoder.DecodeBytes(signed.EncodedPayload));
        JsonElement claims = payload.RootElement;
        double now = time.GetUtcNow().ToUnixTimeMilliseconds() / 1000.0;
        return
            now < Number(claims, "exp", absent: double.MaxValue)
            && now >= Number(claims, "nbf", absent: 0)
            && signed.TryGetPayloadValue("username", out object user)
            && user is string { Length: > 0 } name
            && Number(claims, "revision", absent: null) is { } revision
            ? LoomIdentity.FromUser(name, (long)revision)
            : null;
    }

    /// <summary>
    /// Returns a numeric claim, or <paramref name="absent"/> if it is missing, or null if it is not a number.
    /// </summary>
    private static double? Number(JsonElement claims, string name, double? absent) =>
        !claims.TryGetProperty(name, out JsonElement claim) ? absent
        : claim.ValueKind == JsonValueKind.Number && claim.TryGetDouble(out double number) ? number
        : null;
}
