using System.Net.Sockets;
using Loom.Raft.Platform;
using Loom.Raft.Transport;

namespace Loom.Raft.Rpc;

/// <summary>One connection to one peer, made when it is needed, for one question at a time. It blocks its thread.</summary>
internal sealed class QuestionLine(MemberId peer, BulkDialler dialler) : IDisposable
{
    private BulkConnection? connection;

    /// <summary>Never throws. The token ends the connection: its late reply must not be taken for the next one.</summary>
    public Reply Ask(Question question, CancellationToken cancellationToken)
    {
        using CancellationTokenRegistration hangUp = cancellationToken.Register(dialler.HangUp);
        bool wasKept = connection is not null;
        Reply reply = TryOnce(question, cancellationToken);

        // The peer may have restarted since the last question.
        return connection is null && wasKept ? TryOnce(question, cancellationToken) : reply;
    }

    public void Dispose()
    {
        connection?.Dispose();
        connection = null;
    }

    private Reply TryOnce(Question question, CancellationToken cancellationToken)
    {
        try
        {
            cancellationToken.ThrowIfCancellationRequested();
            connection ??= dialler.Dial(peer);
            cancellationToken.ThrowIfCancellationRequested();
            long sent = MonotonicClock.Nanoseconds;
            question.Encode(connection.Begin());
            connection.Send(FrameKind.Question);
            (FrameKind kind, ReadOnlyMemory<byte> body) = connection.Receive(Reply.MaxWireBytes);
            return kind == FrameKind.Reply
                ? Reply.Decode(body.Span) with
                {
                    RoundTrip = TimeSpan.FromTicks((MonotonicClock.Nanoseconds - sent) / 100),
                }
                : throw new WireException($"{kind} where a reply belongs");
        }
        catch (Exception e)
        {
            Dispose();
            return cancellationToken.IsCancellationRequested ? Reply.Late : Reply.None(Describe(e));
        }
    }

    private static string Describe(Exception e) =>
        e switch
        {
            SocketException => $"cannot be reached: {e.Message}",
            WireException when e.Message == LaneHandshake.UnknownLane(LaneKind.Questions) =>
                "runs an older version of Loom, which answers no questions",
            _ => $"did not answer: {e.Message}",
        };
}
