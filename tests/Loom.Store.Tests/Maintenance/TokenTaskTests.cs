using Loom.Core.Model;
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
    private static readonly RaftNodeStatus Status = new() { ClusterId = 1 };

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

    /// <summary>A new member reads old entries.</summary>
    [Test]
    public void A_token_that_ended_long_ago_stays_ended_on_a_member_that_joins()
    {
        AuthTokens tokens = new();
        byte[] digest = new byte[32];
        tokens.Add(digest, new KnownToken("root", 1, 1), 0);
        tokens.Advance((long)Cut.TotalNanoseconds);
        Assert.That(tokens.Use(digest, 0, (long)TimeToLive.TotalMilliseconds), Is.Null);
    }
}
