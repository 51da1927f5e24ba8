using Loom.Etcd.Protos;

namespace Loom.Bench.Wire;

/// <summary>
/// Streams of renewals: each has so many requests unanswered, and sends the next when one is answered.
/// </summary>
internal sealed class RenewalWorker(
    Http2Connection connection,
    long from,
    long until,
    long[] leases,
    int streams,
    int inFlight
) : Worker([connection], from, until)
{
    private const string Path = "/etcdserverpb.Lease/LeaseKeepAlive";

    /// <summary>Encoded beforehand, one for each lease.</summary>
    private readonly byte[][] requests =
    [
        .. leases.Select(id => GrpcMessage.Frame(new LeaseKeepAliveRequest { ID = id })),
    ];
    private int next;

    protected override void Begin()
    {
        for (int i = 0; i < streams; i++)
        {
            Renewals stream = new();
            stream.Sent.Enqueue(Now);
            Start(stream, Path, NextRequest(), isLast: false);
            for (int more = 1; more < inFlight; more++)
            {
                Renew(stream);
            }
        }
    }

    protected override void TakeMessage(Http2Stream stream, ReadOnlySpan<byte> message)
    {
        if (LeaseKeepAliveResponse.Parser.ParseFrom(message).TTL <= 0)
        {
            Fail("a lease that lives was not renewed");
        }

        Renewals renewals = (Renewals)stream;
        Record(renewals.Sent.Dequeue());
        if (!IsOver)
        {
            Renew(renewals);
        }
        else if (renewals.Sent.Count == 0)
        {
            Send(stream, [], isLast: true);
        }
    }

    protected override void TakeEnd(Http2Stream stream, string? error)
    {
        if (error is not null)
        {
            Fail(error);
        }
    }

    private void Renew(Renewals stream)
    {
        stream.Sent.Enqueue(Now);
        Send(stream, NextRequest(), isLast: false);
    }

    private byte[] NextRequest() => requests[next++ % requests.Length];

    private sealed class Renewals : Http2Stream
    {
        /// <summary>When each request went that has no response yet.</summary>
        public Queue<long> Sent { get; } = new();
    }
}
