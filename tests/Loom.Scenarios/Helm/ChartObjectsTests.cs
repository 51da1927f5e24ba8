using System.Text.Json.Nodes;
using Loom.Scenarios.Kubernetes;
using Loom.Scenarios.Processes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios.Helm;

/// <summary>Goal: helm and a real API server accept the chart, and Kubernetes' own controllers can make its pods.</summary>
[Category(Tier.Full)]
public sealed class ChartObjectsTests
{
    private const string Pods = "/api/v1/namespaces/loom/pods";

    private static readonly string[] Everything =
    [
        "tls.peerSecret=peer",
        "tls.serverSecret=server",
        "tls.clientSecret=client",
        "rootPasswordSecret=root",
        "backups.url=s3://backups/prod",
        "backups.credentialsSecret=s3",
        "backups.keySecret=key",
        "serviceMonitor.enabled=true",
        "serviceMonitor.labels.team=a",
        "volume.storageClass=fast",
        "settings.quota-backend-bytes=8589934592",
        "env[0].name=A",
        "env[0].value=b",
        "image.pullSecrets[0].name=pull",
        "nodeSelector.disk=ssd",
        "tolerations[0].operator=Exists",
        "podAnnotations.a=b",
        "serviceAccount.annotations.a=b",
        "service.annotations.a=b",
        "labels.team=b",
        "podLabels.tier=data",
        "image.digest=sha256:" + new string('a', 64),
        "extraVolumes[0].name=ca",
        "extraVolumes[0].configMap.name=ca",
        "extraVolumeMounts[0].name=ca",
        "extraVolumeMounts[0].mountPath=/run/ca",
        "podSecurityContext.runAsUser=2000",
        "networkPolicy.enabled=true",
        "networkPolicy.clients[0].podSelector.matchLabels.app=web",
        "affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms[0].matchExpressions[0].key=pool",
        "affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms[0].matchExpressions[0].operator=Exists",
    ];

    [Test]
    public void Helm_finds_no_fault()
    {
        Chart.Helm(["lint", "--strict", Chart.Folder, .. Chart.Set()]);
        Chart.Helm([
            "lint",
            "--strict",
            Chart.Folder,
            .. Chart.Set([.. Everything, "restoreFrom=s3://backups/prod/one"]),
        ]);
    }

    [TestCase("zones={a,b}", "three or more zones")]
    [TestCase("image.repository=", "Set image.repository")]
    [TestCase("allowAnonymous=false", "Set rootPasswordSecret")]
    [TestCase("membersPerZone=0", "membersPerZone")]
    [TestCase("memberPerZone=3", "memberPerZone")]
    [TestCase("zones={a,A,b}", "would share the StatefulSet")]
    [TestCase("settings.leave-on-stop=false", "voters of all zones at once")]
    [TestCase("podLabels.loom/zone=x", "sets the label loom/zone itself")]
    [TestCase("tls.clientSecret=c", "needs tls.serverSecret")]
    [TestCase("settings.form-with-standbys=false", "sets form-with-standbys itself")]
    [TestCase("zones={a,b,a-zone-whose-name-is-far-too-long-for-the-label-of-a-pod}", "more than 52")]
    public void A_wrong_value_is_refused(string value, string error) =>
        Assert.That(
            Chart.Helm(["template", "loom", Chart.Folder, .. Chart.Set(value)], mayFail: true),
            Does.StartWith("Error").And.Contain(error)
        );

    [Test]
    public void Members_check_certificates_unless_the_network_is_trusted()
    {
        static string Members(params string[] values) =>
            Chart.Render(values).OfKind("StatefulSet").First().ToJsonString();
        Assert.That(Members(), Does.Contain("--listen-peer-urls=https:").And.Contain("--peer-client-cert-auth=true"));
        Assert.That(
            Members("trustedNetwork=true"),
            Does.Contain("--listen-peer-urls=http:").And.Not.Contain("peer-tls")
        );
    }

