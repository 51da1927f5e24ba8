using System.Net.Sockets;
using Loom.Raft.Platform;
using Loom.Raft.Transport;
using Answerer = System.Func<
    System.ReadOnlyMemory<byte>,
    System.Threading.CancellationToken,
    System.Threading.Tasks.ValueTask<byte[]>
>;

namespace Loom.Raft.Rpc;

/// <summary>
/// What this member answers, by topic. Answerers run on the thread pool, and none of their faults reaches the replica.
/// </summary>
internal sealed class Answerers
{
    /// <summary>
    /// For each topic, so that one that hangs leaves the others alone. A further question is refused.
    /// </summary>
    public const int MaxRunning = 32;

    private readonly Dictionary<string, Topic> topics = new(StringComparer.Ordinal);

    public IDisposable Add(string name, Answerer answer)
    {
        Topic topic = new(this, name, answer);
        lock (topics)
        {
            return topics.TryAdd(name, topic)
                ? topic
                : throw new InvalidOperationException(
                    $"The topic '{name}' has an answerer on this member already. Dispose of that one first, or choose another topic."
                );
        }
    }

    /// <summary>Never throws, and ends with the question's patience, whatever the answerer does.</summary>
    public async Task<Reply> ReplyAsync(Question question, CancellationToken cancellationToken)
    {
        if (Find(question.Topic) is not { } topic)
        {
            return Reply.None($"does not answer '{question.Topic}': it is starting, or runs another version");
        }

        using CancellationTokenSource patience = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        patience.CancelAfter(question.Patience);
        try
        {
            return await topic.RunAsync(question.Bytes, patience.Token).WaitAsync(patience.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            return Reply.Late;
        }
    }

    /// <summary>Answers one question after the other, on the connection's own thread, until the asker hangs up.</summary>
    public void Serve(BulkConnection connection)
    {
        try
        {
            while (connection.Receive(Question.MaxWireBytes) is (FrameKind.Question, ReadOnlyMemory<byte> body))
            {
                Reply reply = ReplyAsync(Question.Decode(body.Span), CancellationToken.None).GetAwaiter().GetResult();
                reply.Encode(connection.Begin());
                connection.Send(FrameKind.Reply);
            }
        }
        catch (Exception e) when (e is IOException or SocketException or ObjectDisposedException)
        {
            // The asker has no more questions, or has given up. It reports that itself.
        }
    }

    private Topic? Find(string name)
    {
        lock (topics)
        {
            return topics.GetValueOrDefault(name);
        }
    }

    private void Remove(string name, Topic topic)
    {
        lock (topics)
        {
            if (topics.GetValueOrDefault(name) == topic)
            {
                topics.Remove(name);
            }
        }
    }

    private sealed class Topic(Answerers owner, string name, Answerer answer) : IDisposable
    {
        private int running;

        public Task<Reply> RunAsync(ReadOnlyMemory<byte> question, CancellationToken cancellationToken)
        {
            if (Interlocked.Increment(ref running) <= MaxRunning)
            {
                return Task.Run(() => AnswerAsync(question, cancellationToken), CancellationToken.None);
            }

            Interlocked.Decrement(ref running);
            return Task.FromResult(Reply.None($"is busy with {MaxRunning} other questions of '{name}'"));
        }

        public void Dispose() => owner.Remove(name, this);

        private async Task<Reply> AnswerAsync(ReadOnlyMemory<byte> question, CancellationToken cancellationToken)
        {
            try
            {
                long began = MonotonicClock.Nanoseconds;
                byte[] bytes = await answer(question, cancellationToken).ConfigureAwait(false);
                return bytes.Length <= Reply.MaxBytes
                    ? new Reply(bytes) { RoundTrip = TimeSpan.FromTicks((MonotonicClock.Nanoseconds - began) / 100) }
                    : Reply.None($"has an answer of {bytes.Length} bytes, and at most {Reply.MaxBytes} are allowed");
            }
            catch (Exception e)
            {
                return cancellationToken.IsCancellationRequested
                    ? Reply.Late
                    : Reply.None($"failed to answer: {e.Message}");
            }
            finally
            {
                Interlocked.Decrement(ref running);
            }
        }
    }
}
