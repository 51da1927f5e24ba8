using System.Buffers;
using System.Buffers.Binary;
using System.Globalization;
using System.IO.Pipelines;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Grpc.Core;
using Loom.AspNetCore.Calls.Admission;
using Loom.Etcd.Services;

namespace Loom.Etcd.Gateway;

/// <summary>Calls a gRPC method inside this process, on behalf of the JSON gateway.</summary>
/// <remarks>The method's endpoint runs on a synthetic HTTP request, with one pipe for the messages of each direction.
/// So the limits, the interceptor and the identification of the caller apply to the gateway too, and a service cannot
/// tell the difference. Both pipes are bounded, so a client that does not read holds up only its own call.</remarks>
internal sealed class GatewayCall : IAsyncDisposable
{
    private readonly Pipe requests = new();
    private readonly Pipe responses = new();
    private readonly HeaderDictionary response = [];
    private readonly MethodDescriptor method;
    private readonly CancellationTokenSource lifetime;
    private Task running = Task.CompletedTask;

    private GatewayCall(MethodDescriptor method, CancellationToken aborted)
    {
        this.method = method;
        lifetime = CancellationTokenSource.CreateLinkedTokenSource(aborted);
    }

    /// <summary>
    /// The status with which the call has ended. It is valid once <see cref="ReadAsync"/> has returned null.
    /// </summary>
    public Status Status
    {
        get
        {
            if (!int.TryParse(response["grpc-status"], NumberStyles.None, CultureInfo.InvariantCulture, out int code))
            {
                return new Status(StatusCode.Cancelled, "context canceled");
            }

            // For a passed deadline, send Go's text as etcd does, and not the text of .NET's gRPC.
            return new Status(
                (StatusCode)code,
                code == (int)StatusCode.DeadlineExceeded
                    ? "context deadline exceeded"
                    : Uri.UnescapeDataString(response["grpc-message"].ToString())
            );
        }
    }

    public static GatewayCall Start(HttpContext outer, Endpoint endpoint, MethodDescriptor method)
    {
        GatewayCall call = new(method, outer.RequestAborted);
        HttpContext inner = GatewayContext.Create(
            outer,
            GatewayRoutes.GrpcPath(method),
            call.requests.Reader,
            call.responses.Writer,
            call.response,
            call.lifetime
        );
        inner.SetEndpoint(endpoint);
        call.running = call.RunAsync(inner, endpoint.RequestDelegate!);
        return call;
    }

    public async ValueTask SendAsync(IMessage message, CancellationToken cancellationToken)
    {
        GrpcFrame.Write(requests.Writer, message, message.CalculateSize());
        await requests.Writer.FlushAsync(cancellationToken);
    }

    /// <summary>Tells the service that the client has no more requests.</summary>
    public ValueTask EndRequestsAsync() => requests.Writer.CompleteAsync();

    /// <summary>Returns the next response, or null if the call has ended. <see cref="Status"/> then says how.</summary>
    public async ValueTask<IMessage?> ReadAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            ReadResult read = await responses.Reader.ReadAsync(cancellationToken);
            if (TryTake(read.Buffer, out ReadOnlySequence<byte> frame))
            {
                IMessage message = method.OutputType.Parser.ParseFrom(frame);
                responses.Reader.AdvanceTo(frame.End);
                return message;
            }

            responses.Reader.AdvanceTo(read.Buffer.Start, read.Buffer.End);
            if (read.IsCompleted)
            {
                return null;
            }
        }
    }

    /// <summary>Cancels the call if it has not ended, and waits until the service has returned.</summary>
    public async ValueTask DisposeAsync()
    {
        await lifetime.CancelAsync();
        await requests.Writer.CompleteAsync();
        await responses.Reader.CompleteAsync();
        await running;
        lifetime.Dispose();
    }

    private static bool TryTake(in ReadOnlySequence<byte> buffer, out ReadOnlySequence<byte> frame)
    {
        frame = default;
        if (buffer.Length < GrpcFrame.HeaderBytes)
        {
            return false;
        }

        Span<byte> header = stackalloc byte[GrpcFrame.HeaderBytes];
        buffer.Slice(0, GrpcFrame.HeaderBytes).CopyTo(header);
        int length = BinaryPrimitives.ReadInt32BigEndian(header[1..]);
        if (buffer.Length - GrpcFrame.HeaderBytes < length)
        {
            return false;
        }

        frame = buffer.Slice(GrpcFrame.HeaderBytes, length);
        return true;
    }

    private async Task RunAsync(HttpContext inner, RequestDelegate run)
    {
        CallTicket.CurrentAccount = CallTicket.Of(inner)?.Account;
        try
        {
            await run(inner);
        }
        // An aborted call may throw any exception. Its caller sees only that it has ended without a status.
        catch (Exception)
        {
            await lifetime.CancelAsync();
        }
        finally
        {
            await responses.Writer.CompleteAsync();
            await requests.Reader.CompleteAsync();
        }
    }
}