    [Test]
    public async Task An_upgrade_keeps_the_certificates_that_the_chart_has_made()
    {
        using ProcessCluster store = await Clusters.OneAsync([]);
        using KubeApiServer server = await KubeApiServer.StartAsync([store.Members[0].ClientUrl]);
        server.Kubectl(["create", "namespace", "loom"]);
        async Task<string?> UpgradeAsync()
        {
            Chart.Helm([
                "upgrade",
                "--install",
                "loom",
                Chart.Folder,
                "-n",
                "loom",
                "--kubeconfig",
                server.Setup.Kubeconfig,
                .. Chart.Set(),
            ]);
            return (string?)
                (await server.GetAsync("/api/v1/namespaces/loom/secrets/loom-peer-tls")).Json["data"]!["ca.crt"];
        }

        string? first = await UpgradeAsync();
        Assert.That(await UpgradeAsync(), Is.EqualTo(first).And.Not.Empty);
    }

    [Test]
    public void Scaling_and_the_end_of_a_restore_restart_no_pod()
    {
        static string[] Templates(string value) =>
            [
                .. Chart
                    .Render([.. Everything, value])
                    .OfKind("StatefulSet")
                    .Select(set => set["spec"]!["template"]!.ToJsonString()),
            ];
        string[] usual = Templates("membersPerZone=2");
        Assert.That(Templates("membersPerZone=3"), Is.EqualTo(usual).And.Length.EqualTo(3));
        Assert.That(Templates("restoreFrom=s3://backups/prod/one"), Is.EqualTo(usual));
    }

