using Loom.Raft.Host;
using Loom.Raft.Model;
using Loom.Raft.Rpc;
using Loom.TestSupport;
using Microsoft.Extensions.Logging.Abstractions;
using NUnit.Framework;

namespace Loom.Raft.Tests.Observers;

/// <summary>O7, with a level that no build has yet.</summary>
internal sealed class ObserverLevelTests
{
    private const int Next = FeatureLevel.Invented;
    private const long Later = 10_000_000_000;

    private static readonly Configuration Current = new(
        PlacementGoal.Majority,
        [new Member(new MemberId(1), 1, "a", "", MemberRole.Voter, [], [])],
        []
    )
    { };

    private static readonly Configuration Better = Current with { FeatureLevel = Next };

    [TestCase(Next - 1)]
    [TestCase(null)]
    public async Task The_level_rises_only_when_each_member_has_told_that_its_observers_follow(int? spoken)
    {
        // The leader is no member here, so that the one member responds at once, as a peer.
        MemberRpc rpc = new(
            new RpcHandlers(),
            static () => (new MemberId(2), Current),
            (_, _, _) =>
                Task.FromResult(
                    spoken is { } level ? new RpcResponse(new[] { (byte)level }) : RpcResponse.None("is down")
                )
        );
        ObserverLevel gate = new(rpc, NullLogger.Instance);
        Configuration moved = Better with { Members = [Current.Members[0] with { ClientUrls = ["http://a:1"] }] };

        Assert.That(gate.Limit(Better, Current, now: 0), Is.Null);
        Assert.That(gate.Limit(moved, Current, now: 1)?.FeatureLevel, Is.EqualTo(Current.FeatureLevel));

        spoken = Next;
        await Wait.UntilAsync(() => gate.Limit(Better, Current, Later) == Better);
    }
}
