using System.Text.Json;
using System.Text.Json.Serialization;
using Google.Protobuf;
using Grpc.Core;
using Loom.AspNetCore.Calls;
using Loom.Client.Protos.Admin;

namespace Loom.AspNetCore.Admin;

/// <summary>
/// Serves loom.v1.Writes, the slowest recent writes that <c>loom why</c> shows. The store decides who may see the keys.
/// </summary>
internal sealed class WritesService(Callers callers) : Writes.WritesBase
{
    private const int DefaultLimit = 10;

    public override async Task<SlowestWritesResponse> Slowest(SlowestWritesRequest request, ServerCallContext context)
    {
        TimeSpan within = TimeSpan.FromSeconds(request.WithinSeconds);
        if (request.Limit is < 0 or > SlowWrites.MaxCount || within < TimeSpan.Zero || within > SlowWrites.MaxAge)
        {
            throw new RpcException(
                new Status(
                    StatusCode.InvalidArgument,
                    $"Set limit to at most {SlowWrites.MaxCount}, and within_seconds to at most {SlowWrites.MaxAge.TotalSeconds}. Neither may be negative."
                )
            );
        }

        SlowWrites slow = await callers
            .For(context)
            .Diagnostics.GetSlowestWritesAsync(
                request.Limit == 0 ? DefaultLimit : request.Limit,
                within == TimeSpan.Zero ? null : within,
                context.CancellationToken
            );
        byte[] json = JsonSerializer.SerializeToUtf8Bytes(slow, WritesJson.Default.SlowWrites);
        return new SlowestWritesResponse { Report = UnsafeByteOperations.UnsafeWrap(json) };
    }
}

/// <summary>
/// Serializes the report of slow writes as JSON. Only add optional fields to it, because the command line may be of
/// another version than the member.
/// </summary>
[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(SlowWrites))]
internal sealed partial class WritesJson : JsonSerializerContext;
