using Loom.Core.Options;
using Loom.Server.Configuration;
using Loom.Server.Errors;
using Loom.TestNodes;

namespace Loom.Server.Tests.Tracing;

[TestFixture]
internal sealed class TracingSettingsTests
{
    private const string On = "--enable-distributed-tracing";
    private const string Endpoint = "OTEL_EXPORTER_OTLP_ENDPOINT=https://otel:4318/base";
    private const string Http = "OTEL_EXPORTER_OTLP_PROTOCOL=http/protobuf";

    [TestCase("", null)]
    [TestCase("--distributed-tracing-address=otel:1", null)]
    [TestCase(On, "http://localhost:4317/")]
    [TestCase("ETCD_EXPERIMENTAL_ENABLE_DISTRIBUTED_TRACING=true", "http://localhost:4317/")]
    [TestCase($"{On} {Http}", "http://localhost:4318/v1/traces")]
    [TestCase($"{Endpoint} --distributed-tracing-address=mine:1", "http://mine:1/")]
    [TestCase($"{Endpoint} {Http}", "https://otel:4318/base/v1/traces")]
    [TestCase($"{Endpoint} {Http} OTEL_EXPORTER_OTLP_TRACES_ENDPOINT=http://traces/in", "http://traces/in")]
    [TestCase($"{Endpoint} {On}=false", null)]
    [TestCase($"{Endpoint} OTEL_TRACES_EXPORTER=none", null)]
    [TestCase($"{On} OTEL_SDK_DISABLED=TRUE", null)]
    public void Flags_come_before_variables(string given, string? endpoint) =>
        Assert.That(Read(given).Tracing?.Endpoint.ToString(), Is.EqualTo(endpoint));

    [TestCase(On, 0.0)]
    [TestCase($"{On} --experimental-distributed-tracing-sampling-rate=250000", 0.25)]
    [TestCase($"{On} OTEL_TRACES_SAMPLER=always_on", null)]
    [TestCase($"{On} OTEL_TRACES_SAMPLER=always_on --distributed-tracing-sampling-rate=0", 0.0)]
    public void The_rate_counts_calls_in_a_million(string given, double? share) =>
        Assert.That(Read(given).Tracing!.SampledShare, Is.EqualTo(share));

    [TestCase("--distributed-tracing-address=ftp://otel")]
    [TestCase("--distributed-tracing-sampling-rate=1000001")]
    public void A_wrong_flag_ends_the_start(string flag) =>
        Assert.That(
            () => Read($"{On} {flag}"),
            Throws.InstanceOf<ConfigurationException>().With.Message.Contain(flag.Split('=')[0])
        );

    [TestCase("OTEL_EXPORTER_OTLP_ENDPOINT=ftp://otel")]
    [TestCase($"{Endpoint} OTEL_EXPORTER_OTLP_PROTOCOL=http/json")]
    public void A_wrong_variable_only_turns_tracing_off(string given)
    {
        ServeSettings settings = Read(given);
        Assert.That(settings.Tracing, Is.Null);
        Assert.That(settings.Warnings, Has.One.StartsWith("no traces are sent"));
    }

    [TestCase("--limit", "0")]
    [TestCase("--since", "2h")]
    public async Task Loom_why_refuses_what_members_do_not_keep(string option, string value)
    {
        CommandRun run = await CommandRun.OfAsync("why", option, value);
        Assert.That(run.Code, Is.EqualTo(ExitCode.Usage));
        Assert.That(run.Error, Does.Contain($"{option} is"));
    }

    private static ServeSettings Read(string given)
    {
        ILookup<bool, string> words = given
            .Split(' ', StringSplitOptions.RemoveEmptyEntries)
            .ToLookup(word => word[0] == '-');
        Dictionary<string, string> variables = words[false]
            .Select(word => word.Split('='))
            .ToDictionary(pair => pair[0], pair => pair[1]);
        return ServeSettings.From(SettingSources.Read([.. words[true]], variables, File.ReadAllText));
    }
}
