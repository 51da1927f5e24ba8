using System.Diagnostics;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Loom.AspNetCore.Calls.Admission;
using Loom.AspNetCore.Counting;
using Loom.Client.Translation;

namespace Loom.AspNetCore.Calls;

/// <summary>
/// The gRPC interceptor that does what every call needs, so that no service can forget it. It counts the call,
/// refuses it if it requires a leader and none is known, and turns the store's errors into those of the call's API.
/// </summary>
/// <remarks>One interceptor does all of this, because each further one would cost every call two asynchronous
/// methods.</remarks>
internal sealed class CallInterceptor(
    ClientPositions positions,
    MemberFacts member,
    FormationGate formation,
    CallMetrics metrics,
    IApiAdapter? adapter = null
) : Interceptor
{
    public override async Task<TResponse> UnaryServerHandler<TRequest, TResponse>(
        TRequest request,
        ServerCallContext context,
        UnaryServerMethod<TRequest, TResponse> continuation
    )
    {
        CallMetrics.Counted call = metrics.Begin(context.Method, CallMetrics.Unary);
        metrics.Received((IMessage)request);
        using Activity? span = CallSpans.Start(context);
        try
        {
            bool wantsPosition = await positions.EnterAsync(context);
            member.RequireLeaderIfAsked(context);
            await formation.PassAsync(context);
            TResponse response = await continuation(request, context);
            if (wantsPosition && positions.After() is { } position)
            {
                context.ResponseTrailers.Add(CallMetadata.Position, position);
            }

            int bytes = ((IMessage)response).CalculateSize();
            ChargeResponse(context, bytes);
            metrics.Sent(bytes);
            call.End(context.Status.StatusCode);
            CallSpans.End(span, context.Status.StatusCode);
            return response;
        }
        catch (LoomException exception)
        {
            throw Refuse(context, call, exception, span);
        }
        catch (ObjectDisposedException closed) when (closed.ObjectName == nameof(LoomStore))
        {
            // A few calls read through the node's own store, and not through a caller's view.
            throw Refuse(context, call, new LoomException(LoomErrorCode.Stopped, "The store is closed."), span);
        }
        catch (CallRefusedException refusal)
        {
            call.End(refusal);
            CallSpans.End(span, refusal.StatusCode);
            throw adapter?.Reword(context.Method, refusal) ?? refusal;
        }
        catch (Exception exception)
        {
            call.End(exception);
            CallSpans.End(span, (exception as RpcException)?.StatusCode ?? StatusCode.Unknown);
            throw;
        }
    }

    public override Task ServerStreamingServerHandler<TRequest, TResponse>(
        TRequest request,
        IServerStreamWriter<TResponse> responseStream,
        ServerCallContext context,
        ServerStreamingServerMethod<TRequest, TResponse> continuation
    ) => StreamAsync(context, "server_stream", () => continuation(request, responseStream, context));

    public override Task DuplexStreamingServerHandler<TRequest, TResponse>(
        IAsyncStreamReader<TRequest> requestStream,
        IServerStreamWriter<TResponse> responseStream,
        ServerCallContext context,
        DuplexStreamingServerMethod<TRequest, TResponse> continuation
    ) => StreamAsync(context, "bidi_stream", () => continuation(requestStream, responseStream, context));

    private async Task StreamAsync(ServerCallContext context, string type, Func<Task> stream)
    {
        CallMetrics.Counted call = metrics.Begin(context.Method, type);
        try
        {
            _ = await positions.EnterAsync(context);
            member.RequireLeaderIfAsked(context);
            await stream();
            call.End(context.Status.StatusCode);
        }
        catch (LoomException exception)
        {
            throw Refuse(context, call, exception);
        }
        catch (CallRefusedException refusal)
        {
            call.End(refusal);
            throw adapter?.Reword(context.Method, refusal) ?? refusal;
        }
        catch (Exception exception)
        {
            call.End(exception);
            throw;
        }
    }

    /// <summary>
    /// Charges a response that is too small for the <see cref="ResponseBudget"/> to its caller, who could leave
    /// thousands of them unread.
    /// </summary>
    private static void ChargeResponse(ServerCallContext context, int bytes)
    {
        if (
            bytes is > CallGate.CallBytes / 4 and <= ResponseBudget.SmallBytes
            && CallTicket.Of(context.GetHttpContext())?.TryTake(bytes) == false
        )
        {
            throw new OutcomeUnknownException(
                LoomErrorCode.Overloaded,
                "The response was dropped, because this caller's open calls hold its whole share of the member's memory. A write may have been applied. Make fewer calls at a time."
            );
        }
    }

    private RpcException Refuse(
        ServerCallContext context,
        CallMetrics.Counted call,
        LoomException exception,
        Activity? span = null
    )
    {
        RpcException told = adapter?.ErrorOf(context.Method, exception) ?? GrpcErrors.From(exception);
        call.End(told);
        CallSpans.End(span, told.StatusCode);
        return told;
    }
}
