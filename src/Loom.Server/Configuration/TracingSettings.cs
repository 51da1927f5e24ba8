using Loom.Core.Options;

namespace Loom.Server.Configuration;

/// <summary>
/// Where and how a node sends its traces. etcd's flags win over OpenTelemetry's variables. The SDK itself reads the
/// variables that have no flag, such as those for batching.
/// </summary>
internal sealed record TracingSettings
{
    private const string Enable = "enable-distributed-tracing";
    private const string Address = "distributed-tracing-address";
    private const string Service = "distributed-tracing-service-name";
    private const string Instance = "distributed-tracing-instance-id";
    private const string Rate = "distributed-tracing-sampling-rate";
    private const string Old = "experimental-";
    private const string GeneralEndpoint = "OTEL_EXPORTER_OTLP_ENDPOINT";
    private const string TracesEndpoint = "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT";

    /// <summary>
    /// The tracing flags for <see cref="SettingTable"/>, each under its own name and under its name in etcd 3.5.
    /// </summary>
    public static IEnumerable<Setting> Flags =>
        from setting in (Setting[])
            [
                new(
                    Enable,
                    SettingKind.Boolean,
                    SettingUse.Works,
                    "false",
                    $"send traces to an OpenTelemetry collector; {GeneralEndpoint} turns this on too"
                ),
                new(
                    Address,
                    SettingKind.Text,
                    SettingUse.Works,
                    "localhost:4317",
                    "the collector: host:port, or a URL"
                ),
                new(Service, SettingKind.Text, SettingUse.Works, "loom", "service.name of the traces"),
                new(
                    Instance,
                    SettingKind.Text,
                    SettingUse.Works,
                    "",
                    "service.instance.id of the traces (default: --name)"
                ),
                Setting.Of(Rate, SettingKind.Integer, NodeOptionTable.TracingSamplingRate),
            ]
        from named in (Setting[])
            [
                setting,
                new(Old + setting.Name, setting.Kind, SettingUse.Works, "", $"the name of --{setting.Name} in etcd 3.5")
                {
                    Option = setting.Option,
                },
            ]
        select named;

    /// <summary>The collector's URL. For HTTP, it includes the path.</summary>
    public required Uri Endpoint { get; init; }

    /// <summary>Whether traces are sent as Protobuf over HTTP, and not over gRPC.</summary>
    public bool IsHttp { get; init; }

    /// <summary>
    /// The headers to send to the collector, or null to use those of <c>OTEL_EXPORTER_OTLP_HEADERS</c>.
    /// </summary>
    public string? Headers { get; init; }

    /// <summary>The <c>service.name</c> of the traces, or null if no flag sets it.</summary>
    public string? ServiceName { get; init; }

    /// <summary>The <c>service.instance.id</c> of the traces, or null if no flag sets it.</summary>
    public string? InstanceId { get; init; }

    /// <summary>
    /// The share, from 0 to 1, that is sampled of the calls that bring no trace of their own. It is null if
    /// <c>OTEL_TRACES_SAMPLER</c> decides.
    /// </summary>
    public double? SampledShare { get; init; }

    /// <summary>Reads the tracing settings, and returns null if tracing is off.</summary>
    /// <remarks>
    /// A wrong flag makes the start fail. A wrong variable only turns tracing off, with a warning, because a platform
    /// sets these variables for all its programs.
    /// </remarks>
    /// <exception cref="ConfigurationException">A flag is wrong.</exception>
    public static TracingSettings? Read(SettingSources sources)
    {
        string Named(string flag) => !sources.IsGiven(flag) && sources.IsGiven(Old + flag) ? Old + flag : flag;
        string? Given(string flag) => sources.IsGiven(Named(flag)) ? sources.Text(Named(flag)) : null;

        string variable = sources.OpenTelemetry(TracesEndpoint) is null ? GeneralEndpoint : TracesEndpoint;
        string? url = sources.OpenTelemetry(variable);
        bool isOn = Given(Enable) is null
            ? url is not null && sources.OpenTelemetry("OTEL_TRACES_EXPORTER") != "none"
            : sources.IsOn(Named(Enable));
        if (
            !isOn
            || string.Equals(sources.OpenTelemetry("OTEL_SDK_DISABLED"), "true", StringComparison.OrdinalIgnoreCase)
        )
        {
            return null;
        }

        string protocol = sources.OpenTelemetry("OTEL_EXPORTER_OTLP_TRACES_PROTOCOL")
            ?? sources.OpenTelemetry("OTEL_EXPORTER_OTLP_PROTOCOL")
            ?? "grpc";
        if (protocol is not ("grpc" or "http/protobuf"))
        {
            sources.Warn($"no traces are sent: the OTLP protocol is '{protocol}'. Set it to grpc or http/protobuf");
            return null;
        }

        bool isHttp = protocol != "grpc";
        string? address = Given(Address);
        Uri? endpoint = Parse(address ?? url ?? (isHttp ? "localhost:4318" : sources.Text(Address)));
        if (endpoint is null)
        {
            return address is null
                ? Off(sources, variable)
                : throw sources.Bad(Named(Address), address, "host:port, or a URL with http or https");
        }

        // OpenTelemetry's rule: the variable for traces is the whole URL, and any other one is a base.
        bool isWhole = address is null && variable == TracesEndpoint;
        bool samplesByVariable = Given(Rate) is null && sources.OpenTelemetry("OTEL_TRACES_SAMPLER") is not null;
        return new TracingSettings
        {
            Endpoint =
                isHttp && !isWhole ? new Uri(endpoint, endpoint.AbsolutePath.TrimEnd('/') + "/v1/traces") : endpoint,
            IsHttp = isHttp,
            Headers = sources.OpenTelemetry("OTEL_EXPORTER_OTLP_TRACES_HEADERS"),
            ServiceName = Given(Service),
            InstanceId = Given(Instance),
            SampledShare = samplesByVariable ? null : sources.Number<int>(Named(Rate)) / 1e6,
        };
    }

    private static Uri? Parse(string text) =>
        Uri.TryCreate(
            text.Contains("://", StringComparison.Ordinal) ? text : "http://" + text,
            UriKind.Absolute,
            out Uri? uri
        ) && uri.Scheme is "http" or "https"
            ? uri
            : null;

    private static TracingSettings? Off(SettingSources sources, string variable)
    {
        sources.Warn($"no traces are sent: {variable} is no URL. Write one such as http://localhost:4317");
        return null;
    }
}
