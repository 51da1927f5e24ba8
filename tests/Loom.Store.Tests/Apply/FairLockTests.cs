using Loom.Store.Apply;
using NUnit.Framework;

namespace Loom.Store.Tests.Apply;

/// <summary>Goal: trimming cannot keep the applier waiting by taking its lock again and again.</summary>
internal sealed class FairLockTests
{
    [Test]
    [Repeat(20)]
    public void A_holder_that_comes_again_goes_behind_the_thread_that_waits()
    {
        FairLock gate = new();
        bool waiterWasIn = false;
        Thread waiter = new(() =>
        {
            using (gate.Enter())
            {
                waiterWasIn = true;
            }
        });
        using (gate.Enter())
        {
            waiter.Start();
            Assert.That(SpinWait.SpinUntil(() => waiter.ThreadState.HasFlag(ThreadState.WaitSleepJoin), 60_000));
        }

        using (gate.Enter())
        {
            Assert.That(waiterWasIn);
        }
    }
}
