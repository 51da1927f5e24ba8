using System.Collections.Frozen;
using System.IO.Pipelines;
using Google.Protobuf.Reflection;
using Grpc.AspNetCore.Server;
using Grpc.Core;
using Loom.AspNetCore.Calls.Admission;
using Microsoft.AspNetCore.Http.Features;
using ServiceDescriptor = Google.Protobuf.Reflection.ServiceDescriptor;

namespace Loom.AspNetCore.Calls;

/// <summary>
/// Middleware that protects the server's memory from the clients of each gRPC method. It measures requests before they
/// are parsed (<see cref="MeasuredRequests"/>), and limits how long a response waits for its client
/// (<see cref="PacedResponse"/>). Calls of the JSON gateway bypass it, because the gateway does both itself.
/// </summary>
internal sealed class CallBodies(RequestBudget budget, ApiLimits limits, IApiAdapter? adapter = null)
{
    private FrozenDictionary<string, Input> inputs = FrozenDictionary<string, Input>.Empty;

    /// <summary>
    /// Learns the request type of each gRPC method. Call it when every service is mapped, before the first request.
    /// </summary>
    /// <param name="served">The mapped endpoints.</param>
    /// <param name="services">The descriptors of the services, which describe their requests.</param>
    /// <exception cref="KeyNotFoundException">A mapped method is in none of the descriptors, so its requests would go
    /// unmeasured.</exception>
    public void Bind(IEnumerable<Endpoint> served, IEnumerable<ServiceDescriptor> services)
    {
        Dictionary<string, MethodDescriptor> methods = services
            .SelectMany(service => service.Methods)
            .ToDictionary(method => $"/{method.Service.FullName}/{method.Name}", StringComparer.Ordinal);
        inputs = served
            .Select(endpoint => endpoint.Metadata.GetMetadata<GrpcMethodMetadata>()?.Method.FullName)
            .OfType<string>()
            .ToFrozenDictionary(
                method => method,
                method => new Input(
                    MessageShape.Of(methods[method].InputType),
                    methods[method].IsClientStreaming,
                    error => adapter?.Reword(method, error) ?? error
                ),
                StringComparer.OrdinalIgnoreCase
            );
    }

    /// <summary>
    /// Serves a request whose path names the method. It reads the path as routing does, so that each request that
    /// reaches a method is measured.
    /// </summary>
    public Task RunAsync(HttpContext context, RequestDelegate next) =>
        RunAsync(context, context.Request.Path.Value?.TrimEnd('/') ?? "", next);

    /// <summary>Returns whether a path is that of a gRPC method, whose requests this class measures.</summary>
    public bool Measures(PathString path) => inputs.ContainsKey(path.Value ?? "");

    /// <summary>Wraps the bodies of a gRPC request and its response, and then calls <paramref name="next"/>.</summary>
    /// <param name="context">The request.</param>
    /// <param name="method">The path of a gRPC method, as its service names it. Other requests pass unchanged.</param>
    /// <param name="next">Serves the request.</param>
    public Task RunAsync(HttpContext context, string method, RequestDelegate next)
    {
        if (!inputs.TryGetValue(method, out Input? input))
        {
            return next(context);
        }

        return input.IsStream && CallTicket.Of(context) is { } ticket
            ? RunStreamAsync(context, ticket, input, next)
            : RunAsync(context, context.Request.BodyReader, input, next);
    }

    private async Task RunStreamAsync(HttpContext context, CallTicket ticket, Input input, RequestDelegate next)
    {
        await using ReadAhead body = new(context.Request.BodyReader, ticket);
        await RunAsync(context, body, input, next);
    }

    private async Task RunAsync(HttpContext context, PipeReader body, Input input, RequestDelegate next)
    {
        MeasuredRequests requests = new(body, input.Shape, budget.Of(context), limits.BodyTimeout, input.Reword);
        context.Features.Set<IRequestBodyPipeFeature>(requests);
        PacedResponse response = new(
            context.Features.GetRequiredFeature<IHttpResponseBodyFeature>(),
            limits.ResponseTimeout
        );
        context.Features.Set<IHttpResponseBodyFeature>(response);
        CallTicket.CurrentAccount = CallTicket.Of(context)?.Account;
        await next(context);
        if (!response.IsSmall)
        {
            await response.FinishAsync(context.RequestAborted);
        }
    }

    /// <summary>
    /// What a method takes: the type of its requests, whether one call may send many, and how its API words a refusal.
    /// </summary>
    private sealed record Input(MessageShape Shape, bool IsStream, Func<RpcException, RpcException> Reword);
}
