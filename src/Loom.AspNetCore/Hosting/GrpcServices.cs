using Grpc.Reflection.V1Alpha;
using Loom.AspNetCore.Etcd;
using ServiceDescriptor = Google.Protobuf.Reflection.ServiceDescriptor;
using Wire = Loom.AspNetCore.Etcd.Protos;

namespace Loom.AspNetCore.Hosting;

/// <summary>
/// The gRPC services of the client port. Tools such as grpcurl ask a node for them, and <see cref="CallBodies"/>
/// learns from them what a request may hold. A node that serves a method that is missing here does not start.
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
        Admin.Protos.Writes.Descriptor,
        Wire.Maintenance.Descriptor,
        Wire.Cluster.Descriptor,
        Admin.Protos.Examination.Descriptor,
        Wire.Auth.Descriptor,
        Admin.Protos.Events.Descriptor,
        Admin.Protos.Audit.Descriptor,
        Admin.Protos.Import.Descriptor,
        Admin.Protos.Cluster.Descriptor,
        Client.Protos.Data.Descriptor,
        Health.Protos.Health.Descriptor,
        ServerReflection.Descriptor,
        Grpc.Reflection.V1.ServerReflection.Descriptor,
    ];
}
