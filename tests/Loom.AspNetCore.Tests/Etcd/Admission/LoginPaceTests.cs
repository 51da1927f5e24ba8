using System.Net;
using Loom.AspNetCore.Calls;
using Loom.AspNetCore.Calls.Admission;
using Loom.TestSupport;
using Microsoft.Extensions.Logging.Abstractions;

namespace Loom.AspNetCore.Tests.Etcd.Admission;

/// <summary>
/// Goal: each guess of a password is slowed down, and nothing else is. Method: a penalty ends only when the test says so.
/// </summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class LoginPaceTests
{
    private readonly HeldTimers time = new();
    private LoomStore store = null!;
    private LoginPace pace = null!;
    private Logins logins = null!;

    [SetUp]
    public async Task OpenAsync()
    {
        store = ImmediateNode.OpenStore(out _, new LoomOptions { PasswordCost = 4 });
        foreach (string user in (string[])["root", "ann", "bob"])
        {
            await store.Auth.AddUserAsync(user, "right");
        }

        await store.Auth.GrantRoleAsync("root", "root");
        await store.Auth.EnableAsync();
        pace = new(time);
        logins = new(new RefusedLogins(NullLogger<RefusedLogins>.Instance), pace, NullLogger<Logins>.Instance);
    }

    [TearDown]
    public async Task CloseAsync()
    {
        pace.Dispose();
        await store.DisposeAsync();
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task Wrong_passwords_delay_only_their_name_at_their_address()
    {
        for (int i = 0; i < LoginPace.Places; i++)
        {
            await RefusedAsync("root", $"guess {i}");
        }

        Task delayed = LogInAsync("root", "right");
        Task guess = RefusedAsync("root", "another guess");
        await LogInAsync("root", "right", "10.0.0.2");

        // One other name may be in root's group by chance.
        await await Task.WhenAny(LogInAsync("ann", "right"), LogInAsync("bob", "right"));
        await RefusedAsync("root", "guess 0");
        Assert.That((delayed.IsCompleted, guess.IsCompleted), Is.EqualTo((false, false)));
        time.FireAll();
        await Task.WhenAll(delayed, guess);
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_right_password_does_not_wait_behind_callers_that_retry_an_old_one()
    {
        for (int round = 0; round < 2; round++)
        {
            Task[] old = [.. Enumerable.Range(0, 20).Select(_ => RefusedAsync("ann", "old"))];
            await LogInAsync("ann", "right").WaitAsync(Wait.Timeout);
            await Task.WhenAll(old).WaitAsync(Wait.Timeout);
        }

        Assert.That(time.Count, Is.EqualTo(1), "one password is one guess");
    }

    [Test]
    public async Task A_password_that_was_wrong_works_as_soon_as_it_is_set()
    {
        await RefusedAsync("ann", "new");

        await store.Auth.ChangePasswordAsync("ann", "new");

        await LogInAsync("ann", "new");
    }

    private Task RefusedAsync(string user, string password) =>
        Assert.ThatAsync(() => LogInAsync(user, password), ErrorCode.IsThrown(LoomErrorCode.AuthenticationFailed));

    private async Task LogInAsync(string user, string password, string address = "10.0.0.1") =>
        await logins.LogInAsync(store.Auth, new(user, password, IPAddress.Parse(address), address), default);

    /// <summary>A clock whose timers fire only when the test says so.</summary>
    private sealed class HeldTimers : TimeProvider
    {
        private readonly System.Collections.Concurrent.ConcurrentQueue<Action> due = [];

        public int Count => due.Count;

        public void FireAll() => Array.ForEach(due.ToArray(), fire => fire());

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            due.Enqueue(() => callback(state));
            return base.CreateTimer(callback, state, Timeout.InfiniteTimeSpan, period);
        }
    }
}
