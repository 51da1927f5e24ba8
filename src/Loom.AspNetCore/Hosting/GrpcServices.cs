using Grpc.Reflection.V1Alpha;
using Loom.Server.Etcd;
using ServiceDescriptor = Google.Protobuf.Reflection.ServiceDescriptor;
using Wire = Loom.Server.Etcd.Protos;

namespace Loom.Server.Hosting;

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
        Wire.Maintenance.Descriptor,
        Wire.Cluster.Descriptor,
        Wire.Auth.Descriptor,
        Protos.Events.Descriptor,
        Protos.Audit.Descriptor,
        Protos.Cluster.Descriptor,
        Health.Protos.Health.Descriptor,
        ServerReflection.Descriptor,
        Grpc.Reflection.V1.ServerReflection.Descriptor,
    ];
}