    [Test]
    public async Task The_controllers_make_restricted_pods_through_a_restore_and_upgrades()
    {
        using ProcessCluster store = await Clusters.OneAsync([]);
        using KubeApiServer server = await KubeApiServer.StartAsync([store.Members[0].ClientUrl]);
        server.StartControllers(
            "garbagecollector",
            "statefulset",
            "job",
            "deployment",
            "replicaset",
            "serviceaccount",
            "disruption"
        );
        server.Kubectl(
            ["apply", "-f", "-"],
            """
            {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "loom", "labels": {"pod-security.kubernetes.io/enforce": "restricted"}}}
            {"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "metadata": {"name": "servicemonitors.monitoring.coreos.com"},
             "spec": {"group": "monitoring.coreos.com", "scope": "Namespaced", "names": {"kind": "ServiceMonitor", "plural": "servicemonitors"},
              "versions": [{"name": "v1", "served": true, "storage": true, "schema": {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": true}}}]}}
            """
        );
        await server.UntilAsync("/apis/monitoring.coreos.com/v1/servicemonitors", response => response.IsSuccess);
        string Upgrade(params string[] values) =>
            Chart.Helm(
                [
                    "upgrade",
                    "--install",
                    "loom",
                    Chart.Folder,
                    "-n",
                    "loom",
                    "--kubeconfig",
                    server.Setup.Kubeconfig,
                    .. Chart.Set([.. Everything, .. values]),
                ],
                mayFail: true
            );
        Task UntilAsync(string component, int count) =>
            server.UntilAsync($"{Pods}?labelSelector=app.kubernetes.io/component={component}", pods =>
                pods.IsSuccess && pods.Json.Items().Length == count
            );

        // No kubelet runs the pods of Jobs.
        async Task SucceedAsync(string component, int count)
        {
            string selector = $"app.kubernetes.io/component={component}";
            await UntilAsync(component, count);
            foreach (JsonNode one in (await server.GetAsync($"{Pods}?labelSelector={selector}")).Json.Items())
            {
                server.Kubectl([
                    "patch",
                    "pod",
                    one.Name(),
                    "-n",
                    "loom",
                    "--subresource=status",
                    "-p",
                    """{"status": {"phase": "Succeeded"}}""",
                ]);
            }

            server.Kubectl(["wait", "job", "--all", "-n", "loom", "--for=condition=complete", "--timeout=2m"]);
        }

        void Run(string pod, string isReady) =>
            server.Kubectl([
                "patch",
                "pod",
                pod,
                "-n",
                "loom",
                "--subresource=status",
                "-p",
                $$$"""{"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "{{{isReady}}}"}]}}""",
            ]);

        Assert.That(Upgrade("restoreFrom=s3://backups/prod/one"), Does.Contain("STATUS: deployed"));
        await UntilAsync("member", 6);
        Assert.That(Upgrade(), Does.Contain("could form an empty cluster"));
        Run("loom-a-0", "True");
        await server.UntilAsync("/apis/apps/v1/namespaces/loom/statefulsets/loom-a", set =>
            (int?)set.Json["status"]!["readyReplicas"] == 1
        );
        Assert.That(Upgrade(), Does.Contain("STATUS: deployed"));
        foreach ((string secret, char ca) in new[] { ("peer", 'a'), ("same", 'a'), ("other", 'b') })
        {
            server.Kubectl([
                "create",
                "secret",
                "generic",
                secret,
                "-n",
                "loom",
                $"--from-literal=ca.crt={new string(ca, 99)}",
            ]);
        }

        Assert.That(Upgrade("restoreFrom=s3://backups/prod/one"), Does.Contain("a restore replaces no data"));
        Assert.That(Upgrade("tls.peerSecret=", "trustedNetwork=true"), Does.Contain("cannot be switched on or off"));
        Assert.That(Upgrade("tls.peerSecret="), Does.Contain("would have another CA"));
        Assert.That(Upgrade("tls.peerSecret=other"), Does.Contain("its ca.crt differs"));
        Assert.That(Upgrade("clusterDomain=other"), Does.Contain("would not find each other"));
        Assert.That(Upgrade("zones={A,b,c}"), Does.Contain("cannot change its datacenter"));
        Assert.That(Upgrade("tls.peerSecret=same"), Does.Contain("STATUS: deployed"));
        Assert.That(Upgrade(), Does.Contain("STATUS: deployed"));
        await UntilAsync("member", 6);
        Run("loom-b-1", "False");
        await UntilAsync("sync", 1);
        JsonNode pod = (await server.GetAsync(Pods + "/loom-b-1")).Json;
        Assert.That(
            pod["spec"]!["affinity"]!["nodeAffinity"]!.ToJsonString(),
            Does.Contain("topology.kubernetes.io/zone")
                .And.Contain("[\"b\"]")
                .And.Contain("pool")
                .And.Not.Contain("[\"a\"]")
        );
        Assert.That(
            pod.ToJsonString(),
            Does.Contain("loom@sha256:").And.Contain("\"runAsUser\":2000").And.Contain("\"tier\"")
        );
        Assert.That(pod["spec"]!["volumes"]!.ToJsonString(), Does.Contain("data-loom-b-1"));
        await server.UntilAsync("/apis/policy/v1/namespaces/loom/poddisruptionbudgets/loom", budget =>
            (int?)budget.Json["status"]!["expectedPods"] == 6
        );

        // The pod runs and is not ready, and the budget allows no disruption.
        Assert.That(
            server.Kubectl(
                ["create", "--raw", $"{Pods}/loom-b-1/eviction?dryRun=All", "-f", "-"],
                """{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "loom-b-1"}}"""
            ),
            Does.Contain("Success")
        );

        // Pods and their list stay until the Job has removed the members.
        foreach (string fewer in (string[])["zones={a,b,d}", "membersPerZone=1"])
        {
            Assert.That(Upgrade(fewer), Does.Contain("run the same upgrade again"));
            JsonNode set = (await server.GetAsync("/apis/apps/v1/namespaces/loom/statefulsets/loom-c")).Json;
            Assert.That((int)set["spec"]!["replicas"]!, Is.EqualTo(2));
            JsonNode files = (await server.GetAsync("/api/v1/namespaces/loom/configmaps/loom-members")).Json["data"]!;
            Assert.That((string?)files["loom-a-0.yaml"], Does.Contain("loom-c-1@c"));
        }

        await SucceedAsync("sync", 1);
        Assert.That(Upgrade("membersPerZone=1"), Does.Contain("STATUS: deployed").And.Not.Contain("upgrade again"));
        await UntilAsync("member", 3);
        Upgrade("membersPerZone=3", "image.digest=", "image.tag=2");
        await UntilAsync("member", 9);

        server.Kubectl(["apply", "-n", "loom", "--validate=strict", "-f", Chart.Example]);
        await server.UntilAsync($"{Pods}?labelSelector=app=web", pods =>
            pods.IsSuccess && pods.Json.Items().Length == 3
        );
    }
}
