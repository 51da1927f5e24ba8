using Loom.Raft;
using Loom.Store.Apply;
using Loom.Store.Commands;
using Loom.Store.Maintenance;
using Loom.Store.Model;
using Loom.Store.Mvcc;
using Loom.Store.Replica;
using Loom.Store.State;
using Loom.Testing.Storage;
using Loom.TestSupport;
using Microsoft.Extensions.Logging.Abstractions;
using NUnit.Framework;

namespace Loom.Store.Tests.Maintenance;

internal sealed class TokenTaskTests
{
    private static readonly TimeSpan TimeToLive = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan Cut = TimeSpan.FromHours(1);
    private static readonly RaftNodeStatus Status = new() { ClusterId = 1, FeatureLevel = CommandLevel.Extended };

    /// <summary>
    /// The token was used on a member after a cut, before the log of that time has arrived there. What the log says
    /// decides whether the member names the token to all others.
    /// </summary>
    [TestCase(true, 0)]
    [TestCase(false, 1)]
    public async Task A_member_names_a_token_only_once_it_has_caught_up(bool hasEnded, int named)
    {
        LoomStateMachine machine = new(new KeyIndex(), new MemoryRecordStore());
        await using ImmediateNode node = new(machine);
        await using LoomStore store = new(new StoreReplica(node, machine, new LoomOptions { PasswordCost = 4 }));
        await store.Auth.AddUserAsync("root", "secret");
        await store.Auth.GrantRoleAsync("root", "root");
        await store.Auth.EnableAsync();
        List<TokenUse> uses = [];
        TokenTask task = new(
            machine,
            TimeToLive,
            (command, _) =>
            {
                uses.AddRange(((TokenUseCommand)command).Uses);
                return ValueTask.FromResult<ProposalResult>(default!);
            },
            _ =>
            {
                machine.Tokens.Advance(hasEnded ? (long)Cut.TotalNanoseconds : 0);
                return ValueTask.CompletedTask;
            },
            NullLogger.Instance
        );

        byte[] digest = new byte[32];
        machine.Tokens.Add(digest, new KnownToken("root", machine.Current.Auth.State.Revision, 1), 0);
        long healed = (long)Cut.TotalMilliseconds;
        task.Tick(0, Status, default);
        Assert.That(machine.Tokens.Use(digest, healed, (long)TimeToLive.TotalMilliseconds), Is.Not.Null);
        task.Tick(healed, Status, default);
        await task.UnderWay;
        Assert.That(uses, Has.Count.EqualTo(named));
    }

    /// <summary>A new member reads old entries before it knows that the log decides about tokens.</summary>
    [Test]
    public void A_token_that_ended_long_ago_stays_ended_on_a_member_that_joins()
    {
        AuthTokens tokens = new();
        byte[] digest = new byte[32];
        tokens.EndBy(log: false, 0);
        tokens.Add(digest, new KnownToken("root", 1, 1), 0);
        tokens.Advance((long)Cut.TotalNanoseconds);
        tokens.EndBy(log: true, (long)Cut.TotalNanoseconds);
        Assert.That(tokens.Use(digest, 0, (long)TimeToLive.TotalMilliseconds), Is.Null);
    }

    /// <summary>Nothing is proposed then: the task has no way to do so here.</summary>
    [Test]
    public async Task A_token_lives_by_its_use_here_while_a_member_cannot_read_of_uses()
    {
        LoomStateMachine machine = new(new KeyIndex(), new MemoryRecordStore());
        await using ImmediateNode node = new(machine);
        await using LoomStore store = new(new StoreReplica(node, machine, new LoomOptions { PasswordCost = 4 }));
        await store.Auth.AddUserAsync("root", "secret");
        await store.Auth.GrantRoleAsync("root", "root");
        await store.Auth.EnableAsync();
        TokenTask task = new(machine, TimeToLive, null!, null!, NullLogger.Instance);
        byte[] used = new byte[32],
            unused = [.. used.Select(_ => (byte)1)];
        KnownToken token = new("root", machine.Current.Auth.State.Revision, 1);
        machine.Tokens.Add(used, token, 0);
        machine.Tokens.Add(unused, token, 0);
        long step = (long)TimeToLive.TotalMilliseconds / 2,
            now = 0;
        for (int i = 0; i < 10; i++, now += step)
        {
            task.Tick(now, At(now) with { FeatureLevel = CommandLevel.First }, default);
            Assert.That(machine.Tokens.Use(used, now, 2 * step), Is.Not.Null);
        }

        Assert.That(machine.Tokens.Count, Is.EqualTo(1), "the other one was not used");
        machine.Tokens.EndBy(log: true, At(now).LogTime);
        machine.Tokens.Advance(At(now).LogTime);
        Assert.That(machine.Tokens.Use(used, now, 2 * step), Is.Not.Null, "the log takes over");
        await task.UnderWay;

        static RaftNodeStatus At(long now) => Status with { ClusterTime = now * 1_000_000, LogTime = now * 1_000_000 };
    }
}
