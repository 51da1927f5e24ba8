using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Hosting;

/// <summary>
/// Goal: the flags that kubeadm gives etcd's static pod start a node, and the pod's probes, which have no certificate,
/// are answered.
/// </summary>
[TestFixture]
internal sealed class KubeadmTests
{
    [Test]
    [Category(Tier.Slow)]
    public async Task The_flags_of_kubeadm_start_a_node_whose_probes_are_answered()
    {
        Interop.Require("curl", "curl");
        using CertificateFolder folder = new();
        string client = $"127.0.0.1:{FreePorts.Take()}",
            peer = $"127.0.0.1:{FreePorts.Take()}",
            metrics = $"127.0.0.1:{FreePorts.Take()}";
        using WatchedProcess serve = NodeProgram.Serve(
            Path.GetDirectoryName(folder["ca.crt"])!,
            [
                $"--advertise-client-urls=https://{client}",
                $"--cert-file={folder["server.crt"]}",
                "--client-cert-auth=true",
                "--data-dir=" + folder["data"],
                "--experimental-initial-corrupt-check=true",
                "--experimental-watch-progress-notify-interval=5s",
                $"--initial-advertise-peer-urls=https://{peer}",
                $"--initial-cluster=control=https://{peer}",
                $"--key-file={folder["server.key"]}",
                $"--listen-client-urls=https://{client}",
                $"--listen-metrics-urls=http://{metrics}",
                $"--listen-peer-urls=https://{peer}",
                "--name=control",
                $"--peer-cert-file={folder["server.crt"]}",
                "--peer-client-cert-auth=true",
                $"--peer-key-file={folder["server.key"]}",
                $"--peer-trusted-ca-file={folder["ca.crt"]}",
                "--snapshot-count=10000",
                $"--trusted-ca-file={folder["ca.crt"]}",
            ]
        );
        await serve.WaitUntilReadyAsync();
        string Status(string path) =>
            Interop.Run("curl", ["-s", "-o", "/dev/null", "-w", "%{http_code}", $"http://{metrics}{path}"]);
        foreach (
            string path in (string[])["/health?exclude=NOSPACE&serializable=true", "/livez", "/readyz", "/metrics"]
        )
        {
            Assert.That(Status(path), Is.EqualTo("200"), path);
        }

        Assert.That(Status("/v3/kv/range"), Is.EqualTo("404"), "keys are behind the certificate");
        Assert.That(Status("/lb/write"), Is.EqualTo("404"));
        Assert.That(serve.Error, Does.Not.Contain("not in force").And.Not.Contain("can read and change"));
        serve.Kill();
    }
}
