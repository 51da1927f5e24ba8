using Loom.Server.Certificates;
using Loom.TestNodes;
using Loom.TestSupport;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;

namespace Loom.Server.Tests.Doctor;

/// <summary>The doctor on client ports with TLS: that of an application, and that of a node which asks for certificates.</summary>
[TestFixture]
[Category(Tier.Slow)]
internal sealed class DoctorOverTlsTests
{
    [Test]
    public async Task An_application_tells_of_its_own_client_endpoint()
    {
        using CertificateFolder tls = new();
        tls.Write("old", tls.Issuer.Issue("old", ["127.0.0.1"], CertificateUse.Server, TimeSpan.FromMinutes(15)));
        await using WebMember member = new(
            "Kestrel:Endpoints:Loom:Url=https://0.0.0.0:{port}",
            "Loom:TrustedNetwork=true",
            $"Kestrel:Endpoints:Loom:Certificate:Path={tls["old.crt"]}",
            $"Kestrel:Endpoints:Loom:Certificate:KeyPath={tls["old.key"]}"
        );
        member.AddLoom().AddClientEndpoint().AddEtcdApi();
        member.App.MapLoom();
        await member.App.StartAsync();

        await DoctorRun.UntilAsync(
            run => run.Names("certificate-expiring default", "client-port-open default"),
            ["--endpoints", member.ClientAddress, "--cacert", tls["ca.crt"]]
        );
    }

    [Test]
    [Category(Tier.Full)]
    public async Task Without_a_quorum_root_gets_the_facts_by_its_certificate()
    {
        Interop.Require("etcdctl");
        using CertificateFolder tls = new();
        tls.Write("root", tls.Issuer.Issue("root", [], CertificateUse.Client));
        await using InProcessCluster<ServeRun> cluster = ServeKind.NewThree(clientTls: true);
        string[] flags = ["--cert-file", tls["server.crt"], "--key-file", tls["server.key"]];
        await cluster.StartAllWithAsync([.. flags, "--client-cert-auth", "--trusted-ca-file", tls["ca.crt"]]);
        string[] As(string user) =>
            [
                "--endpoints",
                cluster.ClientUrl(0),
                "--cacert",
                tls["ca.crt"],
                "--cert",
                tls[user + ".crt"],
                "--key",
                tls[user + ".key"],
            ];

        // An election may interrupt a step. Each may be repeated.
        await Wait.UntilAsync(
            () =>
            {
                Interop.Run("etcdctl", [.. As("root"), "user", "add", "root", "--no-password"], mayFail: true);
                Interop.Run("etcdctl", [.. As("root"), "auth", "enable"], mayFail: true);
                return CommandRun.OfAsync(["doctor", .. As("client"), "--wait", "15s"]);
            },
            run => run.Code == 1 && run.Error.Contains("LOOM1066", StringComparison.Ordinal)
        );
        await cluster.StopAsync(1);
        await cluster.StopAsync(2);

        await DoctorRun.UntilAsync(
            run =>
                run.Names("no-quorum", "member-unknown west1", "member-unknown south1")
                && run.Facts!.Members.Any(member => member.Facts is { NoQuorum: true, Root.UsersEnabled: true }),
            As("root")
        );
    }
}
