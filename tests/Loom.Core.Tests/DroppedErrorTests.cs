using Loom.Core.Diagnostics;
using Loom.Core.Tests.Records;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using NUnit.Framework.Internal;

namespace Loom.Core.Tests;

/// <summary>Goal: a <c>catch</c> that is meant for outages does not hide a bug.</summary>
[NonParallelizable]
internal sealed class DroppedErrorTests
{
    [TestCase(LoomErrorCode.InvalidRequest, true)]
    [TestCase(LoomErrorCode.NoQuorum, false)]
    [TestCase(LoomErrorCode.PermissionDenied, false)]
    [Needs(Need.OwnStore)]
    public async Task Only_a_dropped_bug_fails_its_test(LoomErrorCode code, bool fails)
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        ILoomStore refusing = OtherProcess.Of(store, _ => throw new LoomException(code, "refused"));

        Assert.That(await new LockQueue(refusing, "lock"u8.ToArray()).ObstacleAsync(), Is.Null);

        Assert.That(EndTest, fails ? Throws.TypeOf<AssertionException>() : Throws.Nothing);
    }

    [Test]
    public async Task A_bug_is_logged_once_and_its_line_fails_the_test_that_watches_the_process()
    {
        LinesLogger log = new();
        DroppedErrors dropped = new(log);
        await dropped.AwaitAsync(Task.FromException(new TimeoutException()), "wait");
        await dropped.AwaitAsync(Task.FromException(new KeyNotFoundException()), "work");
        await dropped.AwaitAsync(Task.FromException(new KeyNotFoundException()), "work");
        Assert.That(EndTest, Throws.TypeOf<AssertionException>());

        using WatchedProcess process = new();
        process.Start("echo", log.Lines.Single());
        await process.WaitForExitAsync();

        Assert.That(EndTest, Throws.TypeOf<AssertionException>().With.Message.Contains("could not work"));
    }

    /// <summary>Does what NUnit does after each test of this assembly.</summary>
    private static void EndTest() =>
        typeof(DroppedErrorTests)
            .Assembly.GetCustomAttributes(false)
            .OfType<FailsOnDroppedBugsAttribute>()
            .Single()
            .AfterTest(TestExecutionContext.CurrentContext.CurrentTest);
}
