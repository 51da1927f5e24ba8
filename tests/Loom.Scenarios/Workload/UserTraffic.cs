using Google.Protobuf;
using Grpc.Core;
using Loom.AspNetCore.Etcd.Protos;
using Loom.Scenarios.Processes;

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

    private readonly LoomCluster cluster;
    private readonly SemaphoreSlim turn = new(1);
    private readonly Task running;
    private LoomProcess through;
    private (string Text, DateTime Given) token;
    private volatile bool stopping;

    private UserTraffic(LoomCluster cluster)
    {
        this.cluster = cluster;
        through = cluster.Nodes[^1];
        running = Task.Run(RunAsync);
    }

    public List<string> Failures { get; } = [];

    public int Written { get; private set; }

    /// <summary>From now on the cluster asks who calls.</summary>
    public static async Task<UserTraffic> StartAsync(LoomCluster cluster)
    {
        await cluster.AskWhoCallsAsync(User, Password, Prefix);
        return new UserTraffic(cluster);
    }

    /// <summary>Returns when no write is under way through the member before.</summary>
    public async Task UseAsync(LoomProcess member)
    {
        await turn.WaitAsync();
        (through, token) = (member, default);
        turn.Release();
    }

    /// <summary>Makes another call between two writes.</summary>
    public Task<T> CallAsync<T>(Func<LoomProcess, Metadata, DateTime, AsyncUnaryCall<T>> call) =>
        CallAsync(() => TryAsync(call));

    private async Task<T> CallAsync<T>(Func<Task<T>> act)
    {
        await turn.WaitAsync();
        try
        {
            return await act();
        }
        finally
        {
            turn.Release();
        }
    }

    /// <summary>Returns when a write with a token of this age has succeeded.</summary>
    public async Task WriteWithTokenOfAsync(TimeSpan age)
    {
        DateTime until = DateTime.UtcNow + Timeout;
        while (!await CallAsync(async () => await TryAsync(Put) is not null && DateTime.UtcNow - token.Given >= age))
        {
            if (DateTime.UtcNow > until)
            {
                throw new TimeoutException($"no token lives for {age} on {through.Name}\n{through.Output()}");
            }
        }
    }

    public Task StopAsync()
    {
        stopping = true;
        return running;
    }

    public static ByteString Key(string name) => ByteString.CopyFromUtf8(Prefix + name);

    private AsyncUnaryCall<PutResponse> Put(LoomProcess member, Metadata headers, DateTime deadline) =>
        cluster.Kv(member).PutAsync(new PutRequest { Key = Key($"w{Written}") }, headers, deadline);

    private async Task<T> TryAsync<T>(Func<LoomProcess, Metadata, DateTime, AsyncUnaryCall<T>> call)
    {
        DateTime deadline = DateTime.UtcNow + Timeout;
        while (true)
        {
            if (token.Text is null)
            {
                AuthenticateRequest login = new() { Name = User, Password = Password };
                AuthenticateResponse given = await cluster.Users(through).AuthenticateAsync(login, deadline: deadline);
                token = (given.Token, DateTime.UtcNow);
            }

            try
            {
                return await call(through, new Metadata { { "token", token.Text } }, deadline);
            }
            catch (RpcException exception) when (exception.StatusCode == StatusCode.Unauthenticated)
            {
                token = default;
            }
        }
    }

    private async Task RunAsync()
    {
        while (!stopping)
        {
            try
            {
                _ = await CallAsync(Put);
                Written++;
            }
            catch (RpcException exception)
            {
                Failures.Add($"{through.Name}: {exception.Status}");
                await Task.Delay(100);
            }
        }
    }
}
