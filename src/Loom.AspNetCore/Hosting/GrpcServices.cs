using Grpc.Reflection.V1Alpha;
using Loom.AspNetCore.Calls;
using ServiceDescriptor = Google.Protobuf.Reflection.ServiceDescriptor;

namespace Loom.AspNetCore.Hosting;

/// <summary>
/// The descriptors of all gRPC services on the client port. Tools such as grpcurl get them by reflection, and
/// <see cref="CallBodies"/> learns from them what a request may hold. A node that serves a method that is missing here
/// does not start.
/// </summary>
internal static class GrpcServices
{
    private static readonly ServiceDescriptor[] Own =
    [
        Loom.Client.Protos.Admin.Writes.Descriptor,
        Loom.Client.Protos.Admin.Examination.Descriptor,
        Loom.Client.Protos.Admin.Events.Descriptor,
        Loom.Client.Protos.Admin.Audit.Descriptor,
        Loom.Client.Protos.Admin.Import.Descriptor,
        Loom.Client.Protos.Admin.Cluster.Descriptor,
        Loom.Client.Protos.Admin.Upkeep.Descriptor,
        Client.Protos.Data.Descriptor,
        Client.Protos.Users.Descriptor,
        Loom.Client.Protos.Health.Descriptor,
        ServerReflection.Descriptor,
        Grpc.Reflection.V1.ServerReflection.Descriptor,
    ];

    public static IReadOnlyList<ServiceDescriptor> With(IApiAdapter? adapter) => [.. adapter?.Services ?? [], .. Own];
}
