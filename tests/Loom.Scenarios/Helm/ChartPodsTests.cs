using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Loom.Scenarios.S3;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios.Helm;

/// <summary>Goal: what the chart renders is a working cluster, with no command beyond helm. Method: <see cref="PodRunner"/>.</summary>
[NonParallelizable]
[Category(Tier.Full)]
public sealed class ChartPodsTests
{
    private PodRunner pods = null!;

    private Pod First => pods["loom-a-0"];

    [SetUp]
    public Task StartAsync() => (pods = new PodRunner()).StartAsync();

    [TearDown]
    public void Stop() => pods.Dispose();

    [Test]
    public async Task A_cluster_with_TLS_and_users_grows_rolls_and_shrinks()
    {
        // A member hashes passwords behind all other work, which takes minutes on a loaded machine.
        string[] values =
        [
            .. WithCertificates(),
            "settings.bcrypt-cost=4",
            "allowAnonymous=false",
            "rootPasswordSecret=root",
        ];
        pods.Secrets["root"] = new() { ["password"] = "secret" };
        await ScaleAsync(1, values);
        await pods.ExecAsync(First, ["put", "kept", "yes"]);
        await pods.ExecAsync(First, ["auth", "status"], text => text.Contains("enabled", StringComparison.Ordinal));
        await ScaleAsync(2, values);

        // As a rolling update does it: the last pod of every zone at once, and then the first.
        foreach (string ordinal in (string[])["-1", "-0"])
        {
            Pod[] rolled = [.. pods.Members.Where(pod => pod.Name.EndsWith(ordinal, StringComparison.Ordinal))];
            Assert.That(await Task.WhenAll(rolled.Select(pod => pod.TerminateAsync())), Is.All.Zero);

            // On a machine that stalls, a voter may run out of time, and says so.
            if (!rolled.Any(pod => pod.Error.Contains("could not give its vote away", StringComparison.Ordinal)))
            {
                await pods.ExecAsync(pods.Members.Except(rolled).First(), ["put", "written", "while half is down"]);
            }

            Array.ForEach(rolled, pods.Start);
            await pods.UntilReadyAsync(pods.Members);
        }

        // The votes are with the pods that go now. The first upgrade brings only the new Job.
        JsonNode[] both = Chart.Render([.. values, "membersPerZone=2"]);
        await pods.ApplyAsync([
            .. both.Except(both.OfKind("Job")),
            .. Chart.Render([.. values, "membersPerZone=1"]).OfKind("Job"),
        ]);
        await ScaleAsync(1, values);
        await AllHaveTheKeyAsync();

        // They come back to their old volumes.
        await ScaleAsync(2, values);
        await AllHaveTheKeyAsync();
    }

    [Test]
    public async Task A_lost_volume_is_filled_again_and_emptied_voters_form_no_cluster_while_standbys_are_down()
    {
        await ScaleAsync(2);
        await pods.ExecAsync(First, ["put", "kept", "yes"]);
        pods.LoseVolume(First);
        pods.Start(First);
        await SettleAsync();
        await AllHaveTheKeyAsync();

        pods.Members.ToList().ForEach(pod => pod.Kill());
        Pod[] emptied = [.. pods.Members.Where(pod => pod.Name.EndsWith("-0", StringComparison.Ordinal))];
        Array.ForEach(emptied, pods.LoseVolume);
        Array.ForEach(emptied, pods.Start);
        await Task.WhenAll(emptied.Select(pod => pod.WaitUntilSaysAsync("once every standby was heard without data")));

        pods.Members.Except(emptied).ToList().ForEach(pods.Start);
        await Task.WhenAll(emptied.Select(pod => pod.WaitUntilSaysAsync("loom recover")));
        await pods.UntilAsync(
            () => Task.FromResult(pods.Members.All(pod => pods.Passes(pod, "livenessProbe"))),
            () => "a pod does not live"
        );
        Assert.That(emptied.Select(pod => pods.Passes(pod, "readinessProbe")), Is.All.False);
        Assert.That(emptied.Select(pod => pod.Error), Has.None.Contains("is formed:"));
    }

    [Test]
    public async Task A_release_that_lost_all_volumes_waits_and_is_restored_from_its_backup()
    {
        using S3Server s3 = new();
        string endpoint = await s3.StartBesideAsync(pods.Network, PodRunner.Gateway);
        pods.Secrets["s3"] = new(S3Server.Credentials) { ["AWS_ENDPOINT_URL"] = endpoint };
        pods.Secrets["key"] = new() { ["backup.key"] = NewBackupKey() };
        string[] values = ["backups.url=s3://backups/prod", "backups.credentialsSecret=s3", "backups.keySecret=key"];
        await ScaleAsync(2, values);
        await pods.ExecAsync(First, ["put", "kept", "yes"]);

        // The first revision is that of the empty store.
        Regex filled = new(@"Z\t([0-9a-f]+)\t([2-9]|\d\d+)\t");
        string lost = filled
            .Match(await pods.ExecAsync(First, ["backup", "list", "s3://backups/prod"], filled.IsMatch))
            .Groups[1]
            .Value;
        pods.Members.ToList().ForEach(pods.LoseVolume);
        pods.Members.ToList().ForEach(pods.Start);
        await First.WaitUntilSaysAsync("--restore-from");
        Assert.That(pods.Passes(First, "readinessProbe"), Is.False);

        await pods.ApplyAsync(
            Chart.Render([
                .. values,
                "membersPerZone=2",
                "restoreFrom=s3://backups/prod",
                $"replaces={lost}",
                "restoreBumpRevision=2000000000",
            ])
        );
        pods.Members.ToList().ForEach(pod => pod.Kill());
        pods.Members.ToList().ForEach(pods.Start);
        await SettleAsync();
        await AllHaveTheKeyAsync();
        await pods.ExecAsync(First, ["backup", "list", "s3://backups/prod"], text =>
            text.Contains("\t200000000", StringComparison.Ordinal)
        );

        // The value is still set.
        pods.LoseVolume(First);
        pods.Start(First);
        await SettleAsync();
        await AllHaveTheKeyAsync();
    }

