using System.Diagnostics;
using Loom.AspNetCore.Calls;
using Loom.AspNetCore.Errors;
using Loom.Server.Configuration;
using OpenTelemetry;
using OpenTelemetry.Exporter;
using OpenTelemetry.Resources;
using OpenTelemetry.Trace;

namespace Loom.Server.Hosting;

/// <summary>Sends the node's spans to an OpenTelemetry collector. It is the only class that uses the SDK.</summary>
/// <remarks>
/// A thread of the SDK sends the spans from a bounded queue, and spans are dropped when that queue is full. So no call
/// waits for the collector.
/// </remarks>
internal sealed class NodeTracing : IDisposable
{
    /// <summary>The time for flushing the last spans, which is what remains of the five seconds of a stop.</summary>
    private const int FlushMilliseconds = 200;

    private readonly TracerProvider provider;

    private NodeTracing(TracerProvider provider) => this.provider = provider;

    /// <summary>Starts sending traces. Returns null if tracing is off, or if the SDK refuses its variables.</summary>
    public static NodeTracing? Start(ServeSettings settings, ILoggerFactory loggers, Action<string> say)
    {
        if (settings.Tracing is not { } tracing)
        {
            return null;
        }

        // The name for messages omits the user, the password and the query, because those may be secrets.
        string collector = tracing.Endpoint.GetComponents(UriComponents.SchemeAndServer, UriFormat.UriEscaped);
        try
        {
            TracerProviderBuilder builder = Sdk.CreateTracerProviderBuilder()
                .AddSource(CallSpans.SourceName, "Loom.Store")
                .SetResourceBuilder(Resource(tracing, settings.Store.Name))
                .AddProcessor(Processor(tracing, collector, loggers.CreateLogger("Loom.Server.Tracing")));
            if (tracing.SampledShare is { } share)
            {
                _ = builder.SetSampler(new ParentBasedSampler(new TraceIdRatioBasedSampler(share)));
            }

            NodeTracing started = new(builder.Build());
            say($"traces go to {collector}");
            return started;
        }
        catch (Exception refused)
            when (refused
                    is ArgumentException
                        or FormatException
                        or NotSupportedException
                        or InvalidOperationException
                        or IOException
            )
        {
            say($"warning: no traces are sent. Check the OTEL_ variables: {refused.Message}");
            return null;
        }
    }

    public void Dispose()
    {
        // Dispose alone would wait five seconds for a collector that does not respond.
        _ = provider.Shutdown(FlushMilliseconds);
        provider.Dispose();
    }

    /// <summary>
    /// Builds the attributes that describe this node. Later ones win: first our defaults, then the variables, then the
    /// flags.
    /// </summary>
    private static ResourceBuilder Resource(TracingSettings tracing, string member)
    {
        const string Service = "service.name",
            Instance = "service.instance.id";
        return ResourceBuilder
            .CreateEmpty()
            .AddTelemetrySdk()
            .AddAttributes([new(Service, "loom"), new(Instance, member)])
            .AddEnvironmentVariableDetector()
            .AddAttributes(tracing.ServiceName is { } service ? [new(Service, service)] : [])
            .AddAttributes(tracing.InstanceId is { } instance ? [new(Instance, instance)] : []);
    }

    private static BatchActivityExportProcessor Processor(TracingSettings tracing, string collector, ILogger log)
    {
        OtlpExporterOptions options = new()
        {
            Protocol = tracing.IsHttp ? OtlpExportProtocol.HttpProtobuf : OtlpExportProtocol.Grpc,
            Endpoint = tracing.Endpoint,
        };
        options.Headers = tracing.Headers ?? options.Headers;
        BatchExportActivityProcessorOptions batch = new();
        return new BatchActivityExportProcessor(
            new TellingExporter(options, collector, log),
            batch.MaxQueueSize,
            batch.ScheduledDelayMilliseconds,
            batch.ExporterTimeoutMilliseconds,
            batch.MaxExportBatchSize
        );
    }

    /// <summary>
    /// An exporter that logs when exports start to fail and when they work again. The SDK drops spans silently, and an
    /// operator who misses them needs a line in the log.
    /// </summary>
    private sealed class TellingExporter(OtlpExporterOptions options, string collector, ILogger log)
        : OtlpTraceExporter(options)
    {
        private bool isFailing;

        public override ExportResult Export(in Batch<Activity> activityBatch)
        {
            ExportResult result = base.Export(activityBatch);
            bool fails = result == ExportResult.Failure;
            if (fails && !isFailing)
            {
                log.LogWarning(
                    NodeEvents.TracesDropped,
                    "The collector at {Collector} takes no traces, so they are dropped. Calls are not affected. Check its address and protocol",
                    collector
                );
            }
            else if (isFailing && !fails)
            {
                log.LogInformation(NodeEvents.TracesSent, "The collector at {Collector} takes traces again", collector);
            }

            isFailing = fails;
            return result;
        }
    }
}
