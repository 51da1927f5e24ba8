using System.Runtime.CompilerServices;

namespace Loom.TestSupport;

/// <summary>
/// Real processes of one cluster, on loopback and on a real disk. None runs until the test starts it. Each ends with its
/// standard input, so none outlives the tests.
/// </summary>
internal sealed class ProcessCluster : IDisposable
{
    public const string Token = "processes";

    private readonly bool ownsRoot;

    /// <param name="members">As in <c>--initial-cluster</c>: name, name@datacenter or name@datacenter/standby.</param>
    /// <param name="root">The folder for the data directories, which the caller deletes; null: a temporary one.</param>
    public ProcessCluster(string[] members, string? root = null)
    {
        ownsRoot = root is null;
        Root = (
            root is null ? Directory.CreateTempSubdirectory("loom-cluster-") : Directory.CreateDirectory(root)
        ).FullName;
        Members = [.. members.Select(member => new MemberProcess(Root, member))];
    }

    public string Root { get; }

    public IReadOnlyList<MemberProcess> Members { get; }

    public string[] Names => [.. Members.Select(member => member.Name)];

    /// <summary>The value of <c>--initial-cluster</c>.</summary>
    public string InitialCluster => string.Join(',', Members.Select(member => member.ClusterEntry));

    /// <summary>Members also get the flags that a node can derive by itself, as operators of etcd write them.</summary>
    public bool HasAllFlags { get; init; }

    /// <summary>Null: authentication is off.</summary>
    public string? RootPassword { get; set; }

    public MemberProcess this[string name] => Members.Single(member => member.Name == name);

    public IEnumerable<MemberProcess> In(string datacenter) => Members.Where(member => member.Datacenter == datacenter);

    /// <summary>The flags that <c>loom serve</c> and <c>loom backup restore</c> share.</summary>
    public string[] FlagsOf(MemberProcess member) =>
        [
            "--name",
            member.Name,
            "--data-dir",
            member.DataDirectory,
            "--initial-cluster",
            InitialCluster,
            "--initial-cluster-token",
            Token,
        ];

    /// <summary>Starts a member, with more flags for this start only.</summary>
    public void Start(string name, params string[] flags) => Start(this[name], flags);

    public void Start(MemberProcess member, params string[] flags)
    {
        string[] derived =
        [
            "--datacenter",
            member.Datacenter,
            "--advertise-client-urls",
            member.ClientUrl,
            "--listen-peer-urls",
            member.PeerUrl,
            "--initial-advertise-peer-urls",
            member.PeerUrl,
        ];

        // A node hashes passwords at a low priority. Beside other tests, a login at the default cost would time out.
        string[] always = ["--listen-client-urls", member.ClientUrl, "--bcrypt-cost", "4"];
        string[] usual = [.. FlagsOf(member), .. always, .. HasAllFlags ? derived : []];
        string[] given = [.. member.Options, .. flags];
        IEnumerable<string> kept = usual.Chunk(2).Where(flag => !given.Contains(flag[0])).SelectMany(flag => flag);
        string[] command = NodeProgram.Command(member.Program, ["serve", "--exit-with-stdin", .. kept, .. given]);
        command = [.. member.Disk?.Wrapper ?? [], .. command];
        member.Start(NodeProgram.StartInfo(command, Root, member.Environment, member.OpenFiles));
    }

    /// <summary>Starts all members, and waits until they are ready.</summary>
    public Task StartAsync(params string[] flags)
    {
        foreach (MemberProcess member in Members)
        {
            Start(member, flags);
        }

        return WaitUntilReadyAsync();
    }

    /// <summary>Waits for each member that should run.</summary>
    public Task WaitUntilReadyAsync() =>
        Task.WhenAll(Members.Where(member => member.ShouldRun).Select(member => member.WaitUntilReadyAsync()));

    /// <summary>A failure shows what the members have printed.</summary>
    public Task UntilAsync(
        Func<Task<bool>> condition,
        [CallerArgumentExpression(nameof(condition))] string otherwise = ""
    ) => Wait.UntilAsync(condition, holds => holds, _ => $"{otherwise}\n{Outputs()}");

    public void KillAll() => Members.ToList().ForEach(member => member.Kill());

    public string Outputs() =>
        string.Join(
            '\n',
            Members.Select(member =>
                $"== {member.Name} {(member.IsRunning ? "running" : "exit " + member.ExitCode)}\n{member.Tail()}"
            )
        );

    public void Dispose()
    {
        Members.ToList().ForEach(member => member.Dispose());
        if (ownsRoot)
        {
            Directory.Delete(Root, recursive: true);
        }
    }
}
