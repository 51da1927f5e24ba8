using System.Diagnostics;
using HdrHistogram;
using Loom.Bench.Cluster;

namespace Loom.Bench.Wire;

/// <summary>
/// One thread that drives some clients of a closed loop over a connection of its own: it sleeps until answers come, and
/// sends the next calls of all clients that were answered in one write.
/// </summary>
/// <param name="connections">More than one only for a single client: it goes on to the next with each call.</param>
/// <param name="from">When measuring begins, in ticks of <see cref="Stopwatch"/>.</param>
/// <param name="until">When no further call begins.</param>
internal abstract class Worker(Http2Connection[] connections, long from, long until)
{
    private int turn;
    private int running;
    private long now = Stopwatch.GetTimestamp();

    public LongHistogram Latency { get; } = ClosedLoop.NewHistogram();

    /// <summary>All of them, also those before the measured time and after it.</summary>
    public long Answers { get; private set; }

    public long Errors { get; private set; }

    public string? LastError { get; private set; }

    /// <summary>When the responses came that are being looked at: one look at the clock for all of them.</summary>
    protected long Now => now;

    protected bool IsOver => now >= until;

    public void Run()
    {
        foreach (Http2Connection connection in connections)
        {
            connection.OnMessage = TakeMessage;
            connection.OnEnd = (stream, error) =>
            {
                running--;
                TakeEnd(stream, error);
            };
        }

        Begin();
        while (running > 0)
        {
            Http2Connection connection = connections[turn];
            connection.Flush();
            connection.Receive();
            now = Stopwatch.GetTimestamp();
        }

        // What the last answers made us send, for example of windows.
        Array.ForEach(connections, connection => connection.Flush());
    }

    protected abstract void Begin();

    protected abstract void TakeMessage(Http2Stream stream, ReadOnlySpan<byte> message);

    protected abstract void TakeEnd(Http2Stream stream, string? error);

    protected void Start(Http2Stream stream, string path, byte[] request, bool isLast)
    {
        running++;
        turn = (turn + 1) % connections.Length;
        connections[turn].Start(stream, path, request, isLast);
    }

    protected void Send(Http2Stream stream, byte[] request, bool isLast) =>
        connections[turn].Send(stream, request, isLast);

    protected void Record(long startedAt)
    {
        Answers++;
        if (now >= from && now <= until)
        {
            Latency.RecordValue(Math.Max(1, (long)Stopwatch.GetElapsedTime(startedAt, now).TotalNanoseconds));
        }
    }

    protected void Fail(string error)
    {
        Errors++;
        LastError = error;
    }
}
