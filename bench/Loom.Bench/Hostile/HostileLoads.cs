using System.Net;
using System.Net.Sockets;
using System.Text;
using Grpc.Net.Client;
using Loom.AspNetCore.Etcd.Protos;

namespace Loom.Bench.Hostile;

/// <summary>
/// The loads, in harmless sizes. There are 100 keys of 1 MiB below <c>big/</c>. A new load is one more line, and a
/// function where the line would be long.
/// </summary>
internal static class HostileLoads
{
    public static IReadOnlyList<HostileLoad> All { get; } =
    [
        new(
            "keys",
            "10 callers list the keys of 100 MiB, without values",
            HostileLoad.Callers(10, (c, t) => RangeAsync(c, new RangeRequest { KeysOnly = true }, t))
        ),
        new(
            "sorted",
            "10 callers want the one of 100 MiB with the highest version",
            HostileLoad.Callers(10, (c, t) => RangeAsync(
                    c,
                    new RangeRequest
                    {
                        Limit = 1,
                        SortTarget = RangeRequest.Types.SortTarget.Version,
                        SortOrder = RangeRequest.Types.SortOrder.Descend,
                    },
                    t
                ))
        ),
        new(
            "values",
            "3 callers read 20 MiB at a time",
            HostileLoad.Callers(3, (c, t) => RangeAsync(c, new RangeRequest { Limit = 20 }, t))
        ),
        new("unread", "12 callers ask for 100 MiB and take nothing of it", UnreadAsync),
        new(
            "conditions",
            "1 caller, ten conditions over 100 MiB before a put",
            HostileLoad.Callers(1, ConditionsAsync)
        ),
        new("nested", "2 callers, transactions nested for 10,000 operations", HostileLoad.Callers(2, NestedAsync)),
        new(
            "empty",
            "2 callers, transactions of 200,000 empty conditions",
            HostileLoad.Callers(2, EmptyConditionsAsync)
        ),
        new("silent", "600 connections that say nothing", (p, t) => ConnectAsync(p, 600, "", t)),
        new(
            "files",
            $"{4 * HostileRun.Files} idle connections; each member may open {HostileRun.Files} files",
            (p, t) => ConnectAsync(p, 4 * HostileRun.Files, "GET /version HTTP/1.1\r\nHost: a\r\n\r\n", t)
        ),
        new(
            "passwords",
            "30 callers log in with a wrong password and give up after 3 s",
            HostileLoad.Callers(30, WrongPassword.TryAsync)
        )
        {
            PrepareAsync = WrongPassword.PrepareAsync,
        },
        new(
            "leases",
            "4 callers take leases of a minute",
            HostileLoad.Callers(4, async (c, t) =>
                await new Lease.LeaseClient(c).LeaseGrantAsync(new LeaseGrantRequest { TTL = 60 }, cancellationToken: t)
            )
        ),
        new("control", "no caller: a process that has nothing to do with the members computes on every core", (_, t) =>
            ComputeAsync(t)
        ),
    ];

    private static async Task RangeAsync(GrpcChannel channel, RangeRequest request, CancellationToken token)
    {
        request.Key = HostileLoad.Text("big/");
        request.RangeEnd = HostileLoad.Text("big0");
        await new KV.KVClient(channel).RangeAsync(request, cancellationToken: token);
    }

    private static async Task ConditionsAsync(GrpcChannel channel, CancellationToken token)
    {
        Compare condition = new()
        {
            Key = HostileLoad.Text("big/"),
            RangeEnd = HostileLoad.Text("big0"),
            Target = Compare.Types.CompareTarget.Version,
            Result = Compare.Types.CompareResult.Greater,
        };
        TxnRequest request = new()
        {
            Compare = { Enumerable.Repeat(condition, 10) },
            Success = { new RequestOp { RequestPut = new PutRequest { Key = HostileLoad.Text("c") } } },
        };
        await new KV.KVClient(channel).TxnAsync(request, cancellationToken: token);
    }

