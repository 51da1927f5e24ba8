using System.Text.RegularExpressions;
using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.AspNetCore.Tests.Etcd.Gateway;

/// <summary>
/// Goal: the gateway answers as etcd's, byte for byte. Method: the requests of <see cref="GatewayScript"/> on a new,
/// empty store; etcd's responses are recorded in Transcripts/gateway.txt, and where etcd is installed and there is time
/// the record itself is checked against it. LOOM_RECORD=DIRECTORY writes a new one.
/// Only the words for a malformed request may differ: its status and its code are compared.
/// </summary>
[TestFixture]
internal sealed partial class GatewayTranscriptTests
{
    [Test]
    [Category(Tier.Slow)]
    public async Task The_gateway_answers_as_recorded_from_etcd()
    {
        await using ServedNode node = await ServedNode.StartAsync();
        TranscriptTests.Compare(
            OurWords().Replace(await GatewayTranscript.RecordAsync(node.Endpoint, GatewayScript.Requests()), "*"),
            WordsOfGo().Replace(TranscriptTests.Recorded("gateway"), "*")
        );
    }

    [Test]
    [Category(Tier.Full)]
    public async Task Etcd_s_gateway_answers_as_recorded()
    {
        string? directory = TranscriptTests.RecordDirectory();
        using EtcdProcess etcd = await EtcdProcess.StartAsync();
        string now = await GatewayTranscript.RecordAsync(etcd.Endpoint, GatewayScript.Requests());
        if (directory is not null)
        {
            await File.WriteAllTextAsync(Path.Combine(directory, "gateway.txt"), now);
            await TestContext.Out.WriteLineAsync($"recorded to {directory}/gateway.txt");
            return;
        }

        TranscriptTests.Compare(now, TranscriptTests.Recorded("gateway"));
    }

    [Test]
    [Category(Tier.Full)]
    public async Task The_gateway_answers_well_formed_requests_as_that_of_etcd_3_5()
    {
        using EtcdProcess etcd = await EtcdProcess.StartAsync(EtcdRelease.V35);
        await using ServedNode node = await ServedNode.StartAsync();
        TranscriptTests.Compare(
            await GatewayTranscript.RecordAsync(node.Endpoint, GatewayScript.WellFormed(), forAnyGateway: true),
            await GatewayTranscript.RecordAsync(etcd.Endpoint, GatewayScript.WellFormed(), forAnyGateway: true)
        );
    }

    [GeneratedRegex(@"(?<="")malformed request: (\\.|[^""\\])*")]
    private static partial Regex OurWords();

    [GeneratedRegex(
        @"(?<="")(invalid character|unexpected EOF|unexpected end of JSON|json: cannot|illegal base64|unknown value)(\\.|[^""\\])*"
    )]
    private static partial Regex WordsOfGo();
}
