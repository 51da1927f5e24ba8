using Loom.Server.Configuration;
using Loom.Server.Hosting;
using Loom.Store.Options;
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
            Assert.That(
                (exception.Message, exception.Fix),
                Is.EqualTo(
                    (
                        $"cannot listen on {url}: the port is in use",
                        "stop what uses it (ss -ltnp shows it), or choose another with --listen-client-urls http://127.0.0.1:PORT"
                    )
                )
            );
        }

        NodeServer.RequireFreePorts(settings).Dispose();
    }
}
