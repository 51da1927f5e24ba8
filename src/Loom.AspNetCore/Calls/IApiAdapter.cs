using Grpc.Core;
using ServiceDescriptor = Google.Protobuf.Reflection.ServiceDescriptor;

namespace Loom.AspNetCore.Calls;

/// <summary>
/// Another system's API that the client port serves beside loom.v1. The package Loom.Etcd has the only one.
/// </summary>
/// <remarks>An adapter brings services, and its own words for errors. It decides nothing about admission or rights. Its
/// calls pass the same gate, budgets and interceptor as Loom's own, and reach the store only through
/// <see cref="Callers"/>.</remarks>
internal interface IApiAdapter
{
    /// <summary>The descriptors of its gRPC services, from which the sizes of their requests are measured.</summary>
    IReadOnlyList<ServiceDescriptor> Services { get; }

    /// <summary>Registers its services. <paramref name="store"/> may be called only once the store is open.</summary>
    void AddServices(IServiceCollection services, Func<ILoomReplica> store);

    /// <summary>Maps its gRPC services. The store need not be open yet.</summary>
    void MapGrpc(IEndpointRouteBuilder routes);

    /// <summary>Maps its plain HTTP endpoints, which may call the gRPC endpoints in <paramref name="served"/>.</summary>
    void MapHttp(IEndpointRouteBuilder routes, IReadOnlyList<Endpoint> served);

    /// <summary>Returns whether a path or a route is one of its calls, which may show or change keys.</summary>
    bool Serves(string path);

    /// <summary>Returns whether a gRPC method is one of its writes, which wait until the cluster has formed.</summary>
    bool IsWrite(string method);

    /// <summary>Returns the token of a request that sends it in a header which only this API knows, or null.</summary>
    string? TokenOf(IHeaderDictionary headers);

    /// <summary>Translates an error that the store has thrown in a call. Returns null if the call is not its own.</summary>
    RpcException? ErrorOf(string method, LoomException error);

    /// <summary>
    /// Puts a refusal by the gate or by a budget into the words that its clients expect. It returns other errors, and
    /// those of other calls, unchanged.
    /// </summary>
    RpcException Reword(string path, RpcException error);
}
