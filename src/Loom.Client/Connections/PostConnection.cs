using System.Buffers;
using System.Net;
using System.Net.Http.Headers;
using System.Net.Security;
using Google.Protobuf;
using Grpc.Core;
using Loom.Client.Protos;
using Loom.Client.Translation;

namespace Loom.Client.Connections;

/// <summary>One HTTP/1.1 connection to a server, which carries one call at a time as a plain POST.</summary>
/// <remarks>It never connects a second time, because behind a load balancer that could reach another server.</remarks>
internal sealed class PostConnection : IDisposable
{
    private readonly HttpMessageInvoker http;
    private readonly CancellationTokenSource closed = new();
    private readonly Uri url;
    private readonly Action heard;
    private (PostMethod Method, Uri Url)? last;
    private volatile bool isUsable;
    private bool hasConnected;
    private int quietTicks;

    /// <param name="url">The URL that requests are addressed to.</param>
    /// <param name="address">Where to connect.</param>
    /// <param name="tls">The options for an https URL.</param>
    /// <param name="heard">Is called while a large response arrives, which may delay the server's response to a ping.</param>
    public PostConnection(Uri url, EndPoint address, SslClientAuthenticationOptions tls, Action heard)
    {
        this.url = url;
        this.heard = heard;
        http = new(
            HeardStream.Handler(tls, token =>
                Interlocked.Exchange(ref hasConnected, true)
                    ? throw new IOException("The server has closed the connection.")
                    : HeardStream.ConnectAsync(address, () => Volatile.Write(ref quietTicks, 0), token)
            )
        );
    }

    /// <summary>Whether the last call has got its whole response, so that another may follow.</summary>
    public bool IsUsable => isUsable && !closed.IsCancellationRequested;

    /// <summary>Counts a tick of the timer, and returns the ticks since the last call began or the last bytes arrived.</summary>
    public int Tick() => Interlocked.Increment(ref quietTicks);

    /// <summary>Notes that a caller has taken the connection.</summary>
    public void Begin()
    {
        isUsable = false;
        Volatile.Write(ref quietTicks, 0);
    }

    /// <summary>Sends one call. Disposing of the connection ends it, and the server then cancels its work.</summary>
    /// <returns>The response, or null if Loom's service has not responded. The caller then sends the call through gRPC,
    /// which tells what is wrong with the server.</returns>
    /// <exception cref="RpcException">The service has refused the call, as it would through gRPC.</exception>
    public async Task<IMessage?> SendAsync(
        PostMethod method,
        IMessage request,
        Metadata headers,
        ClientHistory? history
    )
    {
        IMessage message;
        try
        {
            using HttpRequestMessage post = PostOf(method, request, headers);
            using HttpResponseMessage response = await http.SendAsync(post, closed.Token).ConfigureAwait(false);
            if (
                ValueOf(response.Content.Headers, "Content-Type") != PostFormat.ContentType
                || response.Content.Headers.ContentLength is not (<= int.MaxValue and long length)
            )
            {
                return null;
            }

            MessageParser parser = response.StatusCode == HttpStatusCode.OK ? method.Parser : CallFailure.Parser;
            message = await ReadAsync(response.Content, (int)length, parser).ConfigureAwait(false);
            history?.Reach(ValueOf(response.Headers, CallMetadata.Position));
        }
        catch (Exception exception)
            when (exception
                    is HttpRequestException
                        or IOException
                        or OperationCanceledException
                        or ObjectDisposedException
                        or FormatException
            )
        {
            return null;
        }

        isUsable = true;
        return message is CallFailure failure ? throw BatchFormat.ToException(failure) : message;
    }

    public void Dispose()
    {
        // The token source is not disposed of. Once cancelled it holds nothing, and a late call must still read it.
        _ = closed.CancelAsync();
        http.Dispose();
    }

    private static string? ValueOf(HttpHeaders headers, string name) =>
        headers.NonValidated.TryGetValues(name, out HeaderStringValues values) ? values.ToString() : null;

    /// <exception cref="FormatException">A header has a line break, with which a token could add a request.</exception>
    private HttpRequestMessage PostOf(PostMethod method, IMessage request, Metadata headers)
    {
        if (!ReferenceEquals(last?.Method, method))
        {
            last = (method, new Uri(url, method.Path));
        }

        HttpRequestMessage post = new(HttpMethod.Post, last.Value.Url)
        {
            Content = new ByteArrayContent(request.ToByteArray()),
        };
        post.Content.Headers.TryAddWithoutValidation("Content-Type", PostFormat.ContentType);
        for (int i = 0; i < headers.Count; i++)
        {
            post.Headers.Add(headers[i].Key, headers[i].Value);
        }

        return post;
    }

    private async ValueTask<IMessage> ReadAsync(HttpContent content, int length, MessageParser parser)
    {
        Stream body = await content.ReadAsStreamAsync(closed.Token).ConfigureAwait(false);
        byte[] buffer = ArrayPool<byte>.Shared.Rent(length);
        try
        {
            for (int filled = 0; filled < length; )
            {
                // Only a response that has to wait shows that the link is slow. Others must not hide a broken gRPC channel.
                ValueTask<int> read = body.ReadAtLeastAsync(
                    buffer.AsMemory(filled..length),
                    1,
                    cancellationToken: closed.Token
                );
                bool hasToWait = !read.IsCompleted;
                filled += await read.ConfigureAwait(false);
                if (hasToWait)
                {
                    heard();
                }
            }

            return parser.ParseFrom(buffer.AsSpan(0, length));
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }
}
