using Grpc.Reflection.V1Alpha;
using Loom.AspNetCore.Etcd;
using ServiceDescriptor = Google.Protobuf.Reflection.ServiceDescriptor;
using Wire = Loom.Client.Protos.Etcd;

namespace Loom.AspNetCore.Hosting;

/// <summary>
/// The descriptors of all gRPC services on the client port. Tools such as grpcurl get them by reflection, and
/// <see cref="CallBodies"/> learns from them what a request may hold. A node that serves a method that is missing here
/// does not start.
/// </summary>
internal static class GrpcServices
{
    public static IReadOnlyList<ServiceDescriptor> All { get; } =
    [
        Wire.KV.Descriptor,
        Wire.Watch.Descriptor,
        Wire.Lease.Descriptor,
        Wire.Locks.Lock.Descriptor,
        Wire.Election.Descriptor,
        Loom.Client.Protos.Admin.Writes.Descriptor,
        Wire.Maintenance.Descriptor,
        Wire.Cluster.Descriptor,
        Loom.Client.Protos.Admin.Examination.Descriptor,
        Wire.Auth.Descriptor,
        Loom.Client.Protos.Admin.Events.Descriptor,
        Loom.Client.Protos.Admin.Audit.Descriptor,
        Loom.Client.Protos.Admin.Import.Descriptor,
        Loom.Client.Protos.Admin.Cluster.Descriptor,
        Client.Protos.Data.Descriptor,
        Loom.Client.Protos.Health.Descriptor,
        ServerReflection.Descriptor,
        Grpc.Reflection.V1.ServerReflection.Descriptor,
    ];
}
