using Loom.Raft.Snapshots;
using Loom.Raft.Transport;
using Loom.TestSupport;

namespace Loom.Raft.Tests.Snapshots;

/// <summary>Each member only sends and receives snapshots. It is ready when it is connected to all others.</summary>
internal sealed class TransferKind(PeerTarget[] targets, SourceLimits? limits, long bytesPerSecond)
    : MemberKind<TransferMember>
{
    /// <summary>Starts the members m1, m2 and so on, with the ids 1, 2 and so on, and waits until they are ready.</summary>
    /// <param name="datacenters">The datacenter of each member.</param>
    /// <param name="limits">The limits of each sender.</param>
    /// <param name="bytesPerSecond">The rate limit of each sender.</param>
    /// <param name="dialled">Maps the port of a member to the port that the others dial, such as that of a proxy.</param>
    public static Task<InProcessCluster<TransferMember>> StartInAsync(
        string[] datacenters,
        SourceLimits? limits = null,
        long bytesPerSecond = long.MaxValue / 4,
        Func<int, int>? dialled = null
    )
    {
        ClusterLayout layout = new(datacenters.Select((datacenter, i) => $"m{i + 1}@{datacenter}"));
        return new TransferKind([.. layout.Members.Select(TargetOf)], limits, bytesPerSecond).StartClusterAsync(layout);

        PeerTarget TargetOf(InitialMember member, int position)
        {
            int port = layout.PeerPortOf(member.Name);
            string url = $"http://127.0.0.1:{dialled?.Invoke(port) ?? port}";
            return new PeerTarget(IdOf(position + 1), member.Name, member.Datacenter, [url]);
        }
    }

    public static MemberId IdOf(int id) => new((ulong)id);

    public override Task<TransferMember> StartAsync(ClusterLayout layout, string name)
    {
        PeerTarget self = targets.Single(target => target.Name == name);
        PeerTarget[] others = [.. targets.Where(target => target.Name != name)];
        TransferMember member = new(self.Id, self.Datacenter, layout.PeerUrlOf(name), others, limits, bytesPerSecond);
        return Task.FromResult(member);
    }

    public override Task WaitUntilReadyAsync(TransferMember member) => Wait.UntilAsync(() => member.IsConnected);

    public override ValueTask StopAsync(TransferMember member)
    {
        member.Dispose();
        return ValueTask.CompletedTask;
    }
}
