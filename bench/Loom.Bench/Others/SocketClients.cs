using System.Diagnostics;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using HdrHistogram;
using Loom.Bench.Cluster;
using Loom.Bench.Wire;

namespace Loom.Bench.Others;

/// <summary>
/// A closed loop for servers that take one call at a time on a connection: each client has a connection of its own, and
/// one thread drives them all.
/// </summary>
internal static partial class SocketClients
{
    private const short Readable = 1;
    private const int TimeoutMilliseconds = 20_000;

    /// <param name="sockets">One for each client.</param>
    /// <param name="spec">The load; it has no warm-up.</param>
    /// <param name="request">A call with the key 0, encoded beforehand.</param>
    /// <param name="isWhole">A response has come to its end; throws if the load cannot go on.</param>
    /// <param name="errorOf">Why a whole response is a failure, or null.</param>
    public static LoadTotals Run(Socket[] sockets, LoadSpec spec, byte[] request, IsWhole isWhole, ErrorOf errorOf)
    {
        Client[] clients = [.. sockets.Select((socket, i) => new Client(socket, i, [.. request]))];
        PollRequest[] polled = [.. sockets.Select(s => new PollRequest((int)s.Handle, Readable, 0))];
        LongHistogram latency = ClosedLoop.NewHistogram();
        TimeSpan cpu = Environment.CpuUsage.TotalTime;
        long now = Stopwatch.GetTimestamp();
        long until = now + (long)(spec.Seconds * Stopwatch.Frequency);
        Array.ForEach(clients, client => client.Send(now, spec.Keys));
        long calls = 0;
        long errors = 0;
        string? lastError = null;
        for (int running = clients.Length; running > 0; )
        {
            // A single client may as well wait for its response by reading.
            if (clients.Length > 1 && Poll(polled, (nuint)polled.Length, TimeoutMilliseconds) <= 0)
            {
                throw new TimeoutException("no answer in 20 s");
            }

            for (int i = 0; i < clients.Length; i++)
            {
                if (
                    (clients.Length > 1 && polled[i].Results == 0)
                    || !clients[i].Receive(isWhole, errorOf, out string? error)
                )
                {
                    continue;
                }

                now = Stopwatch.GetTimestamp();
                if (error is null)
                {
                    calls++;
                    if (now <= until)
                    {
                        latency.RecordValue((long)Stopwatch.GetElapsedTime(clients[i].SentAt, now).TotalNanoseconds);
                    }
                }
                else
                {
                    errors++;
                    lastError = error;
                }

                if (now <= until)
                {
                    clients[i].Send(now, spec.Keys);
                }
                else
                {
                    running--;
                }
            }
        }

        cpu = Environment.CpuUsage.TotalTime - cpu;
        if (lastError is not null)
        {
            Console.Error.WriteLine($"{spec.Operation}: the last error was: {lastError}");
        }

        return new LoadTotals(latency.TotalCount / spec.Seconds, latency, calls, errors, cpu.TotalSeconds);
    }

    public delegate bool IsWhole(ReadOnlySpan<byte> response);

    public delegate string? ErrorOf(ReadOnlySpan<byte> response);

    [LibraryImport("libc", EntryPoint = "poll")]
    private static partial int Poll([In, Out] PollRequest[] files, nuint count, int milliseconds);

    [StructLayout(LayoutKind.Sequential)]
    private record struct PollRequest(int File, short Events, short Results);

    private sealed class Client(Socket socket, int number, byte[] request)
    {
        private readonly int keyAt = request.AsSpan().IndexOf("key-"u8);
        private readonly byte[] response = new byte[1024];
        private int filled;
        private long calls;

        public long SentAt { get; private set; }

        public void Send(long now, int keys)
        {
            SentAt = now;
            Requests.WriteKey(request, keyAt, Requests.KeyOf(number, calls++, keys));
            socket.Send(request);
        }

        public bool Receive(IsWhole isWhole, ErrorOf errorOf, out string? error)
        {
            error = null;
            int read = socket.Receive(response.AsSpan(filled));
            if (read == 0)
            {
                throw new IOException("the server closed the connection");
            }

            filled += read;
            if (!isWhole(response.AsSpan(0, filled)))
            {
                return false;
            }

            error = errorOf(response.AsSpan(0, filled));
            filled = 0;
            return true;
        }
    }
}
