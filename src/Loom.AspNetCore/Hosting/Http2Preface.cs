using System.Buffers;
using System.IO.Pipelines;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;

namespace Loom.AspNetCore.Hosting;

/// <summary>
/// Lets one port without TLS serve both HTTP/2 and HTTP/1.1, by looking at the first bytes of each connection.
/// </summary>
internal static class Http2Preface
{
    public static readonly TimeSpan SilenceTimeout = TimeSpan.FromSeconds(10);

    private static readonly byte[] Preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8.ToArray();

    /// <summary>
    /// Makes Kestrel use HTTP/2 on a connection, by setting the features that a TLS handshake would have set. Kestrel
    /// then treats the connection as encrypted.
    /// </summary>
    public static void Announce(ConnectionContext connection)
    {
        connection.Features.Set<ITlsConnectionFeature>(NoCertificate.Instance);
        connection.Features.Set<ITlsApplicationProtocolFeature>(Http2Protocol.Instance);
    }

    /// <summary>
    /// Finds out whether a connection speaks HTTP/2, by peeking at its first bytes, which it leaves unread.
    /// </summary>
    /// <returns>True for HTTP/2 and false for anything else, or null if the peer has left or stayed silent for too
    /// long.</returns>
    public static async ValueTask<bool?> FindAsync(
        ConnectionContext connection,
        TimeSpan timeout,
        CancellationToken stop = default
    )
    {
        PipeReader input = connection.Transport.Input;
        using CancellationTokenSource silence = CancellationTokenSource.CreateLinkedTokenSource(
            connection.ConnectionClosed,
            stop
        );
        silence.CancelAfter(timeout);
        try
        {
            while (true)
            {
                ReadResult read = await input.ReadAsync(silence.Token).ConfigureAwait(false);
                bool? decided = Compare(read.Buffer);
                if (decided is not null)
                {
                    input.AdvanceTo(read.Buffer.Start);
                    return decided;
                }

                input.AdvanceTo(read.Buffer.Start, read.Buffer.End);
                if (read.IsCompleted || read.IsCanceled)
                {
                    return null;
                }
            }
        }
        catch (OperationCanceledException)
        {
            return null;
        }
        catch (Exception exception)
            when (exception is IOException or ConnectionResetException or ConnectionAbortedException)
        {
            return null;
        }
    }

    /// <summary>
    /// Compares the first bytes with HTTP/2's preface. One byte is not enough, because POST and PUT start with P too.
    /// </summary>
    /// <returns>True if the whole preface is there, false if a byte differs, or null if more bytes are
    /// needed.</returns>
    private static bool? Compare(in ReadOnlySequence<byte> buffer)
    {
        Span<byte> first = stackalloc byte[Preface.Length];
        int length = (int)Math.Min(buffer.Length, first.Length);
        buffer.Slice(0, length).CopyTo(first);
        if (!first[..length].SequenceEqual(Preface.AsSpan(0, length)))
        {
            return false;
        }

        return length == Preface.Length ? true : null;
    }

    private sealed class NoCertificate : ITlsConnectionFeature
    {
        public static readonly NoCertificate Instance = new();

        public X509Certificate2? ClientCertificate
        {
            get => null;
            set => throw new NotSupportedException();
        }

        public Task<X509Certificate2?> GetClientCertificateAsync(CancellationToken cancellationToken) =>
            Task.FromResult<X509Certificate2?>(null);
    }

    private sealed class Http2Protocol : ITlsApplicationProtocolFeature
    {
        public static readonly Http2Protocol Instance = new();

        public ReadOnlyMemory<byte> ApplicationProtocol { get; } = "h2"u8.ToArray();
    }
}
