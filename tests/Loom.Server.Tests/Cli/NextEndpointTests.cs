using Loom.Raft;
using Loom.Server.Errors;
using Loom.Store;
using Loom.TestNodes;

namespace Loom.Server.Tests.Cli;

/// <summary>A member that stops, or was removed, is left for the next one, but no write is made twice.</summary>
internal sealed class NextEndpointTests
{
    [TestCase(WriteOutcome.NotApplied, ExitCode.Ok)]
    [TestCase(WriteOutcome.Unknown, ExitCode.OutcomeUnknown)]
    public async Task A_write_goes_on_only_if_the_first_member_did_not_apply_it(WriteOutcome outcome, int code)
    {
        await using TestNode first = await TestNode.StartAsync();
        await using TestNode second = await TestNode.StartAsync();
        first.Node.Fault = _ => new RaftException(RaftErrorCode.Stopped, "This member is stopping.", outcome);

        CommandRun put = await CommandRun.OfAsync(
            "put",
            "k",
            "v",
            "--endpoints",
            $"{first.Endpoint},{second.Endpoint}"
        );

        Assert.That(put.Code, Is.EqualTo(code), put.Error);
        Assert.That(second.Store.Get("k"u8.ToArray()) is not null, Is.EqualTo(code == ExitCode.Ok));
    }
}
