using Google.Protobuf;
using Grpc.Core;
using Loom.Client.Protos.Admin;
using Loom.Etcd.Protos;
using Loom.Store.Inspection;
using Loom.TestSupport;
using Permission = Loom.Etcd.Protos.Permission;

namespace Loom.Scenarios.Processes;

/// <summary>The gRPC calls that scenarios make to a cluster and its members.</summary>
internal static class ClusterCalls
{
    public static KV.KVClient Kv(this MemberProcess member) => new(member.Channel);

    public static Lease.LeaseClient Leases(this MemberProcess member) => new(member.Channel);

    public static Auth.AuthClient Auth(this MemberProcess member) => new(member.Channel);

    public static Loom.Etcd.Protos.Cluster.ClusterClient Cluster(this MemberProcess member) => new(member.Channel);

    public static Maintenance.MaintenanceClient Maintenance(this MemberProcess member) => new(member.Channel);

    /// <summary>Adds root, and a user who may read and write under a prefix. The calls of this class then log in as root.</summary>
    public static async Task EnableAuthAsync(this ProcessCluster cluster, string user, string password, string prefix)
    {
        Auth.AuthClient auth = cluster.Members[0].Auth();
        await auth.UserAddAsync(new AuthUserAddRequest { Name = "root", Password = password });
        await auth.UserGrantRoleAsync(new AuthUserGrantRoleRequest { User = "root", Role = "root" });
        await auth.UserAddAsync(new AuthUserAddRequest { Name = user, Password = password });
        await auth.RoleAddAsync(new AuthRoleAddRequest { Name = user });
        byte[] end = System.Text.Encoding.UTF8.GetBytes(prefix);
        end[^1]++;
        await auth.RoleGrantPermissionAsync(
            new AuthRoleGrantPermissionRequest
            {
                Name = user,
                Perm = new Permission
                {
                    PermType = Permission.Types.Type.Readwrite,
                    Key = ByteString.CopyFromUtf8(prefix),
                    RangeEnd = ByteString.CopyFrom(end),
                },
            }
        );
        await auth.UserGrantRoleAsync(new AuthUserGrantRoleRequest { User = user, Role = user });
        cluster.RootPassword = password;
        await auth.AuthEnableAsync(new AuthEnableRequest());
    }

    public static async Task<MemberProcess> LeaderAsync(this ProcessCluster cluster) =>
        (
            await Wait.UntilAsync(
                cluster.FindLeaderAsync,
                leader => leader is not null,
                _ => "no leader\n" + cluster.Outputs()
            )
        )!;

    /// <summary>Every member runs, knows a leader, and has applied as much as any other.</summary>
    public static Task WaitUntilServingAsync(this ProcessCluster cluster) =>
        cluster.UntilAsync(
            async () =>
            {
                MemberReport?[] all = await Task.WhenAll(cluster.Members.Select(cluster.StatusAsync));

                // A new member knows its leader before it has applied the first entry, and has no state until then.
                long target = Math.Max(1, all.Max(status => status?.AppliedIndex ?? 0));
                return all.All(status =>
                    status is { LeaderId: not 0, NoQuorum: false } && status.AppliedIndex >= target
                );
            },
            "the cluster does not serve"
        );

    /// <summary>Null: the call failed.</summary>
    public static async Task<MemberReport?> StatusAsync(this ProcessCluster cluster, MemberProcess member)
    {
        try
        {
            ClusterStatusResponse response = await new Loom.Client.Protos.Admin.Cluster.ClusterClient(
                member.Channel
            ).StatusAsync(new ClusterStatusRequest(), await cluster.RootAsync(member), DateTime.UtcNow.AddSeconds(10));
            return ReportJson.Read(response.Report);
        }
        catch (RpcException exception)
        {
            if (exception.StatusCode == StatusCode.Unauthenticated)
            {
                // The member was restarted, and has forgotten the token.
                member.RootToken = null;
            }

            return null;
        }
    }

    /// <summary>The headers of a call as root; none while authentication is off.</summary>
    public static async Task<Metadata> RootAsync(this ProcessCluster cluster, MemberProcess member)
    {
        if (cluster.RootPassword is null)
        {
            return [];
        }

        AuthenticateRequest login = new() { Name = "root", Password = cluster.RootPassword };
        string token = member.RootToken ??= (
            await member.Auth().AuthenticateAsync(login, deadline: DateTime.UtcNow.AddSeconds(30))
        ).Token;
        return new Metadata { { "token", token } };
    }

    private static async Task<MemberProcess?> FindLeaderAsync(this ProcessCluster cluster)
    {
        foreach (MemberProcess member in cluster.Members.Where(member => member.IsRunning))
        {
            if (await cluster.StatusAsync(member) is { Role: "leader", NoQuorum: false })
            {
                return member;
            }
        }

        return null;
    }
}
