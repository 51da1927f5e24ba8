using Google.Protobuf;
using Grpc.Core;
using Loom.Etcd.Protos;
using Loom.Scenarios.Processes;
using Loom.TestSupport;

namespace Loom.Scenarios.Workload;

/// <summary>
/// A user who writes all the time, one key after the other, through one member. As etcd's clients do, it shows its
/// password again where its token has ended.
/// </summary>
internal sealed class UserTraffic
{
    /// <summary>What the user may read and write.</summary>
    public const string Prefix = "u/";

    private const string User = "app";
    private const string Password = "secret";
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    private readonly ProcessCluster cluster;
    private readonly SemaphoreSlim turn = new(1);
    private readonly Task running;
    private MemberProcess through;
    private string? token;
    private volatile bool stopping;

    private UserTraffic(ProcessCluster cluster)
    {
        this.cluster = cluster;
        through = cluster.Members[^1];
        running = Task.Run(RunAsync);
    }

    public List<string> Failures { get; } = [];

    public int Written { get; private set; }

    /// <summary>From now on the cluster asks who calls.</summary>
    public static async Task<UserTraffic> StartAsync(ProcessCluster cluster)
    {
        await cluster.EnableAuthAsync(User, Password, Prefix);
        return new UserTraffic(cluster);
    }

    /// <summary>Returns when no write is under way through the member before.</summary>
    public async Task UseAsync(MemberProcess member)
    {
        await turn.WaitAsync();
        (through, token) = (member, null);
        turn.Release();
    }

    public Task StopAsync()
    {
        stopping = true;
        return running;
    }

    public static ByteString Key(string name) => ByteString.CopyFromUtf8(Prefix + name);

    private AsyncUnaryCall<PutResponse> Put(MemberProcess member, Metadata headers, DateTime deadline) =>
        member.Kv().PutAsync(new PutRequest { Key = Key($"w{Written}") }, headers, deadline);

    private async Task<T> TryAsync<T>(Func<MemberProcess, Metadata, DateTime, AsyncUnaryCall<T>> call)
    {
        DateTime deadline = DateTime.UtcNow + Timeout;
        while (true)
        {
            if (token is null)
            {
                AuthenticateRequest login = new() { Name = User, Password = Password };
                AuthenticateResponse given = await through.Auth().AuthenticateAsync(login, deadline: deadline);
                token = given.Token;
            }

            try
            {
                return await call(through, new Metadata { { "token", token } }, deadline);
            }
            catch (RpcException exception) when (exception.StatusCode == StatusCode.Unauthenticated)
            {
                token = null;
            }
        }
    }

    private async Task RunAsync()
    {
        while (!stopping)
        {
            await turn.WaitAsync();
            try
            {
                _ = await TryAsync(Put);
                Written++;
            }
            catch (RpcException exception)
            {
                Failures.Add($"{through.Name}: {exception.Status}");
                await Task.Delay(100);
            }
            finally
            {
                turn.Release();
            }
        }
    }
}
