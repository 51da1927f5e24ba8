using System.Net;
using Loom.TestNodes;

namespace Loom.Server.Tests.Cli;

[TestFixture, NonParallelizable]
internal sealed class ProxyTests
{
    /// <summary>
    /// Goal: an http_proxy variable does not send calls to this machine elsewhere. Method: a default proxy that no program
    /// serves, as the variable would set it.
    /// </summary>
    [Test]
    public async Task Calls_to_nodes_pass_no_proxy()
    {
        await using TestNode node = await TestNode.StartAsync();
        IWebProxy before = HttpClient.DefaultProxy;
        HttpClient.DefaultProxy = new WebProxy("http://127.0.0.1:1") { BypassProxyOnLocal = false };
        try
        {
            Assert.That((await CommandRun.OfAsync("put", "k", "v", "--endpoints", node.Endpoint)).Code, Is.Zero);
        }
        finally
        {
            HttpClient.DefaultProxy = before;
        }
    }
}