    /// <summary>Puts and deletes of distinct keys, 100 of them at each of 100 places.</summary>
    private static async Task NestedAsync(GrpcChannel channel, CancellationToken token)
    {
        TxnRequest request = new();
        for (int i = 0; i < 100; i++)
        {
            TxnRequest inner = new();
            for (int k = 0; k < 50; k++)
            {
                inner.Success.Add(
                    new RequestOp { RequestPut = new PutRequest { Key = HostileLoad.Text($"p{i}.{k}") } }
                );
                inner.Success.Add(
                    new RequestOp
                    {
                        RequestDeleteRange = new DeleteRangeRequest { Key = HostileLoad.Text($"d{i}.{k}") },
                    }
                );
            }

            request.Success.Add(new RequestOp { RequestTxn = inner });
        }

        await new KV.KVClient(channel).TxnAsync(request, cancellationToken: token);
    }

    private static async Task EmptyConditionsAsync(GrpcChannel channel, CancellationToken token)
    {
        TxnRequest request = new() { Compare = { Enumerable.Repeat(new Compare(), 200_000) } };
        await new KV.KVClient(channel).TxnAsync(request, cancellationToken: token);
    }

    /// <summary>As JSON over HTTP/1.1: the headers are read, and no byte of the body.</summary>
    private static Task UnreadAsync(IReadOnlyList<string> endpoints, CancellationToken token) =>
        Task.WhenAll(
            Enumerable
                .Range(0, 12)
                .Select(async i =>
                {
                    using HttpClient http = new(new SocketsHttpHandler { UseProxy = false })
                    {
                        BaseAddress = new Uri(endpoints[i % endpoints.Count]),
                    };
                    while (!token.IsCancellationRequested)
                    {
                        try
                        {
                            using HttpRequestMessage request = new(HttpMethod.Post, "/v3/kv/range")
                            {
                                Content = new StringContent(
                                    $$"""{"key":"{{HostileLoad.Text("big/").ToBase64()}}","range_end":"{{HostileLoad.Text("big0").ToBase64()}}"}"""
                                ),
                            };
                            using HttpResponseMessage response = await http.SendAsync(
                                request,
                                HttpCompletionOption.ResponseHeadersRead,
                                token
                            );
                            await Task.Delay(response.StatusCode == HttpStatusCode.OK ? Timeout.Infinite : 100, token);
                        }
                        catch (Exception exception)
                            when (exception is HttpRequestException or OperationCanceledException)
                        {
                            await Task.Delay(100, CancellationToken.None);
                        }
                    }
                })
        );

    /// <summary>
    /// What remains of a load when it is only another process on the same cores: no member can keep its clients from
    /// that.
    /// </summary>
    private static Task ComputeAsync(CancellationToken token) =>
        Task.WhenAll(
            Enumerable
                .Range(0, Environment.ProcessorCount)
                .Select(_ =>
                    Task.Factory.StartNew(
                        () =>
                        {
                            while (!token.IsCancellationRequested) { }
                        },
                        CancellationToken.None,
                        TaskCreationOptions.LongRunning,
                        TaskScheduler.Default
                    )
                )
        );

    /// <summary>Opens connections over all members, says the same on each, and holds them.</summary>
    private static async Task ConnectAsync(
        IReadOnlyList<string> endpoints,
        int count,
        string greeting,
        CancellationToken token
    )
    {
        List<TcpClient> connections = [];
        try
        {
            for (int i = 0; i < count; i++)
            {
                Uri endpoint = new(endpoints[i % endpoints.Count]);
                connections.Add(new TcpClient());
                await connections[^1].ConnectAsync(endpoint.Host, endpoint.Port, token);
                await connections[^1].GetStream().WriteAsync(Encoding.ASCII.GetBytes(greeting), token);
            }

            await Task.Delay(Timeout.Infinite, token);
        }
        catch (Exception exception) when (exception is SocketException or IOException or OperationCanceledException)
        {
            // A member refuses more, or the load is over.
            await Task.Delay(Timeout.Infinite, token)
                .ContinueWith(_ => { }, CancellationToken.None, TaskContinuationOptions.None, TaskScheduler.Default);
        }
        finally
        {
            connections.ForEach(connection => connection.Dispose());
        }
    }
}
