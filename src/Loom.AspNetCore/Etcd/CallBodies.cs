using System.Collections.Frozen;
using Google.Protobuf.Reflection;
using Grpc.AspNetCore.Server;
using Microsoft.AspNetCore.Http.Features;
using ServiceDescriptor = Google.Protobuf.Reflection.ServiceDescriptor;

namespace Loom.AspNetCore.Etcd;

/// <summary>
/// What stands between each gRPC method and its client: requests are measured (<see cref="MeasuredRequests"/>), and
/// responses are paced (<see cref="PacedResponse"/>). Calls of the JSON gateway reach a method without it: the gateway does
/// both itself.
/// </summary>
internal sealed class CallBodies(RequestBudget budget, EtcdLimits limits)
{
    private FrozenDictionary<string, MessageShape> shapes = FrozenDictionary<string, MessageShape>.Empty;

    /// <summary>Looks up what is served. To be called when every service is mapped, before the first request.</summary>
    /// <param name="served">What is mapped.</param>
    /// <param name="services">What the services say of their requests.</param>
    /// <exception cref="KeyNotFoundException">A method is served that no service has: it would go unmeasured.</exception>
    public void Bind(IEnumerable<Endpoint> served, IEnumerable<ServiceDescriptor> services)
    {
        Dictionary<string, MethodDescriptor> methods = services
            .SelectMany(service => service.Methods)
            .ToDictionary(method => $"/{method.Service.FullName}/{method.Name}", StringComparer.Ordinal);
        shapes = served
            .Select(endpoint => endpoint.Metadata.GetMetadata<GrpcMethodMetadata>()?.Method.FullName)
            .OfType<string>()
            .ToFrozenDictionary(
                method => method,
                method => MessageShape.Of(methods[method].InputType),
                StringComparer.OrdinalIgnoreCase
            );
    }

    /// <summary>Reads the path as routing does, so that each request that reaches a method is measured.</summary>
    public Task RunAsync(HttpContext context, RequestDelegate next) =>
        RunAsync(context, context.Request.Path.Value?.TrimEnd('/') ?? "", next);

    /// <param name="context">The request.</param>
    /// <param name="method">The path of a gRPC method, as its service names it. Other requests pass as they are.</param>
    /// <param name="next">Serves the request.</param>
    public Task RunAsync(HttpContext context, string method, RequestDelegate next)
    {
        if (!shapes.TryGetValue(method, out MessageShape? shape))
        {
            return next(context);
        }

        RequestBudget room = shape.IsOfLoomClient ? budget.ForLoomClient() : budget;
        MeasuredRequests requests = new(context.Request.BodyReader, shape, room.Of(context), limits.BodyTimeout);
        context.Features.Set<IRequestBodyPipeFeature>(requests);
        PacedResponse response = new(
            context.Features.GetRequiredFeature<IHttpResponseBodyFeature>(),
            limits.ResponseTimeout
        );
        context.Features.Set<IHttpResponseBodyFeature>(response);
        return RunAsync(context, next, requests, response);
    }

    private static async Task RunAsync(
        HttpContext context,
        RequestDelegate next,
        MeasuredRequests requests,
        PacedResponse response
    )
    {
        try
        {
            await next(context);
        }
        finally
        {
            requests.End();
        }

        if (!response.IsSmall)
        {
            await response.FinishAsync(context.RequestAborted);
        }
    }
}
