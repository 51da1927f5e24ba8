using Loom.AspNetCore.Calls;
using Loom.AspNetCore.Calls.Admission;
using Loom.TestSupport;

namespace Loom.AspNetCore.Tests.Etcd.Admission;

/// <summary>Goal: more connections get a caller no larger share.</summary>
internal sealed class SharesTests
{
    private const int Large = 1 << 20;

    [Test]
    [Category(Tier.Slow)]
    public void Large_requests_and_responses_on_many_connections_leave_room_for_another_user()
    {
        MemoryBudget budget = new(16 * Large, 8 * Large);
        for (int connection = 0; connection < 5000; connection++)
        {
            _ = Take(new Holder(Account.OfUser("eve"), $"{connection}"));
        }

        Assert.That(Take(new Holder(Account.OfUser("ann"), "other")));

        bool Take(Holder holder) => budget.Request(holder, Large) is { Granted.Task.IsCompleted: true };
    }
}
