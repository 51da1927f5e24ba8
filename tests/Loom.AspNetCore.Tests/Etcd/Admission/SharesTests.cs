using System.Net;
using Loom.AspNetCore.Etcd;
using Loom.AspNetCore.Etcd.Admission;
using Loom.TestSupport;
using Microsoft.Extensions.Logging.Abstractions;

namespace Loom.AspNetCore.Tests.Etcd.Admission;

/// <summary>Goal: more connections or more guesses get a caller no larger share.</summary>
internal sealed class SharesTests
{
    private const int Large = 1 << 20;

    [Test]
    [Category(Tier.Slow)]
    public void Large_requests_and_responses_on_many_connections_leave_room_for_another_user()
    {
        MemoryBudget requests = new(16 * Large, 8 * Large);
        ResponseMemory responses = new(16 * Large, 8 * Large);
        for (int connection = 0; connection < 5000; connection++)
        {
            _ = Take(new Holder(Account.OfUser("eve"), $"{connection}"));
        }

        Assert.That(Take(new Holder(Account.OfUser("ann"), "other")), Is.EqualTo((true, true)));

        (bool, bool) Take(Holder holder)
        {
            long held = 0;
            return (
                requests.TryGrow(holder, ref held, Large),
                responses.Request(holder, Large) is { Granted.Task.IsCompleted: true }
            );
        }
    }

    [Test]
    public async Task Wrong_passwords_delay_only_their_name_at_their_address()
    {
        await using LoomStore store = ImmediateNode.OpenStore(out _, new LoomOptions { PasswordCost = 4 });
        foreach (string user in (string[])["root", "ann", "bob"])
        {
            await store.Auth.AddUserAsync(user, "right");
        }

        await store.Auth.GrantRoleAsync("root", "root");
        await store.Auth.EnableAsync();
        HeldTimers time = new();
        using LoginPace pace = new(time);
        Logins logins = new(new RefusedLogins(NullLogger<RefusedLogins>.Instance), pace, NullLogger<Logins>.Instance);
        for (int i = 0; i < LoginPace.Places; i++)
        {
            await Assert.ThatAsync(
                () => LogInAsync("root", "wrong"),
                ErrorCode.IsThrown(LoomErrorCode.AuthenticationFailed)
            );
        }

        Task delayed = LogInAsync("root", "right");
        await LogInAsync("root", "right", "10.0.0.2");

        // One other name may be in root's group by chance.
        await await Task.WhenAny(LogInAsync("ann", "right"), LogInAsync("bob", "right"));
        Assert.That(delayed.IsCompleted, Is.False);
        time.Due.ForEach(fire => fire());
        await delayed;

        Task LogInAsync(string user, string password, string address = "10.0.0.1") =>
            logins.LogInAsync(store.Auth, new LoginRequest(user, password, IPAddress.Parse(address), address), default);
    }

    /// <summary>A clock whose timers fire only when the test says so.</summary>
    private sealed class HeldTimers : TimeProvider
    {
        public List<Action> Due { get; } = [];

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            Due.Add(() => callback(state));
            return base.CreateTimer(callback, state, Timeout.InfiniteTimeSpan, period);
        }
    }
}
