using Loom.TestSupport;
using NUnit.Framework;
using static System.TimeSpan;
using static Loom.Store.Tests.Jobs.Steps.StepQueue;

namespace Loom.Store.Tests.Jobs.Steps;

/// <summary>Goal: a signal, a cancel and a replacement keep their promises when the job cannot act on them at once.</summary>
public sealed class LateChangeTests
{
    [Test]
    public async Task A_signal_after_the_timeout_is_refused_although_no_worker_has_noticed_it()
    {
        await using StepQueue queue = new((job, _) => job.WaitForSignalAsync<bool>("approve", FromDays(1)));
        await queue.BeginAsync();
        await queue.Jobs.PauseAsync();
        await queue.RunAsync(FromDays(2));

        LoomException? refusal = await Assert.CatchAsync<LoomException>(async () =>
            await queue.Jobs.SignalAsync(Id, "approve", true)
        );

        Assert.That(refusal!.Code, Is.EqualTo(LoomErrorCode.SignalRefused));
    }
}
