using Loom.Store.Apply;
using NUnit.Framework;

namespace Loom.Store.Tests.Apply;

internal sealed class FairLockTests
{
    [Test]
    [Repeat(20)]
    public void A_holder_that_comes_back_at_once_stays_behind_a_thread_that_waits()
    {
        FairLock gate = new();
        bool hasEntered = false;
        Thread applier = new(() =>
        {
            using (gate.Enter())
            {
                hasEntered = true;
            }
        });
        using (gate.Enter())
        {
            applier.Start();
            Assert.That(() => applier.ThreadState, Is.EqualTo(ThreadState.WaitSleepJoin).After(30_000, 1));

            // The applier's batch trims a few keys, and so enters twice.
            gate.Enter().Dispose();
        }

        using (gate.Enter())
        {
            Assert.That(hasEntered, Is.True);
        }
    }
}
