using System.Text.Json.Nodes;
using Loom.Scenarios.Kubernetes;
using Loom.Scenarios.Processes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios.Helm;

/// <summary>Goal: helm and a real API server accept the chart, and Kubernetes' own controllers can make its pods.</summary>
[NonParallelizable]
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
    [TestCase("membersPerZone=0", "membersPerZone")]
    [TestCase("memberPerZone=3", "memberPerZone")]
    [TestCase("tls.clientSecret=c", "needs tls.serverSecret")]
    [TestCase("settings.form-with-standbys=false", "sets form-with-standbys itself")]
    [TestCase("zones={a,b,a-zone-whose-name-is-far-too-long-for-the-label-of-a-pod}", "more than 52")]
    public void A_wrong_value_is_refused(string value, string error) =>
        Assert.That(
            Chart.Helm(["template", "loom", Chart.Folder, .. Chart.Set(value)], mayFail: true),
            Does.StartWith("Error").And.Contain(error)
        );

    [Test]
    public void Scaling_restarts_no_pod()
    {
        static string[] Templates(int members) =>
            [
                .. Chart
                    .Render([.. Everything, $"membersPerZone={members}"])
                    .OfKind("StatefulSet")
                    .Select(set => set["spec"]!["template"]!.ToJsonString()),
            ];
        Assert.That(Templates(3), Is.EqualTo(Templates(2)).And.Length.EqualTo(3));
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

        Upgrade("restoreFrom=s3://backups/prod/one");
        Assert.That(Upgrade(), Does.Contain("has not restored its volume"));
        await SucceedAsync("restore", 6);
        Upgrade();
        await UntilAsync("member", 6);
        await UntilAsync("sync", 1);
        JsonNode pod = (await server.GetAsync(Pods + "/loom-b-1")).Json;
        Assert.That(
            pod["spec"]!["affinity"]!["nodeAffinity"]!.ToJsonString(),
            Does.Contain("topology.kubernetes.io/zone").And.Contain("[\"b\"]")
        );
        Assert.That(pod["spec"]!["volumes"]!.ToJsonString(), Does.Contain("data-loom-b-1"));
        await server.UntilAsync("/apis/policy/v1/namespaces/loom/poddisruptionbudgets/loom", budget =>
            (int?)budget.Json["status"]!["expectedPods"] == 6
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
        Upgrade("membersPerZone=3", "image.tag=2");
        await UntilAsync("member", 9);

        server.Kubectl(["apply", "-n", "loom", "--validate=strict", "-f", Chart.Example]);
        await server.UntilAsync($"{Pods}?labelSelector=app=web", pods =>
            pods.IsSuccess && pods.Json.Items().Length == 3
        );
    }
}
