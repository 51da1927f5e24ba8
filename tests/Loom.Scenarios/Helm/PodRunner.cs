using System.Diagnostics;
using System.Globalization;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Loom.Scenarios.Kubernetes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios.Helm;

/// <summary>
/// Stands in for the controllers, the kubelet and the DNS of Kubernetes. It runs the pods of rendered objects as
/// processes, with their arguments, variables and volumes. Each has a network namespace and a read-only root. Needs root.
/// </summary>
internal sealed class PodRunner : IDisposable
{
    public const string Gateway = "10.0.0.1";
    public const string GatewayName = "gateway.example";
    public const string Domain = "default.svc.cluster.local";

    private const string Tmp = "/run/tmp";

    private readonly string root = Directory.CreateTempSubdirectory("loom-pods-").FullName;
    private readonly SortedDictionary<string, Pod> members = new(StringComparer.Ordinal);
    private readonly HashSet<string> finishedJobs = [];
    private JsonNode[] objects = [];
    private int starts;

    /// <summary>It holds the bridge that joins the pods. No packet leaves it.</summary>
    public WatchedProcess Network { get; } = new();

    /// <summary>By name, the keys of each Secret.</summary>
    public Dictionary<string, Dictionary<string, string>> Secrets { get; } = [];

    public IEnumerable<Pod> Members => members.Values;

    public Pod this[string name] => members[name];

    public async Task StartAsync()
    {
        _ = Interop.Require("ip", "iproute2");
        _ = Interop.Require("curl", "curl");
        if (!Environment.IsPrivilegedProcess)
        {
            TestRun.Lack("network namespaces need root");
        }

        string bridge =
            $"ip link add name br0 type bridge; ip addr add {Gateway}/16 dev br0; ip link set br0 up; ip link set lo up";
        Network.Start("unshare", "--net", "sh", "-ec", $"{bridge}; echo ready: >&2; exec cat");
        await Network.WaitUntilReadyAsync();
    }

    /// <summary>Starts and stops members as the StatefulSets say, and runs each new Job until it succeeds. Running pods stay.</summary>
    public async Task ApplyAsync(JsonNode[] rendered)
    {
        objects = rendered;

        // As under helm upgrade, a Secret of the chart keeps its first content.
        foreach (JsonNode secret in objects.OfKind("Secret"))
        {
            Secrets.TryAdd(
                secret.Name(),
                secret["data"]!
                    .AsObject()
                    .ToDictionary(
                        file => file.Key,
                        file => System.Text.Encoding.ASCII.GetString(Convert.FromBase64String((string)file.Value!))
                    )
            );
        }

        Dictionary<string, JsonNode> wanted = (
            from set in objects.OfKind("StatefulSet")
            from ordinal in Enumerable.Range(
                0,
                int.Parse((string)set["spec"]!["replicas"]!, CultureInfo.InvariantCulture)
            )
            select KeyValuePair.Create($"{set.Name()}-{ordinal}", set["spec"]!["template"]!["spec"]!)
        ).ToDictionary();
        Pod[] leaving = [.. Members.Where(pod => !wanted.ContainsKey(pod.Name))];
        Task stopped = Task.WhenAll(leaving.Select(pod => pod.TerminateAsync()));
        foreach ((string name, JsonNode spec) in wanted)
        {
            if (members.TryAdd(name, new Pod(name, spec)))
            {
                Start(members[name]);
            }

            members[name].Spec = spec;
        }

        // Helm deletes the Jobs that a release has no more.
        finishedJobs.IntersectWith(objects.OfKind("Job").Select(job => job.Name()));
        foreach (JsonNode job in objects.OfKind("Job").Where(job => finishedJobs.Add(job.Name())))
        {
            using Pod pod = new(job.Name(), job["spec"]!["template"]!["spec"]!);
            await UntilAsync(
                async () =>
                {
                    Start(pod);
                    return await pod.WaitForExitAsync() == 0;
                },
                () => pod.Tail(10)
            );
        }

        await stopped;
        Array.ForEach(leaving, pod => members.Remove(pod.Name));
        Array.ForEach(leaving, pod => pod.Dispose());
    }

