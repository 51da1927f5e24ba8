using System.Collections.Concurrent;
using System.Diagnostics;
using Google.Protobuf;
using Grpc.Core;

namespace Loom.AspNetCore.Counting;

/// <summary>
/// Counts gRPC calls under the metric names of go-grpc-prometheus, which etcd uses: calls started and handled, by
/// service, method and code. With <c>--metrics extensive</c> it also measures their durations. Calls through the JSON
/// gateway count too.
/// </summary>
/// <remarks>A call costs one lookup in a table, some increments, and computing the sizes of both messages.</remarks>
internal sealed class CallMetrics(bool measuresTime)
{
    public const string Unary = "unary";

    private static readonly double[] Buckets = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];
    private readonly ConcurrentDictionary<string, Counts> methods = new(StringComparer.Ordinal);
    private long received;
    private long sent;

    /// <summary>The bytes of the requests of all unary calls so far.</summary>
    public long ReceivedBytes => Interlocked.Read(ref received);

    /// <summary>The bytes of the responses of all unary calls so far.</summary>
    public long SentBytes => Interlocked.Read(ref sent);

    /// <summary>
    /// Counts the start of a gRPC call in the metrics. The caller must call <c>End</c> on the returned value when the
    /// call ends.
    /// </summary>
    /// <param name="method">The full name of the method, such as <c>/loom.v1.Data/Read</c>.</param>
    /// <param name="type">The kind of call as go-grpc-prometheus names it, such as <see cref="Unary"/>.</param>
    public Counted Begin(string method, string type)
    {
        Counts counts = methods.GetOrAdd(method, static (name, kind) => new Counts(name, kind), type);
        counts.Begin();
        return new Counted(counts, measuresTime && type == Unary ? Stopwatch.GetTimestamp() : 0);
    }

    /// <summary>Adds the size of a unary call's request to the bytes received.</summary>
    public void Received(IMessage request) => Interlocked.Add(ref received, request.CalculateSize());

    /// <summary>Adds the size of a unary call's response to the bytes sent.</summary>
    public void Sent(IMessage response) => Sent(response.CalculateSize());

    public void Sent(int bytes) => Interlocked.Add(ref sent, bytes);

    public void Write(PrometheusText text)
    {
        Counts[] all = [.. methods.Values.OrderBy(method => method.Name, StringComparer.Ordinal)];
        text.Begin("grpc_server_started_total", "counter", "Total number of RPCs started on the server.");
        foreach (Counts method in all)
        {
            text.Sample("grpc_server_started_total", method.Started, method.Labels);
        }

        text.Begin(
            "grpc_server_handled_total",
            "counter",
            "Total number of RPCs completed on the server, regardless of success or failure."
        );
        foreach (Counts method in all)
        {
            method.WriteHandled(text);
        }

        if (measuresTime)
        {
            text.Begin(
                "grpc_server_handling_seconds",
                "histogram",
                "Histogram of response latency (seconds) of gRPC that had been application-level handled by the server."
            );
            foreach (Counts method in all)
            {
                text.Histogram("grpc_server_handling_seconds", method.Time, method.Labels);
            }
        }
    }

    /// <summary>
    /// A gRPC call whose start was counted in the metrics. Its <c>End</c> method counts the status code with which it
    /// has ended.
    /// </summary>
    internal readonly struct Counted(Counts counts, long began)
    {
        public void End(StatusCode code) => counts.End(code, began);

        public void End(Exception exception) =>
            End(
                exception switch
                {
                    RpcException known => known.StatusCode,
                    OperationCanceledException => StatusCode.Cancelled,
                    _ => StatusCode.Unknown,
                }
            );
    }

    /// <summary>
    /// The counters of one method. There are few of these, because only methods that exist are counted.
    /// </summary>
    internal sealed class Counts
    {
        private static readonly int Codes = Enum.GetValues<StatusCode>().Length;
        private readonly long[] handled = new long[Codes];
        private long started;

        public Counts(string name, string type)
        {
            Name = name;
            string[] parts = name.Split('/');
            Labels =
            [
                ("grpc_method", parts[^1]),
                ("grpc_service", parts.Length > 1 ? parts[^2] : ""),
                ("grpc_type", type),
            ];
        }

        public string Name { get; }

        public (string, string)[] Labels { get; }

        public HistogramCounts Time { get; } = new(Buckets);

        public long Started => Interlocked.Read(ref started);

        public void Begin() => Interlocked.Increment(ref started);

        public void End(StatusCode code, long began)
        {
            Interlocked.Increment(ref handled[Math.Clamp((int)code, 0, Codes - 1)]);
            if (began != 0)
            {
                Time.Record(Stopwatch.GetElapsedTime(began).TotalSeconds);
            }
        }

        public void WriteHandled(PrometheusText text)
        {
            for (int code = 0; code < Codes; code++)
            {
                if (Interlocked.Read(ref handled[code]) is var count && (count > 0 || code == 0))
                {
                    // Go spells this code with one l.
                    string name = code == (int)StatusCode.Cancelled ? "Canceled" : ((StatusCode)code).ToString();
                    text.Sample("grpc_server_handled_total", count, [("grpc_code", name), .. Labels]);
                }
            }
        }
    }
}
