using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Loom.Etcd.Protos;
using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Tracing;

/// <summary>Real processes send their traces to a real socket, and <c>loom why</c> explains their writes.</summary>
[TestFixture]
internal sealed class TraceExportTests
{
    private const string ClientSpan = "b7ad6b7169203331";
    private const string Put = "etcdserverpb.KV/Put";

    private static readonly string[] Datacenters =
    [
        "loom.datacenter east",
        "loom.datacenter west",
        "loom.datacenter south",
    ];

    private string directory = "";

    [SetUp]
    public void MakeDirectory() => directory = Directory.CreateTempSubdirectory("loom-traces-").FullName;

    [TearDown]
    public void RemoveDirectory() => Directory.Delete(directory, recursive: true);

    [Test]
    [Category(Tier.Slow)]
    public async Task One_trace_leads_from_the_client_to_each_datacenter_and_loom_why_names_the_link()
    {
        await using OtlpReceiver collector = new(grpc: true);
        await collector.StartAsync();
        using ProcessCluster cluster = new(["east1@east", "west1@west", "south1@south"], directory);
        await cluster.StartAsync(
            "--experimental-enable-distributed-tracing",
            $"--experimental-distributed-tracing-address=127.0.0.1:{collector.Port}",
            "--election-timeout=3000",
            "--test-peer-delay=east=200,west=200,south=200"
        );

        // On every member, so that a follower is among them.
        string[] traces = [.. cluster.Names.Select(_ => NewTrace())];
        await Task.WhenAll(cluster.Names.Select((name, i) => PutAsync(cluster[name].Channel, traces[i])));
        foreach ((string name, string trace) in cluster.Names.Zip(traces))
        {
            ReceivedSpan[] spans = await collector.TraceAsync(trace, [Put, "loom.write", .. Datacenters]);
            string[] Path(ReceivedSpan span) =>
                span.Parent == ClientSpan
                    ? [span.Name]
                    : [.. Path(spans.Single(one => one.Id == span.Parent)), span.Name];

            Assert.That(
                spans.Where(span => Datacenters.Contains(span.Name)).Select(span => Path(span)[..^1]),
                Is.All.EqualTo((string[])[Put, "loom.write"])
            );
            Assert.That(spans.Select(span => span.Texts["service.instance.id"]), Is.All.EqualTo(name));
            Assert.That(spans.SelectMany(span => span.Texts.Values), Has.None.Contains("secret"));
        }

        await WhyNamesTheLinkAsync(cluster);
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task The_gateway_continues_a_trace_and_variables_alone_turn_the_export_on()
    {
        await using OtlpReceiver collector = new(grpc: false);
        (WatchedProcess started, string url) = await ServeAsync(
            new() { ["OTEL_EXPORTER_OTLP_PROTOCOL"] = "http/protobuf", ["OTEL_SERVICE_NAME"] = "settings" },
            collector.Port
        );
        using WatchedProcess node = started;

        // The collector is not there yet.
        await PostAsync(url, $"00-{NewTrace()}-{ClientSpan}-01");
        await node.WaitUntilSaysAsync("takes no traces");
        await collector.StartAsync();

        string unsampled = NewTrace(),
            trace = NewTrace();
        await PostAsync(url, "not a trace");
        await PostAsync(url, $"00-{unsampled}-{ClientSpan}-00");
        await PostAsync(url, $"00-{trace}-{ClientSpan}-01");

        ReceivedSpan[] spans = await collector.TraceAsync(trace, Put, "loom.write", "loom.commit");
        ReceivedSpan call = spans.Single(span => span.Name == Put);
        Assert.That((call.Parent, call.Texts["service.name"]), Is.EqualTo((ClientSpan, "settings")));
        Assert.That(collector.Spans.Where(span => span.Trace == unsampled || span.Parent == ""), Is.Empty);
        await node.WaitUntilSaysAsync("takes traces again");
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_collector_that_never_answers_holds_up_neither_writes_nor_the_stop()
    {
        using TcpListener silent = new(IPAddress.Loopback, FreePorts.Take());
        silent.Start();

        // The export would wait for an hour, and the queue is full at once.
        (WatchedProcess started, string url) = await ServeAsync(
            new()
            {
                ["OTEL_TRACES_SAMPLER"] = "always_on",
                ["OTEL_EXPORTER_OTLP_TIMEOUT"] = "3600000",
                ["OTEL_BSP_MAX_QUEUE_SIZE"] = "4",
                ["OTEL_BSP_MAX_EXPORT_BATCH_SIZE"] = "2",
            },
            ((IPEndPoint)silent.LocalEndpoint).Port
        );
        using WatchedProcess node = started;
        using GrpcChannel channel = GrpcChannel.ForAddress(url);
        await PutAsync(channel, null);
        using Socket export = await silent.AcceptSocketAsync().WaitAsync(TimeSpan.FromSeconds(60));

        await Task.WhenAll(Enumerable.Range(0, 200).Select(_ => PutAsync(channel, null)));

        Assert.That(await node.TerminateAsync(), Is.Zero);
    }

    private static async Task WhyNamesTheLinkAsync(ProcessCluster cluster)
    {
        string[] why = ["why", "--endpoints", cluster["east1"].Endpoint, "--timeout", "60s", "--limit", "100"];
        CommandRun text = await Wait.UntilAsync(
            async () =>
            {
                await PutAsync(cluster["west1"].Channel, null);
                return await CommandRun.OfAsync([.. why, "-o", "table", "--since", "2m"]);
            },
            run =>
                run.Output.Contains("and the leader", StringComparison.Ordinal)
                && run.Output.Contains("on west1", StringComparison.Ordinal)
        );
        Assert.That(
            text.Output,
            Does.Contain("put secret").And.Contain("stages      election").And.Contain("ON DISK AFTER")
        );

        CommandRun json = await CommandRun.OfAsync([.. why, "-o", "json"]);
        using JsonDocument document = JsonDocument.Parse(json.Output);
        foreach (JsonElement write in document.RootElement.GetProperty("writes").EnumerateArray())
        {
            double[] stages =
            [
                .. write.GetProperty("stages_ms").EnumerateObject().Select(stage => stage.Value.GetDouble()),
            ];
            Assert.That(stages.Sum(), Is.Zero.Or.EqualTo(write.GetProperty("duration_ms").GetDouble()).Within(0.001));
        }
    }

    private async Task<(WatchedProcess Node, string Url)> ServeAsync(
        Dictionary<string, string> variables,
        int collector
    )
    {
        string url = $"http://127.0.0.1:{FreePorts.Take()}";
        variables["OTEL_EXPORTER_OTLP_ENDPOINT"] = $"http://127.0.0.1:{collector}";
        variables["OTEL_BSP_SCHEDULE_DELAY"] = "50";
        WatchedProcess node = NodeProgram.Serve(
            directory,
            ["--listen-client-urls", url, "--election-timeout=10000", "--exit-with-stdin"],
            variables
        );
        await node.WaitUntilReadyAsync();
        return (node, url);
    }

    private static string NewTrace() => ActivityTraceId.CreateRandom().ToHexString();

    /// <summary>Repeats a put that a busy machine has made fail.</summary>
    private static async Task PutAsync(GrpcChannel channel, string? trace)
    {
        Metadata headers = trace is null ? [] : [new("traceparent", $"00-{trace}-{ClientSpan}-01")];
        for (int tries = 1; ; tries++)
        {
            try
            {
                await new KV.KVClient(channel).PutAsync(
                    new PutRequest { Key = ByteString.CopyFromUtf8("secret") },
                    headers
                );
                return;
            }
            catch (RpcException) when (tries < 60)
            {
                await Task.Delay(500);
            }
        }
    }

    private static async Task PostAsync(string url, string traceparent)
    {
        using HttpClient client = new();
        using HttpRequestMessage request = new(HttpMethod.Post, url + "/v3/kv/put")
        {
            Content = new StringContent("""{"key":"YQ=="}"""),
        };
        request.Headers.TryAddWithoutValidation("traceparent", traceparent);
        using HttpResponseMessage response = await client.SendAsync(request);
        response.EnsureSuccessStatusCode();
    }
}
