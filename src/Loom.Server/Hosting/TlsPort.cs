using System.Buffers;
using System.IO.Pipelines;
using Loom.AspNetCore.Calls;
using Loom.AspNetCore.Errors;
using Loom.Platform;
using Loom.Platform.Tls;
using Loom.Store.Diagnostics;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;

namespace Loom.Server.Hosting;

/// <summary>
/// Adds TLS to a client port. Each handshake has a timeout and uses the current certificates (<see cref="TlsFiles"/>),
/// and a client that speaks cleartext HTTP gets an explanation.
/// </summary>
internal sealed class TlsPort(TlsFiles files, ILogger log)
{
    public static readonly TimeSpan Limit = TimeSpan.FromSeconds(10);

    // Go's HTTP server sends this text, and so etcd does too.
    private static readonly byte[] CleartextResponse =
        "HTTP/1.0 400 Bad Request\r\n\r\nClient sent an HTTP request to an HTTPS server.\n"u8.ToArray();
    private const byte HandshakeRecord = 0x16;

    private readonly LogThrottle line = LogThrottle.EveryTenSeconds();

    /// <summary>
    /// The certificates that the port presents and trusts now. They differ from those in the files if the files have
    /// become unusable.
    /// </summary>
    public IReadOnlyList<CertificateReport> Certificates => CertificateReport.InUse("client", files);

    /// <summary>Adds the TLS handshake to a listening address, before HTTP.</summary>
    public void Use(ListenOptions listen, ClientConnections connections)
    {
        listen.Use(next => connection => BeginAsync(next, connection, connections));
        listen.UseHttps(
            new TlsHandshakeCallbackOptions
            {
                HandshakeTimeout = Limit,
                OnConnection = context =>
                {
                    TlsCheck check = new();
                    context.Connection.Features.Set(check);
                    return ValueTask.FromResult(files.ForServer(check));
                },
            }
        );
        listen.Use(next =>
            async connection =>
            {
                connections.Finish(connection);
                CertifiedUser.Find(connection, files.Options);
                using IDisposable? trust = files.Connections.Add(
                    connection.Features.Get<TlsCheck>()!,
                    () => connection.Abort(new ConnectionAbortedException("its CA is no longer trusted")),
                    static run => new Thread(() => run()) { IsBackground = true, Name = "loom trust" }.UnsafeStart()
                );
                await next(connection);
            }
        );
    }

    private async Task BeginAsync(ConnectionDelegate next, ConnectionContext connection, ClientConnections connections)
    {
        connections.Begin(connection);
        try
        {
            if (await SpeaksTlsAsync(connection))
            {
                await next(connection);
            }
        }
        finally
        {
            // If the connection still counts as unfinished, its handshake has failed. We know the reason only if we
            // checked the client's certificate.
            if (connections.Finish(connection) && connection.Features.Get<TlsCheck>()?.Refusal is { } refusal)
            {
                Complain(connection, refusal);
            }
        }
    }

    /// <summary>
    /// Peeks at the first byte, and returns whether it starts a TLS handshake. A client that speaks cleartext is
    /// logged, and gets an error response if it speaks HTTP/1.
    /// </summary>
    private async Task<bool> SpeaksTlsAsync(ConnectionContext connection)
    {
        PipeReader input = connection.Transport.Input;
        using CancellationTokenSource silence = CancellationTokenSource.CreateLinkedTokenSource(
            connection.ConnectionClosed
        );
        silence.CancelAfter(Limit);
        try
        {
            ReadResult read = await input.ReadAsync(silence.Token);
            if (read.Buffer.IsEmpty)
            {
                input.AdvanceTo(read.Buffer.End);
                return false;
            }

            bool secure = read.Buffer.FirstSpan[0] == HandshakeRecord;
            bool http1 = char.IsAsciiLetterUpper((char)read.Buffer.FirstSpan[0]) && !StartsWith(read.Buffer, "PRI "u8);
            input.AdvanceTo(secure ? read.Buffer.Start : read.Buffer.End);
            if (!secure)
            {
                Complain(connection, "it speaks cleartext, and this port speaks TLS: its URL must begin with https");
                if (http1)
                {
                    await connection.Transport.Output.WriteAsync(CleartextResponse, silence.Token);
                }
            }

            return secure;
        }
        catch (Exception exception) when (exception is OperationCanceledException or IOException)
        {
            return false;
        }
    }

    private static bool StartsWith(in ReadOnlySequence<byte> buffer, ReadOnlySpan<byte> text)
    {
        ReadOnlySpan<byte> first = buffer.FirstSpan;
        return first[..Math.Min(first.Length, text.Length)].SequenceEqual(text[..Math.Min(first.Length, text.Length)]);
    }

    /// <summary>
    /// Logs why a client was refused. A misconfigured client retries again and again, so one line in ten seconds is
    /// enough to find it.
    /// </summary>
    private void Complain(ConnectionContext connection, string trouble)
    {
        if (line.TryTake())
        {
            log.LogWarning(
                NodeEvents.ClientRefused,
                "Refused a client at {Address}: {Trouble}",
                connection.RemoteEndPoint,
                trouble
            );
        }
    }
}
