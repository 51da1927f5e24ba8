using System.Net;
using System.Net.Sockets;
using Loom.Server.Configuration;
using Loom.Server.Hosting;
using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Hosting;

[Category(Tier.Slow)]
internal sealed class StartProbesTests
{
    /// <summary>Method: the store opens only when the test lets it, so it stands for a state of any size.</summary>
    [Test]
    public async Task A_member_lives_and_is_not_ready_while_its_store_opens()
    {
        (int client, int metrics) = (FreePorts.Take(), FreePorts.Take());
        ServeSettings settings = new()
        {
            ListenClientUrls = [$"http://127.0.0.1:{client}"],
            ListenMetricsUrls = [$"http://127.0.0.1:{metrics}"],
            Store = new LoomOptions { DataDirectory = Path.GetTempPath() },
        };
        TaskCompletionSource<ILoomReplica> opening = new(TaskCreationOptions.RunContinuationsAsynchronously);
        using CancellationTokenSource stop = new();
        using HttpClient http = new(new SocketsHttpHandler { UseProxy = false });
        Task<int> run = new NodeHost(settings, (_, _, _) => opening.Task, new SharedText().Writer).RunAsync(stop.Token);

        await Wait.UntilAsync(() => GetAsync("/livez"), status => status == HttpStatusCode.OK);
        Assert.That(await GetAsync("/readyz"), Is.EqualTo(HttpStatusCode.ServiceUnavailable));
        Assert.That(await GetAsync("/health"), Is.EqualTo(HttpStatusCode.ServiceUnavailable));
        using TcpClient early = new();
        await Assert.ThrowsAsync<SocketException>(() => early.ConnectAsync(IPAddress.Loopback, client));

        opening.SetResult(ImmediateNode.OpenStore());
        await Wait.UntilAsync(() => GetAsync("/readyz"), status => status == HttpStatusCode.OK);
        Assert.That(await GetAsync("/livez"), Is.EqualTo(HttpStatusCode.OK));
        await stop.CancelAsync();
        Assert.That(await run.WaitAsync(Wait.Timeout), Is.Zero);

        async Task<HttpStatusCode?> GetAsync(string path)
        {
            try
            {
                using HttpResponseMessage response = await http.GetAsync(new Uri($"http://127.0.0.1:{metrics}{path}"));
                return response.StatusCode;
            }
            catch (HttpRequestException)
            {
                return null;
            }
        }
    }
}
