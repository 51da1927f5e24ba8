using Loom.Raft.Host;
using Loom.Raft.Model;
using Loom.Raft.Rpc;
using NUnit.Framework;

namespace Loom.Raft.Tests.Observers;

/// <summary>O7, with a level that no build has yet.</summary>
internal sealed class ObserverLevelTests
{
    private const int Next = FeatureLevel.Invented;

    private static readonly Configuration Current = new(
        PlacementGoal.Majority,
        [new Member(new MemberId(1), 1, "a", "", MemberRole.Voter, [], [])],
        []
    )
    { };

    [TestCase(Next - 1, "upgrade the observers")]
    [TestCase(null, "is down")]
    [TestCase(Next, null)]
    public async Task The_level_may_rise_only_when_each_member_has_told_that_its_observers_follow(
        int? spoken,
        string? obstacle
    )
    {
        // The caller is no member here, so that the one member responds at once, as a peer.
        MemberRpc rpc = new(
            new RpcHandlers(),
            static () => (new MemberId(2), Current),
            (_, _, _) =>
                Task.FromResult(
                    spoken is { } level ? new RpcResponse(new[] { (byte)level }) : RpcResponse.None("is down")
                )
        );
        Assert.That(
            await ObserverLevel.ObstacleAsync(rpc, Next, TimeSpan.FromMinutes(1), default),
            obstacle is null ? Is.Null : Does.Contain(obstacle)
        );
    }
}
