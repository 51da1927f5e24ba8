using System.Diagnostics;
using System.Net.Sockets;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Loom.Bench.Cluster;
using Loom.Etcd.Protos;

namespace Loom.Bench.Wan;

/// <summary>
/// 200 puts a second at one member, or at several in turn, whatever becomes of the ones before. None is sent twice. As
/// every client that knows several members, it asks the next one where no connection comes about.
/// </summary>
internal sealed class SteadyWriter : IAsyncDisposable
{
    private static readonly TimeSpan Pace = TimeSpan.FromMilliseconds(5);

    private readonly CancellationTokenSource stop = new();
    private readonly GrpcChannel[] channels;
    private readonly List<long> acknowledged = [];
    private readonly Task running;
    private readonly List<string> failures = [];

    public SteadyWriter(params IEnumerable<string> endpoints)
    {
        channels = [.. endpoints.Select(EtcdApiPeer.Open)];
        running = RunAsync([.. channels.Select(channel => new KV.KVClient(channel))]);
    }

    /// <summary>Puts that were answered.</summary>
    public long Acknowledged { get; private set; }

    /// <summary>
    /// Longest time without an acknowledgement since the last call, and what became of puts that failed in it.
    /// </summary>
    public (double GapMilliseconds, string[] Failures) Take()
    {
        lock (acknowledged)
        {
            long now = Stopwatch.GetTimestamp();
            long[] times = [.. acknowledged, now];
            double gap = times.Zip(times.Skip(1), (a, b) => Stopwatch.GetElapsedTime(a, b).TotalMilliseconds).Max();
            long last = acknowledged[^1];
            acknowledged.Clear();
            acknowledged.Add(last);
            string[] errors = [.. failures];
            failures.Clear();
            return (gap, errors);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await stop.CancelAsync();
        await running;
        foreach (GrpcChannel channel in channels)
        {
            channel.Dispose();
        }

        stop.Dispose();
    }

    private async Task RunAsync(KV.KVClient[] clients)
    {
        acknowledged.Add(Stopwatch.GetTimestamp());
        ByteString value = ByteString.CopyFrom(new byte[256]);
        List<Task> calls = [];
        long start = Stopwatch.GetTimestamp();
        for (int n = 0; !stop.IsCancellationRequested; n++)
        {
            calls.Add(PutAsync(clients, n, value));
            TimeSpan due = (Pace * (n + 1)) - Stopwatch.GetElapsedTime(start);
            if (due > TimeSpan.Zero)
            {
                await Task.Delay(due);
            }
        }

        await Task.WhenAll(calls);
    }

    private async Task PutAsync(KV.KVClient[] clients, int number, ByteString value)
    {
        PutRequest put = new() { Key = EtcdApiPeer.Key(number % 1000), Value = value };
        DateTime deadline = DateTime.UtcNow.AddSeconds(10);
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                await clients[(number + attempt) % clients.Length].PutAsync(put, deadline: deadline);
                lock (acknowledged)
                {
                    acknowledged.Add(Stopwatch.GetTimestamp());
                    Acknowledged++;
                }

                return;
            }
            catch (RpcException exception)
            {
                if (attempt < clients.Length && WasNotSent(exception))
                {
                    continue;
                }

                lock (acknowledged)
                {
                    failures.Add(exception.Status.ToString());
                }

                return;
            }
        }
    }

    private static bool WasNotSent(RpcException exception) =>
        exception.Status.DebugException
            is SocketException
                or HttpRequestException { HttpRequestError: HttpRequestError.ConnectionError };
}
