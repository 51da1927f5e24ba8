using Loom.Core.Options;
using Loom.Server.Configuration;
using Loom.Server.Hosting;
using Loom.TestSupport;

namespace Loom.Server.Tests.Hosting;

internal sealed class ClaimedPortsTests
{
    // Three members on one machine, started by one script without --listen-client-urls: each found the port free, and
    // all but one failed after their cluster had formed.
    [Test]
    public void Of_nodes_that_start_together_one_gets_the_port_and_the_others_say_so_at_once()
    {
        string url = $"http://127.0.0.1:{FreePorts.Take()}";
        ServeSettings settings = new() { ListenClientUrls = [url] };
        using (NodeServer.RequireFreePorts(settings))
        {
            ConfigurationException exception = Assert.Throws<ConfigurationException>(() =>
                NodeServer.RequireFreePorts(settings).Dispose()
            )!;
            Assert.That(exception.Message, Does.Contain($"{url}").And.Contain("in use"));
            Assert.That(
                exception.Fix,
                Does.Contain("ss -ltnp").And.Contain("--listen-client-urls http://127.0.0.1:PORT")
            );
        }

        NodeServer.RequireFreePorts(settings).Dispose();
    }
}
