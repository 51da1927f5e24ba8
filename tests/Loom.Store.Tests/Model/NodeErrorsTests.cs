using Loom.Raft;
using Loom.Raft.Host;
using Loom.Store.Model;
using NUnit.Framework;

namespace Loom.Store.Tests.Model;

/// <summary>The text of an error must agree with its <see cref="LoomException.Outcome"/>.</summary>
internal sealed class NodeErrorsTests
{
    private static RaftException TimedOutEntry => CallErrors.Of(RaftErrorCode.DeadlineExceeded, WriteOutcome.Unknown);

    /// <summary>A client opens a session before its first write. If that times out, the write was never sent.</summary>
    [Test]
    public void An_entry_that_is_not_the_write_of_the_caller_leaves_no_doubt()
    {
        LoomException error = (LoomException)NodeErrors.Translate(TimedOutEntry, isWrite: false, default);

        Assert.That(error.Outcome, Is.EqualTo(WriteOutcome.NotApplied));
        Assert.That(error.Message, Does.Not.Contain("applied"));
    }

    [Test]
    public void A_write_in_doubt_says_so()
    {
        Exception error = NodeErrors.Translate(TimedOutEntry, isWrite: true, default);

        Assert.That(error, Is.TypeOf<OutcomeUnknownException>().And.Message.Contains("Outcome of this write: unknown"));
    }
}
