using Grpc.Core;
using Grpc.Net.Client;
using Loom.Etcd.Protos;
using Loom.TestNodes;
using Loom.TestSupport;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;

namespace Loom.AspNetCore.Tests.Etcd;

/// <summary>Goal: a client that takes its endpoints from the named members of a server that starts keeps at least one.</summary>
[Category(Tier.Slow)]
internal sealed class EarlyMemberListTests
{
    [Test]
    public async Task A_member_that_waits_for_its_cluster_names_itself()
    {
        int[] ports = [.. FreePorts.Take(2)];
        await using WebMember member = await StartAsync(
            "Loom:Name=a",
            $"Loom:InitialCluster=a=http://127.0.0.1:{ports[0]},b=http://127.0.0.1:{ports[1]}"
        );
        using GrpcChannel channel = member.Channel(member.Client);

        MemberListResponse list = await new Cluster.ClusterClient(channel).MemberListAsync(new());

        Assert.That(
            list.Members.Where(one => one.Name.Length > 0).SelectMany(one => one.ClientURLs),
            Is.EqualTo([member.Client])
        );
    }

    [Test]
    public async Task An_observer_without_a_source_gives_no_empty_list()
    {
        await using WebMember observer = await StartAsync($"Loom:Seeds=http://127.0.0.1:{FreePorts.Take()}");
        using GrpcChannel channel = observer.Channel(observer.Client);

        RpcException? refusal = await Assert.CatchAsync<RpcException>(async () =>
            await new Cluster.ClusterClient(channel).MemberListAsync(new())
        );

        Assert.That(refusal!.StatusCode, Is.EqualTo(StatusCode.Unavailable));
    }

    private static async Task<WebMember> StartAsync(params string[] settings)
    {
        WebMember member = new(settings);
        member.AddLoom().AddClientEndpoint().AddEtcdApi();
        member.App.MapLoom();
        await member.App.StartAsync();
        return member;
    }
}
