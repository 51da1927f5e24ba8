using System.Diagnostics;
using System.Globalization;
using Loom.Bench.Cluster;

namespace Loom.Bench.Members;

/// <summary>
/// A cluster that begins with one member and is changed with etcdctl, as an operator of etcd does it: etcd itself, or
/// <c>loom serve</c>.
/// </summary>
internal sealed class GrowingCluster(bool isLoom, string root) : IDisposable
{
    private readonly int[] clientPorts = Ports.Free(5);
    private readonly int[] peerPorts = Ports.Free(5);
    private readonly Dictionary<int, ChildProcess> nodes = [];

    public string Name => isLoom ? "Loom" : EtcdPeer.Title;

    /// <summary>The first member, which stays to the end.</summary>
    public string Endpoint => $"http://127.0.0.1:{clientPorts[0]}";

    public async Task StartAsync(CancellationToken token)
    {
        Directory.CreateDirectory(root);
        Start(0, $"n0={PeerUrl(0)}", "new");
        await UntilAsync(() => Ctl("endpoint", "health").Contains("is healthy", StringComparison.Ordinal), token);
    }

    /// <summary>
    /// Two members join and vote. With etcd they join as learners, and are promoted as soon as they may: a member that
    /// votes at once would stop all writes until it has started.
    /// </summary>
    public async Task GrowAsync(int first, int second, CancellationToken token)
    {
        foreach (int member in (int[])[first, second])
        {
            string added = "";

            // etcd refuses a change while it believes that a member is not well.
            await UntilAsync(
                () => (added = Add(member)).Contains("ETCD_INITIAL_CLUSTER=", StringComparison.Ordinal),
                token
            );
            string list = added
                .Split('\n')
                .Single(line => line.StartsWith("ETCD_INITIAL_CLUSTER=", StringComparison.Ordinal))
                .Split('"')[1];
            Start(member, list, "existing");
            if (!isLoom)
            {
                // etcd takes one learner at a time.
                await UntilAsync(() => IsVoter(member) || Promoted(member), token);
            }
        }

        await UntilAsync(() => IsVoter(first) && IsVoter(second), token);
    }

    private string Add(int member) =>
        isLoom
            ? Ctl("member", "add", $"n{member}", $"--peer-urls={PeerUrl(member)}")
            : Ctl("member", "add", $"n{member}", $"--peer-urls={PeerUrl(member)}", "--learner");

    public async Task ShrinkAsync(int first, int second, CancellationToken token)
    {
        foreach (int member in (int[])[first, second])
        {
            string id = IdOf(member);
            await UntilAsync(
                () => Ctl("member", "remove", id).Contains("removed from cluster", StringComparison.Ordinal),
                token
            );
            nodes.Remove(member, out ChildProcess? node);
            node!.Dispose();
        }
    }

    public void Dispose()
    {
        foreach (ChildProcess node in nodes.Values)
        {
            node.Dispose();
        }
    }

    private string PeerUrl(int member) => $"http://127.0.0.1:{peerPorts[member]}";

    private void Start(int member, string list, string state)
    {
        string client = $"http://127.0.0.1:{clientPorts[member]}";
        string[] arguments =
        [
            "--name",
            $"n{member}",
            "--data-dir",
            Path.Combine(root, $"n{member}"),
            "--listen-client-urls",
            client,
            "--advertise-client-urls",
            client,
            "--listen-peer-urls",
            PeerUrl(member),
            "--initial-advertise-peer-urls",
            PeerUrl(member),
            "--initial-cluster",
            list,
            "--initial-cluster-state",
            state,
        ];
        string log = Path.Combine(root, $"n{member}.log");
        (string file, IEnumerable<string> all) = isLoom
            ? NodeBuild.Command(NodeBuild.Program, ["serve", .. arguments])
            : (EtcdPeer.Program, arguments);
        nodes[member] = ChildProcess.Start(file, all, log);
    }

    private string LineOf(int member) =>
        Ctl("member", "list")
            .Split('\n')
            .FirstOrDefault(line => line.Contains(PeerUrl(member), StringComparison.Ordinal))
        ?? "";

    private bool IsVoter(int member) =>
        LineOf(member) is { Length: > 0 } line
        && line.Contains("started", StringComparison.Ordinal)
        && line.EndsWith("false", StringComparison.Ordinal);

    private string IdOf(int member) => LineOf(member).Split(',')[0];

    private bool Promoted(int member) =>
        Ctl("member", "promote", IdOf(member)).Contains("promoted", StringComparison.Ordinal);

    private string Ctl(params string[] arguments)
    {
        ProcessStartInfo start = new("etcdctl", ["--endpoints", Endpoint, .. arguments])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        start.Environment["ETCDCTL_API"] = "3";
        using Process process = Process.Start(start)!;
        Task<string> error = process.StandardError.ReadToEndAsync();
        string output = process.StandardOutput.ReadToEnd();
        process.WaitForExit();
        return output + error.GetAwaiter().GetResult();
    }

    private async Task UntilAsync(Func<bool> condition, CancellationToken token)
    {
        for (DateTime until = DateTime.UtcNow.AddSeconds(60); !condition(); )
        {
            if (DateTime.UtcNow > until)
            {
                throw new InvalidOperationException(
                    string.Create(CultureInfo.InvariantCulture, $"{Name}: nothing came of a change; see {root}")
                );
            }

            await Task.Delay(100, token);
        }
    }
}