    /// <summary>Starts a pod at a new address.</summary>
    public void Start(Pod pod)
    {
        int number = ++starts;
        pod.Address = $"10.0.{1 + (number / 250)}.{1 + (number % 250)}";
        pod.Variables = VariablesOf(pod);
        WriteHosts();
        string[] steps =
        [
            $"ip link add name eth0 type veth peer name v{number} netns {Network.Id}",
            $"nsenter -t {Network.Id} -n ip link set v{number} master br0 up",
            $"ip addr add {pod.Address}/16 dev eth0; ip link set eth0 up; ip link set lo up",
            $"mount --bind {root}/hosts /etc/hosts; mount -t tmpfs none /run; mount -t tmpfs none /var/lib",
            .. pod.Container["volumeMounts"]
                .Each()
                // The folders and perhaps the program lie in this machine's /tmp. So the pod's own comes elsewhere.
                .Select(mount =>
                    (Volume: mount, Path: (string?)mount["mountPath"] == "/tmp" ? Tmp : (string)mount["mountPath"]!)
                )
                .Select(mount =>
                    $"mkdir -p {mount.Path}; mount --bind {(mount.Volume["readOnly"] is null ? "" : "-r")} {FolderOf(pod, (string)mount.Volume["name"]!)} {mount.Path}"
                ),
            "mount -o remount,bind,ro /; exec \"$@\"",
        ];
        string[] command = NodeProgram.Command(
            NodeProgram.Today,
            pod.Container["args"].Each().Select(word => Expand((string)word!, pod.Variables))
        );
        pod.Start(
            StartInfo(["unshare", "--net", "--mount", "sh", "-ec", string.Join("; ", steps), "sh", .. command], pod)
        );
    }

    /// <summary>It is deleted with the runner.</summary>
    public string NewFolder(string name, IEnumerable<KeyValuePair<string, string>> files)
    {
        string folder = Directory.CreateDirectory(Path.Combine(root, name)).FullName;
        files.ToList().ForEach(file => File.WriteAllText(Path.Combine(folder, file.Key), file.Value));
        return folder;
    }

    public void LoseVolume(Pod pod)
    {
        pod.Kill();
        Directory.Delete(FolderOf(pod, "data"), recursive: true);
    }

    /// <summary>Whether a probe of the pod's manifest succeeds now.</summary>
    public bool Passes(Pod pod, string probe) =>
        Interop.Run(
            "nsenter",
            [
                "-t",
                $"{Network.Id}",
                "-n",
                "curl",
                "-s",
                "--noproxy",
                "*",
                "-m",
                "5",
                "-o",
                "/dev/null",
                "-w",
                "%{http_code}",
                pod.UrlOf(probe),
            ],
            mayFail: true
        ) == "200";

    public Task UntilReadyAsync(params IEnumerable<Pod> pods) =>
        UntilAsync(() => Task.FromResult(pods.All(pod => Passes(pod, "readinessProbe"))), () => "a pod is not ready");

    /// <summary>As <c>kubectl exec POD -- loom …</c>, repeated until it succeeds with a good output.</summary>
    public async Task<string> ExecAsync(Pod pod, string[] arguments, Func<string, bool>? isGood = null)
    {
        string output = "";
        await UntilAsync(
            async () =>
            {
                using WatchedProcess run = new();
                run.Start(
                    StartInfo(
                        [
                            "nsenter",
                            "-t",
                            $"{pod.Id}",
                            "-n",
                            "-m",
                            .. NodeProgram.Command(NodeProgram.Today, arguments),
                        ],
                        pod
                    )
                );
                int code = await run.WaitForExitAsync();
                output = string.Join('\n', run.Lines);
                return code == 0 && isGood?.Invoke(output) != false;
            },
            () => output
        );
        return output;
    }

    /// <summary>Meanwhile it starts the members again that have ended by themselves.</summary>
    public Task UntilAsync(Func<Task<bool>> condition, Func<string> describe) =>
        Wait.UntilAsync(
            () =>
            {
                Members.Where(pod => pod is { ShouldRun: true, IsRunning: false }).ToList().ForEach(Start);
                return condition();
            },
            holds => holds,
            _ => describe() + string.Concat(Members.Select(pod => $"\n--- {pod.Name}\n{pod.Tail(8)}"))
        );

