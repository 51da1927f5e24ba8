using Loom.Bench.Cluster;

namespace Loom.Bench.Wire;

/// <summary>Clients whose calls each have one request and one response.</summary>
internal sealed class CallWorker(
    Http2Connection[] connections,
    long from,
    long until,
    LoadSpec spec,
    Requests requests,
    IEnumerable<int> clients
) : Worker(connections, from, until)
{
    protected override void Begin()
    {
        foreach (int number in clients)
        {
            Next(new Client(number));
        }
    }

    protected override void TakeMessage(Http2Stream stream, ReadOnlySpan<byte> message)
    {
        Client client = (Client)stream;
        client.Answered += message.Length;
        requests.Note(client.Key, message);
    }

    protected override void TakeEnd(Http2Stream stream, string? error)
    {
        Client client = (Client)stream;
        if (error is null && client.Answered < requests.LeastResponse)
        {
            error = $"an answer of {client.Answered} B does not hold what was asked for";
        }

        if (error is null)
        {
            Record(client.StartedAt);
        }
        else
        {
            Fail(error);
        }

        if (!IsOver)
        {
            Next(client);
        }
    }

    private void Next(Client client)
    {
        client.Key = Requests.KeyOf(client.Number, client.Calls++, spec.Keys);
        client.StartedAt = Now;
        client.Answered = 0;
        client.Request = requests.Next(client.Request, client.Key);
        Start(client, requests.Path, client.Request, isLast: true);
    }

    private sealed class Client(int number) : Http2Stream
    {
        public int Number => number;
        public long Calls { get; set; }
        public int Key { get; set; }
        public long StartedAt { get; set; }
        public int Answered { get; set; }
        public byte[]? Request { get; set; }
    }
}
