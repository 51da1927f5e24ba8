using Grpc.Core;
using Grpc.Net.Client;
using Loom.AspNetCore.Etcd.Protos;
using Loom.Bench.Cluster;

namespace Loom.Bench.Hostile;

/// <summary>
/// Logins that are refused. Authentication is enabled for the time of the case, and the puts are root's.
/// </summary>
internal static class WrongPassword
{
    private const string Root = "root";
    private const string Password = "right";

    public static async Task TryAsync(GrpcChannel channel, CancellationToken token) =>
        await new Auth.AuthClient(channel).AuthenticateAsync(
            new AuthenticateRequest { Name = Root, Password = "wrong" },
            deadline: DateTime.UtcNow.AddSeconds(3),
            cancellationToken: token
        );

    public static async Task<Func<Task>> PrepareAsync(EtcdApiPeer peer, CancellationToken token)
    {
        using GrpcChannel channel = EtcdApiPeer.Open(peer.Endpoints[0]);
        Auth.AuthClient auth = new(channel);
        try
        {
            await auth.UserAddAsync(
                new AuthUserAddRequest { Name = Root, Password = Password },
                cancellationToken: token
            );
            await auth.UserGrantRoleAsync(
                new AuthUserGrantRoleRequest { User = Root, Role = Root },
                cancellationToken: token
            );
        }
        catch (RpcException exception) when (exception.StatusCode == StatusCode.FailedPrecondition)
        {
            // There since the round before.
        }

        await auth.AuthEnableAsync(new AuthEnableRequest(), cancellationToken: token);
        AuthenticateResponse login = await auth.AuthenticateAsync(
            new AuthenticateRequest { Name = Root, Password = Password },
            cancellationToken: token
        );
        peer.Headers = [("token", login.Token)];
        return () => EndAsync(peer);
    }

    private static async Task EndAsync(EtcdApiPeer peer)
    {
        using GrpcChannel channel = EtcdApiPeer.Open(peer.Endpoints[0]);
        Metadata token = [.. peer.Headers.Select(header => new Metadata.Entry(header.Name, header.Value))];
        await new Auth.AuthClient(channel).AuthDisableAsync(new AuthDisableRequest(), token);
        peer.Headers = [];
    }
}