    public void Dispose()
    {
        Members.ToList().ForEach(pod => pod.Dispose());
        Network.Dispose();
        Directory.Delete(root, recursive: true);
    }

    private static string Expand(string text, Dictionary<string, string> variables) =>
        Regex.Replace(text, @"\$\((\w+)\)", name => variables[name.Groups[1].Value]);

    private static ProcessStartInfo StartInfo(string[] command, Pod pod)
    {
        ProcessStartInfo start = NodeProgram.StartInfo(command, "/", pod.Variables);
        start
            .Environment.Keys.Where(name => name.EndsWith("_proxy", StringComparison.OrdinalIgnoreCase))
            .ToList()
            .ForEach(name => start.Environment.Remove(name));
        start.Environment["TMPDIR"] = Tmp;
        if (pod.Variables.TryGetValue("XDG_CONFIG_HOME", out string? home))
        {
            start.Environment["XDG_CONFIG_HOME"] = home.Replace("/tmp/", Tmp + "/", StringComparison.Ordinal);
        }

        start.Environment["LOOM_EXIT_WITH_STDIN"] = "true";
        return start;
    }

    private Dictionary<string, string> VariablesOf(Pod pod)
    {
        Dictionary<string, string> variables = pod.Container["envFrom"]
            .Each()
            .SelectMany(source => Secrets[(string)source["secretRef"]!["name"]!])
            .ToDictionary();
        foreach (JsonNode one in pod.Container["env"].Each())
        {
            variables[(string)one["name"]!] =
                one["value"] is { } value ? Expand((string)value!, variables)
                : one["valueFrom"]!["secretKeyRef"] is { } secret
                    ? Secrets[(string)secret["name"]!][(string)secret["key"]!]
                : (string?)one["valueFrom"]!["fieldRef"]!["fieldPath"] == "metadata.name" ? pod.Name
                : throw new NotSupportedException(one.ToJsonString());
        }

        return variables;
    }

    /// <summary>A mount without a volume in the pod is the claim of a StatefulSet. A claim outlives its pod.</summary>
    private string FolderOf(Pod pod, string mount)
    {
        JsonNode? volume = pod.Spec["volumes"].Each().SingleOrDefault(one => (string?)one["name"] == mount);
        if (volume is null || volume["persistentVolumeClaim"] is not null)
        {
            string claim = (string?)volume?["persistentVolumeClaim"]!["claimName"] ?? $"{mount}-{pod.Name}";
            return Directory.CreateDirectory(Path.Combine(root, claim)).FullName;
        }

        if (volume["emptyDir"] is not null)
        {
            return NewFolder($"{mount}-{starts}", []);
        }

        Dictionary<string, string> files = volume["secret"] is { } secret
            ? Secrets[(string)secret["secretName"]!]
            : objects.OfKind("ConfigMap").Single(map => map.Name() == (string?)volume["configMap"]!["name"])["data"]!
                .AsObject()
                .ToDictionary(file => file.Key, file => (string)file.Value!);
        string[] chosen = [.. volume["secret"]?["items"].Each().Select(item => (string)item["key"]!) ?? []];
        return NewFolder($"{mount}-{starts}", files.Where(file => chosen.Length == 0 || chosen.Contains(file.Key)));
    }

    /// <summary>In place, because each pod has this file mounted. The Service leads to one member, which is never scaled away.</summary>
    private void WriteHosts()
    {
        string peers = (string?)objects.OfKind("StatefulSet").First()["spec"]!["serviceName"] ?? "";
        Assert.That(
            objects.OfKind("Service").Select(service => service.Name()),
            Is.EquivalentTo(new[] { "loom", peers })
        );
        string[] lines =
        [
            "127.0.0.1 localhost",
            $"{Gateway} {GatewayName}",
            .. Members.Take(1).Select(pod => $"{pod.Address} loom.{Domain}"),
            .. Members.Select(pod => $"{pod.Address} {pod.Name}.{peers}.{Domain}"),
        ];
        File.WriteAllLines(Path.Combine(root, "hosts"), lines);
    }
}