    [Test]
    public async Task A_pod_imports_an_etcd_that_needs_a_certificate_from_an_extra_volume()
    {
        using X509Certificate2 authority = NewAuthority("authority");
        pods.Secrets["etcd"] = Issue(authority, "etcd", PodRunner.GatewayName);
        await ScaleAsync(
            1,
            "zones={A,b,c}",
            "extraVolumes[0].name=etcd",
            "extraVolumes[0].secret.secretName=etcd",
            "extraVolumeMounts[0].name=etcd",
            "extraVolumeMounts[0].mountPath=/run/etcd"
        );
        string folder = pods.NewFolder("etcd", pods.Secrets["etcd"]);
        string[] beside = ["-t", $"{pods.Network.Id}", "-n"];
        using WatchedProcess etcd = new();
        etcd.Start(
            "nsenter",
            [
                .. beside,
                Programs.Require("etcd", EtcdRelease.V35),
                $"--data-dir={folder}/data",
                $"--listen-client-urls=https://{PodRunner.Gateway}:2379,http://127.0.0.1:2378",
                $"--advertise-client-urls=https://{PodRunner.Gateway}:2379",
                $"--cert-file={folder}/tls.crt",
                $"--key-file={folder}/tls.key",
                $"--trusted-ca-file={folder}/ca.crt",
                "--client-cert-auth",
            ]
        );
        await etcd.WaitUntilSaysAsync("ready to serve client requests");
        Interop.Run(
            "nsenter",
            [
                .. beside,
                Interop.Require("etcdctl"),
                "--endpoints=127.0.0.1:2378",
                "--command-timeout=60s",
                "put",
                "kept",
                "yes",
            ]
        );

        await pods.ExecAsync(
            First,
            $"context add old --endpoints https://{PodRunner.GatewayName}:2379 --cacert /run/etcd/ca.crt --cert /run/etcd/tls.crt --key /run/etcd/tls.key".Split(
                ' '
            )
        );
        await pods.ExecAsync(First, ["import", "--from", "old", "--switch", "--no-wait", "--timeout", "60s"]);
        await AllHaveTheKeyAsync();
    }

    private static string NewBackupKey()
    {
        DirectoryInfo folder = Directory.CreateTempSubdirectory("loom-key-");
        string path = Path.Combine(folder.FullName, "key");
        _ = LoomBackupKeys.Create(path);
        string text = File.ReadAllText(path);
        folder.Delete(recursive: true);
        return text;
    }

    /// <summary>A Secret as cert-manager makes it, for these names.</summary>
    private static Dictionary<string, string> Issue(X509Certificate2 authority, string subject, params string[] hosts)
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = new("CN=" + subject, key, HashAlgorithmName.SHA256);
        SubjectAlternativeNameBuilder names = new();
        Array.ForEach(hosts, names.AddDnsName);
        request.CertificateExtensions.Add(names.Build());
        using X509Certificate2 issued = request.Create(
            authority,
            authority.NotBefore,
            authority.NotAfter,
            RandomNumberGenerator.GetBytes(8)
        );
        return new()
        {
            ["tls.crt"] = issued.ExportCertificatePem(),
            ["tls.key"] = key.ExportPkcs8PrivateKeyPem(),
            ["ca.crt"] = authority.ExportCertificatePem(),
        };
    }

    private static X509Certificate2 NewAuthority(string name)
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = new("CN=" + name, key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, true));
        return request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddYears(1));
    }

    /// <summary>The certificates have the names that docs/operate/helm.md asks for.</summary>
    private string[] WithCertificates()
    {
        using X509Certificate2 peers = NewAuthority("peers"),
            clients = NewAuthority("clients");
        const string EachPod = $"*.loom-peers.{PodRunner.Domain}";
        pods.Secrets["peer"] = Issue(peers, "peer", EachPod);
        pods.Secrets["server"] = Issue(clients, "server", EachPod, $"loom.{PodRunner.Domain}");
        pods.Secrets["client"] = Issue(clients, "root", "root");
        return ["tls.peerSecret=peer", "tls.serverSecret=server", "tls.clientSecret=client"];
    }

    private async Task ScaleAsync(int membersPerZone, params string[] values)
    {
        await pods.ApplyAsync(Chart.Render([.. values, $"membersPerZone={membersPerZone}"]));
        Assert.That(pods.Members.Count(), Is.EqualTo(3 * membersPerZone));
        await SettleAsync();
    }

    /// <summary>Waits until the pods are ready, are the members, and have one voter in each zone.</summary>
    private async Task SettleAsync()
    {
        await pods.UntilReadyAsync(pods.Members);
        await pods.ExecAsync(First, ["member", "list"], text =>
            text.Split('\n').Select(line => line.Split('\t')).Where(row => row.Length > 3).ToArray() is var rows
            && rows.Select(row => row[1])
                .Order(StringComparer.Ordinal)
                .SequenceEqual(pods.Members.Select(pod => pod.Name))
            && string.Concat(rows.Where(row => row[3] == "voter").Select(row => row[2]).Order(StringComparer.Ordinal))
                .Equals("abc", StringComparison.OrdinalIgnoreCase)
        );
    }

    private async Task AllHaveTheKeyAsync()
    {
        foreach (Pod pod in pods.Members)
        {
            Assert.That(await pods.ExecAsync(pod, ["get", "kept"]), Does.Contain("yes"));
        }
    }
}
