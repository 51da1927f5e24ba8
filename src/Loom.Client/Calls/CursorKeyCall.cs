using Grpc.Core;
using Loom.Client.Protos;

namespace Loom.Client.Calls;

/// <summary>Gets the key for the cursors of a map from a server, or from the secret itself if the server has version 0.9.</summary>
internal static class CursorKeyCall
{
    /// <summary>The feature level from which a server has the call.</summary>
    private const int Level = 2;

    /// <param name="client">The client as a store, with the same rights as <paramref name="calls"/>.</param>
    /// <param name="calls">Makes the call.</param>
    /// <param name="map">The name of the map.</param>
    /// <param name="token">Stops the waiting.</param>
    public static async ValueTask<byte[]> RunAsync(
        ILoomStore client,
        CallerCalls calls,
        string map,
        CancellationToken token
    )
    {
        CursorKeyResponse response = await calls
            .CallAsync(
                CallKind.Read,
                new CursorKeyRequest { Map = map },
                static (server, request, options) =>
                    server.Hello.FeatureLevel >= Level ? server.Data.CursorKeyAsync(request, options) : WithoutKey(),
                token
            )
            .ConfigureAwait(false);
        try
        {
            return response.Key.IsEmpty
                ? await CursorSecret.DeriveKeyAsync(client, map, partialReader: "", token).ConfigureAwait(false)
                : response.Key.ToByteArray();
        }
        catch (LoomException refusal) when (refusal.Code == LoomErrorCode.PermissionDenied)
        {
            throw new LoomException(
                LoomErrorCode.FeatureNotSupported,
                $"A server of version 0.9 cannot provide the key that encrypts the cursors of pages. Nothing was applied. Upgrade the servers, or let this user read and write the key {CursorSecret.Name}.",
                WriteOutcome.NotApplied,
                refusal
            );
        }
    }

    private static AsyncUnaryCall<CursorKeyResponse> WithoutKey() =>
        new(
            Task.FromResult(new CursorKeyResponse()),
            Task.FromResult(Metadata.Empty),
            static () => Status.DefaultSuccess,
            static () => Metadata.Empty,
            static () => { }
        );
}
